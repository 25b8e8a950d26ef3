package federation

import (
	"time"
)

const (
	// DefaultHoldAfter is Rules.HoldAfter where a policy with manual failback states no time.
	DefaultHoldAfter = 10 * time.Second
	// MaxHolds is the number of holds from which a member copies no more from others. It still begins its own.
	MaxHolds = 4096
	// MaxRelease bounds Policy.Release, as the API does.
	MaxRelease = 1<<31 - 1
)

// Hold keeps a service's calls away from a cluster that has failed, as a drain would, until its owner releases it.
type Hold struct {
	Cluster ClusterName `json:"cluster"`
	// Policy is the "namespace/name" of the policy that governs the service. Release is that policy's
	// spec.failback.release from when it began to govern this hold. A higher number in the policy ends the hold.
	Policy  string    `json:"policy"`
	Release uint32    `json:"release"`
	Since   time.Time `json:"since"`
	Cause   string    `json:"cause"`
}

// Holds maps each service to its holds, sorted by cluster.
type Holds map[ServiceName][]Hold

// Has says whether a cluster is held.
func (h Holds) Has(service ServiceName, cluster ClusterName) bool {
	for i, all := 0, h[service]; i < len(all); i++ {
		if all[i].Cluster == cluster {
			return true
		}
	}
	return false
}

// HoldGroup is the same hold for several services, each written as "namespace/name".
type HoldGroup struct {
	Hold
	Services []string `json:"services"`
}

// HoldRecord is what a cluster's leading operator saves for the next leader: the state of manual failback, and failed preflight checks.
type HoldRecord struct {
	Holds []HoldGroup `json:"holds,omitempty"`
	// Serving lists the services that each cluster was seen to serve. A cluster can be held only for those services.
	Serving map[ClusterName][]string `json:"serving,omitempty"`
	// Unserved lists the ports of those services that the cluster has not served.
	Unserved map[ClusterName][]ServicePort `json:"unserved,omitempty"`
	// Ended is as in MoveReport.
	Ended []HoldGroup `json:"ended,omitempty"`
	// Checks are those of MoveReport whose port has a failure in any cluster.
	Checks []Finding `json:"checks,omitempty"`
}
