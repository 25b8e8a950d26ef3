package routing

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// degradedAction is Report if the deciding policy says so, and otherwise the narrowest written way to move. A policy that has
// lost a conflict has no say. decider may be nil.
func degradedAction(decider *federation.Policy, policies []*federation.Policy, svc federation.ServiceName, exports []federation.Export) federation.DegradedAction {
	action, scope := federation.DegradedAction(""), federation.ScopeUnknown
	if decider != nil && decider.Degraded != "" {
		action, scope = decider.Degraded, decider.Scope
	}
	for _, p := range policies {
		if action == federation.DegradedReport || !p.Degraded.Moves() || p.Scope >= scope || !reaches(p, svc, exports, has) {
			continue
		}
		if p.OnlyResidency() || decider != nil && (p.Scope > decider.Scope || p.SameRules(decider.Rules)) {
			action, scope = p.Degraded, p.Scope
		}
	}
	return action
}

// podPolicy is what rules say about ejecting pods.
func podPolicy(r *federation.Rules) table.PodPolicy {
	if r.Degraded == federation.DegradedMove || r.Degraded == federation.DegradedReport {
		return table.PodPolicy{Action: r.Degraded}
	}
	return table.PodPolicy{LatencyP99: r.Objectives.LatencyP99, FailureCodes: r.FailureCodes}
}
