package federation

import (
	"time"
)

const (
	// DefaultHoldAfter is Rules.HoldAfter where a policy with manual failback states no time.
	DefaultHoldAfter = 10 * time.Second
	// MaxHolds bounds the holds that one member keeps.
	MaxHolds = 4096
	// MaxRelease bounds Policy.Release, as the API does.
	MaxRelease = 1<<31 - 1
)

// Hold keeps a service's calls away from a cluster that has failed, as a drain would, until its owner releases it.
type Hold struct {
	Cluster ClusterName `json:"cluster"`
	// Policy decides the service, as "namespace/name". Release was its number when the hold came under it, and a higher one ends the hold.
	Policy  string    `json:"policy"`
	Release uint32    `json:"release"`
	Since   time.Time `json:"since"`
	Cause   string    `json:"cause"`
}

// Holds has each service's, sorted by cluster.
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

// HoldRecord is what a cluster's leader keeps for the next one.
type HoldRecord struct {
	Holds []HoldGroup `json:"holds,omitempty"`
	// Serving has the services that each cluster was seen to serve. Only for those it can be held.
	Serving map[ClusterName][]string `json:"serving,omitempty"`
}
