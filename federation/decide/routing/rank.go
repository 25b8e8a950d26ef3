package routing

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Rank is the one order of clusters, for whoever routes, resolves, guards or predicts. It is the set of a cluster's
// drawbacks, each of which outweighs all before it. So a smaller Rank is better, and zero is a healthy cluster.
type Rank uint8

// The drawbacks.
const (
	RankRelayed Rank = 1 << iota // only a relay leads there
	RankDrained                  // it serves, but is drained or too far, or its gateways or pods are going
	RankFailing                  // its pods fail the health check
	RankCutOff                   // no path leads there
	RankOut                      // it is forbidden or withdrawn, or has no pod
)

// Works says whether nothing is known that would make calls fail.
func (r Rank) Works() bool { return r < RankFailing }

func (r Rank) when(applies bool) Rank {
	if applies {
		return r
	}
	return 0
}

// RankPods is what a cluster's own record says. Pods that serve although none is ready count only where a zone
// is drained: elsewhere they are about to end.
func RankPods(cluster federation.ClusterName, r federation.HealthRecord, drains []federation.Drain) Rank {
	if r.Withdrawn || r.Ready == 0 && (r.Capacity == 0 || len(federation.DrainedZones(drains, cluster)) == 0) {
		return RankOut
	}
	return RankDrained.when(r.Ready == 0) | RankFailing.when(r.Failing.PerMille == whole)
}

// RankPath is what our verdict on a cluster says. via is the first of the relays that every residency allows.
func RankPath(verdict federation.VerdictKind, relays []federation.ClusterName, residencies []table.BoundResidency,
	locations map[federation.ClusterName]federation.Location,
) (rank Rank, via federation.ClusterName) {
	if !verdict.Dead() {
		return RankDrained.when(verdict == federation.Draining), ""
	}
	for _, via := range relays {
		at, attested := locations[via]
		if !slices.ContainsFunc(residencies, func(r table.BoundResidency) bool { _, ok := r.Permits(at, attested); return !ok }) {
			return RankRelayed, via
		}
	}
	return RankCutOff, ""
}

// preferFar puts clusters that are merely too far before one that is held. They are last resorts of the same rank, and the
// policy's order would send the calls back to the held one.
func preferFar(cs []Candidate) {
	held := slices.ContainsFunc(cs, func(c Candidate) bool { return c.Held && c.In })
	if !held || slices.ContainsFunc(cs, func(c Candidate) bool { return c.In && c.Demotion < RankDrained }) {
		return
	}
	for i := range cs {
		c := &cs[i]
		if c.In && c.Trace[CheckHealth] == Passed && c.Trace[CheckDrain] == Passed && c.Verdict.Kind != federation.Draining && c.Demotion&RankDrained != 0 {
			c.Demotion &^= RankDrained
			c.LastResort = c.Demotion != 0
		}
	}
}
