package federation

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
)

// MaxExportPods is how many pods one cluster publishes for one headless service.
const MaxExportPods = 128

// PodID names one pod of a headless service in the federation. Its DNS name is
// <Name>.<Cluster>.<service>.<namespace>.svc.clusterset.local.
type PodID struct {
	Cluster ClusterName
	// Name is Pod.Name: a DNS label, unique among the service's pods in Cluster.
	Name string
}

// String gives "name.cluster".
func (p PodID) String() string { return p.Name + "." + string(p.Cluster) }

// Compare orders pods by cluster, then name.
func (p PodID) Compare(o PodID) int {
	return cmp.Or(cmp.Compare(p.Cluster, o.Cluster), cmp.Compare(p.Name, o.Name))
}

// Pod is one endpoint of a headless export.
type Pod struct {
	// Hostname is the endpoint's, as the pods of a StatefulSet have one; empty is none.
	Hostname string
	// Addresses are the pod's own: at least one, and at most one of each IP family.
	Addresses []netip.Addr
	Ready     bool
	// Undialable: its cluster's gateways have none of its IP families.
	Undialable bool
}

// Name is the pod's hostname or, as in cluster DNS, its first address with dashes.
func (p Pod) Name() string {
	if p.Hostname != "" {
		return p.Hostname
	}
	if address := p.Addresses[0]; address.Is6() {
		return strings.ReplaceAll(address.StringExpanded(), ":", "-") // a label cannot begin or end with a dash
	}
	return strings.ReplaceAll(p.Addresses[0].String(), ".", "-")
}

// PodSet is the pods of a headless export that listen on the same port numbers. An export has
// several only where a named targetPort differs between pods.
type PodSet struct {
	// Ports have the names of the Service's ports and the numbers that the pods listen on.
	Ports []ExportedPort
	Pods  []Pod // by name
}

// Equal says whether two sets differ in nothing.
func (s PodSet) Equal(o PodSet) bool {
	return slices.Equal(s.Ports, o.Ports) && slices.EqualFunc(s.Pods, o.Pods, func(a, b Pod) bool {
		return a.Hostname == b.Hostname && a.Ready == b.Ready && a.Undialable == b.Undialable && slices.Equal(a.Addresses, b.Addresses)
	})
}

// CarriedPorts maps the TCP ports that the pods listen on to the ports of their export that lead
// there. Of several service ports with one target port, the first is taken.
func (s PodSet) CarriedPorts(of *Export) map[uint16]uint16 {
	out := map[uint16]uint16{}
	for _, service := range of.Ports {
		for _, own := range s.Ports {
			if _, taken := out[own.Port]; !taken && own.Name == service.Name && own.Protocol == TCP {
				out[own.Port] = service.Port
			}
		}
	}
	return out
}
