package federation

import (
	"time"
)

// The limits of looks, and of the lists of a MoveReport.
const (
	// LookTimeout is how long a planned move waits for the results of its checks.
	LookTimeout = 5 * time.Second
	// MaxLooks bounds the looks that a member asks for or answers at a time, and MaxLookPorts the ports of one.
	MaxLooks, MaxLookPorts = 16, 128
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
	// Looks are those that the member asks for, and Looked the IDs of those that it has answered.
	Looks  []Look   `json:"looks,omitempty"`
	Looked []string `json:"looked,omitempty"`
	// Checks are what recent looks have found at its own pods, and Calls what its callers get now.
	Checks []Finding `json:"checks,omitempty"`
	Calls  []Finding `json:"calls,omitempty"`
	// Pods are its own, of the ports that drills measure or have a finding on.
	Pods []PortPods `json:"pods,omitempty"`
	// Remainders has an entry for each drain up to the revision DrainsAt of which the member sees something left.
	DrainsAt   uint64           `json:"drainsAt,omitempty"`
	Remainders []DrainRemainder `json:"remainders,omitempty"`
	// Holds are those that it knows, unless a member that comes before it by name tells them.
	Holds []HoldGroup `json:"holds,omitempty"`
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
