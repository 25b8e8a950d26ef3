package install

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// topology is what the labels of a cluster's nodes say. Nodes without a label do not count.
type topology struct {
	regions, zones []string // sorted
}

// region returns the one region of the nodes. example is what an error suggests instead.
func (t topology) region(example string) (string, error) {
	switch len(t.regions) {
	case 0:
		return "", fmt.Errorf("no node has the label %[1]s: run `kubectl label nodes --all %[1]s=%[2]s`, or give --region %[2]s", corev1.LabelTopologyRegion, example)
	case 1:
		return t.regions[0], nil
	}
	return "", fmt.Errorf("the nodes are in several regions (%s), and a cluster has one: choose it with --region", strings.Join(t.regions, ", "))
}

// zone is empty for a cluster that spans zones.
func (t topology) zone() string {
	if len(t.zones) != 1 {
		return ""
	}
	return t.zones[0]
}
