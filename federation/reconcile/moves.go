package reconcile

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/internal/destination"
)

// movesEvery is the interval between rebuilds of the MoveReport. A finished destination check triggers one immediately.
const movesEvery = time.Second

// moves is this cluster's part in planned moves.
type moves struct {
	looks  looks
	calls  movedCalls
	report federation.MoveReport
	next   time.Duration
}

// moveReport returns the report to publish in this member's Presence, and the destination checks that its gateways must run.
func (s *State) moveReport(r *round, offer *offer) (federation.MoveReport, []federation.Order) {
	m := &s.moves
	orders, answered := m.looks.update(r, offer.ports)
	if r.now >= m.next || !slices.Equal(answered, m.report.Looked) {
		m.looks.renew(r, offer.ports)
		gateways := r.Gateways.views(r.Spec, r.now)
		requests := (&View{Gateways: gateways}).requests()
		m.calls.update(r, &s.routes.router, requests)
		m.next, m.report = r.now+movesEvery, federation.MoveReport{
			Looked: answered, Checks: m.looks.findings(r, offer.ports), Pods: testedPods(r, offer.ports),
			Calls: asFirstTold(m.calls.findings(s.degraded.decisions, faultFinder{round: r, evidence: &s.degraded.evidence}, gateways), m.report.Calls, r.Wall),
		}
		m.report.DrainsAt, m.report.Remainders = remainders(r, s.degraded.decisions, requests)
	}
	m.report.Looks, m.report.Holds, m.report.Ended = m.looks.requested(r), s.holds.told, s.holds.ended.told
	return m.report, orders
}

// evidence returns the findings in the store, which it gathers once in a round.
func (r *round) evidence() destination.Evidence {
	if r.gathered == nil {
		r.gathered = new(destination.Gather(r.stored.Members, r.stored.Presence, r.stored.DrillRuns))
	}
	return *r.gathered
}

func (v *View) members() map[federation.ClusterName]federation.Member {
	out := make(map[federation.ClusterName]federation.Member, len(v.Members))
	for m := range v.Registered() {
		out[m.Name] = m
	}
	return out
}

func (v *View) evidence() destination.Evidence {
	return destination.Gather(v.members(), v.Presence, v.DrillRuns)
}

// FailedDestinations lists the exporters that drills, looks or callers have found to fail, by port.
func (v *View) FailedDestinations() []federation.Judgement { return v.evidence().Failed(v.Exports) }

// Proofs has for each port what the drills have found of a region's loss.
func (v *View) Proofs(region federation.Region) map[federation.ServicePort]*explain.Proof {
	members := v.members()
	return explain.Proofs(v.DrillRuns, region, func(f federation.Finding) bool {
		return members[f.Cluster].Region != region && destination.Replaced(f.Pods, destination.PodsOf(v.Presence[f.Cluster].Moves, f.Service))
	})
}

// Answered reports whether all clusters named in a destination check have replied, except those that are down or absent.
func (v *View) Answered(look federation.Look) bool {
	return !slices.ContainsFunc(v.Members, func(m MemberView) bool {
		able := m.Present && m.Verdict.Kind != federation.ClusterDown
		return able && slices.Contains(look.Clusters, m.Name) && !slices.Contains(v.Presence[m.Name].Moves.Looked, look.ID)
	})
}
