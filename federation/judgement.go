package federation

import (
	"fmt"
	"strings"
	"time"
)

// Finding is one piece of evidence on whether a cluster serves a port.
type Finding struct {
	Service  ServicePort   `json:"service"`
	Cluster  ClusterName   `json:"cluster,omitempty"`
	At       time.Time     `json:"at"`
	Evidence DrillEvidence `json:"evidence"`
	// Failure says what went wrong. It is empty for a pass.
	Failure string `json:"failure,omitempty"`
	// Check names the check that has failed. It is empty for other findings. Stored findings may lack it.
	Check string `json:"check,omitempty"`
	// Writes says that only writes have failed, or that a pass includes writes.
	Writes bool `json:"writes,omitempty"`
	// UnderFault says that a drill's fault was in force. A standby that depends on the lost cluster fails only then.
	UnderFault bool `json:"underFault,omitempty"`
	// Pods identifies the cluster's pods at the time of the finding. It is empty if they are unknown.
	Pods PodSample `json:"pods,omitempty"`
	// After names the failures of this port and cluster that were known when the test behind this finding began. Only those
	// are known to be older: At is by its maker's clock. Stored findings may name none.
	After FindingIDs `json:"after,omitempty"`
}

// FindingIDs stands for some findings: a hash of each one's source and time, separated by spaces.
type FindingIDs string

// PodSample stands for a port's endpoints: the lowest hashes of their addresses, separated by spaces. See destination.Sample.
type PodSample string

// DestinationState is what the findings on a cluster add up to.
type DestinationState string

// The states.
const (
	DestinationProved  DestinationState = "Proved"
	DestinationFailed  DestinationState = "Failed"
	DestinationUnknown DestinationState = "Unknown"
)

// Judgement says whether a cluster would serve a port's callers.
type Judgement struct {
	Service ServicePort
	Cluster ClusterName
	State   DestinationState
	// Cause says why it is not proved.
	Cause string
	// Evidence, Source and At describe the finding that decides, if there is one. Source is such as "the drill lose-east".
	Evidence DrillEvidence
	Source   string
	At       time.Time
	// Live is true if the judgement is based on the current results of real calls.
	Live bool
}

// String is such as "shop/cart:80 fails in us-west: status 500 (checks, by the drill lose-east at 2027-01-02 14:05 UTC)".
func (j Judgement) String() string {
	verb := "is unproved"
	switch j.State {
	case DestinationProved:
		verb = "is proved"
	case DestinationFailed:
		verb = "fails"
	case DestinationUnknown:
	}
	text := strings.TrimSuffix(fmt.Sprintf("%s %s in %s: %s", j.Service, verb, j.Cluster, j.Cause), ": ")
	if j.Source == "" {
		return text
	}
	return fmt.Sprintf("%s (%s, by %s at %s)", text, j.Evidence, j.Source, j.At.UTC().Format("2006-01-02 15:04 MST"))
}
