package reconcile

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/plan"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// Fleet is a copy of what the last round decided from, for routing.Simulate; later rounds do not change
// it. ok is false if nothing has been decided.
func (s *State) Fleet() (fleet routing.Fleet, ok bool) {
	last := s.routes.last
	if last == nil {
		return routing.Fleet{}, false
	}
	fleet = routing.Fleet{Inputs: s.routes.inputs, State: s.routes.router.State(), Now: last.now, Legs: s.matrix.links, Rates: ratesOf(last.stored.Presence)}
	fleet.Inputs.Health, fleet.Inputs.Read = s.health.snapshot(), nil
	published := policystore.State{Policies: last.Spec.admitted(last.stored.Policies), Rollouts: last.stored.Rollouts}
	fleet.InForce = func(m federation.Member) []*federation.Policy { return Holdings{}.Next(published, m).Followed }
	return fleet, true
}

// World is Fleet for plan.Make.
func (s *State) World() (world plan.World, ok bool) {
	fleet, ok := s.Fleet()
	if !ok {
		return plan.World{}, false
	}
	last := s.routes.last
	return plan.World{
		Inputs: fleet.Inputs, State: fleet.State, Now: fleet.Now, InForce: fleet.InForce, Legs: fleet.Legs,
		Published: last.Spec.admitted(last.stored.Policies), Locations: last.Spec.Locations,
		Rates: fleet.Rates, Presence: last.stored.Presence, Runs: last.stored.DrillRuns,
	}, true
}

// Explain decides the chosen ports again, with fresh ages, and keeps nothing of it; nil chooses all.
// It includes the ports that access rules keep us from importing. ok is false if nothing has been decided.
func (s *State) Explain(only func(federation.ServicePort) bool) (decisions []routing.Decision, ok bool) {
	if s.routes.last == nil || s.routes.inputs.Egress == nil {
		return nil, false
	}
	for port := range s.routes.router.Decisions() {
		if only != nil && !only(port) {
			continue
		}
		if d, ok := s.routes.router.Explain(port); ok {
			decisions = append(decisions, s.degraded.apply(d))
		}
	}
	return append(decisions, s.routes.router.ExplainDenied(only)...), true
}
