package console

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// overview is the answer to GET /api/overview?after=REVISION. Every view is redrawn when one arrives.
type overview struct {
	// Now is the operator's clock, from which the page counts the age of events.
	Now      time.Time `json:"now"`
	Revision uint64    `json:"revision"`
	// AgeMS is for how long the engine has finished no round.
	AgeMS      int64  `json:"ageMs"`
	Version    string `json:"version"`
	Replica    string `json:"replica"`
	Federation string `json:"federation"`
	Cluster    string `json:"cluster"`
	Configured bool   `json:"configured"`
	Leading    bool   `json:"leading"`
	// Warnings name the sources that have fallen silent, and what is stale because of it.
	Warnings []string `json:"warnings"`
	Regions  []region `json:"regions"`
	// Pairs are the worst pairs of regions, the worst first; TroubledPairs counts all that need a look.
	Pairs         []explain.RegionPair `json:"pairs"`
	TroubledPairs int                  `json:"troubledPairs"`
	Services      serviceSummary       `json:"services"`
	Events        []event              `json:"events"`
}

// region is the clusters of one region, and this cluster's traffic to them.
type region struct {
	Name     federation.Region `json:"name"`
	Own      bool              `json:"own"`
	Clusters []cluster         `json:"clusters"`
	// Pair is the links from the own region to this one; nil if nothing is known of them.
	Pair     *explain.RegionPair `json:"pair"`
	Requests requests            `json:"requests"`
}

type cluster struct {
	Name    federation.ClusterName `json:"name"`
	Verdict federation.VerdictKind `json:"verdict"`
	Down    bool                   `json:"down"`
	Cause   string                 `json:"cause"`
	AgeMS   int64                  `json:"ageMs"`
	// Drained says that a drain of all services covers the cluster.
	Drained bool `json:"drained"`
	// Via are the relays through which it is reached while it is Down.
	Via []federation.ClusterName `json:"via,omitempty"`
	// Degraded is the evidence that it serves some imported port badly.
	Degraded string `json:"degraded,omitempty"`
	// Failing says that the calls to such a port fail.
	Failing bool `json:"failing,omitempty"`
}
