package federation

import (
	"time"
)

// Limits on destination checks (see Look) and on the lists in a MoveReport.
const (
	// LookTimeout is how long a planned move waits for the results of one batch of checks.
	LookTimeout = 5 * time.Second
	// MaxLooks limits the destination checks that a member requests or runs at a time. MaxLookPorts limits the ports in one batch.
	MaxLooks     = 16
	MaxLookPorts = 128
	// MaxMoveNotes bounds Calls and Remainders.
	MaxMoveNotes = 32
)

// Look asks clusters to check their own pods before callers are moved.
type Look struct {
	ID       string        `json:"id"`
	Ports    []ServicePort `json:"ports"`
	Clusters []ClusterName `json:"clusters"`
}

// MoveReport is the part of a member's Presence that planned moves and returns need.
type MoveReport struct {
	// Looks are the destination checks that the member requests. Looked has the IDs of the checks that it has run.
	Looks  []Look   `json:"looks,omitempty"`
	Looked []string `json:"looked,omitempty"`
	// Checks are the results of recent checks of the member's own pods. Calls are findings from its callers' current traffic.
	Checks []Finding `json:"checks,omitempty"`
	Calls  []Finding `json:"calls,omitempty"`
	// Pods identifies the member's pods behind each port that a drill measures or has a finding on.
	Pods []PortPods `json:"pods,omitempty"`
	// DrainsAt is the highest drain revision that the report covers. Remainders lists the drains for which the member still sees traffic.
	DrainsAt   uint64           `json:"drainsAt,omitempty"`
	Remainders []DrainRemainder `json:"remainders,omitempty"`
	// Holds lists the holds that the member knows, except those already published by a member whose name sorts earlier.
	Holds []HoldGroup `json:"holds,omitempty"`
	// Ended lists the holds that the member has dropped because their policy lost its manual failback, with that time as Since.
	// A member that was away then drops them too, even if the policy has got manual failback again.
	Ended []HoldGroup `json:"ended,omitempty"`
}

// PortPods are the pods behind a port.
type PortPods struct {
	Service ServicePort `json:"service"`
	Pods    PodSample   `json:"pods"`
}

// DrainRemainder is the traffic that one member still sends to a drained place, or serves there.
type DrainRemainder struct {
	Drain PolicyID `json:"drain"`
	// Left describes it, such as "shop/db:5432 has 12 open connections".
	Left string `json:"left"`
}
