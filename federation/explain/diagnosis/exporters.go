package diagnosis

import (
	"cmp"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// notableErrors is the part of an exporter's connections, in thousandths, from which their failure is named.
const notableErrors = 50

// noCluster says what keeps each exporter from taking calls, if none can. Rules alone are a cause only for a port that
// has had callers. Gateways close a port without targets, so its calls are in no count.
func (s *State) noCluster() (_ state, unserved bool) {
	d := s.Decision
	winner, served := d.Winner()
	if len(d.Candidates) == 0 || served && (!winner.Verdict.Kind.Dead() || winner.Via != "") || !served && d.Candidates[0].In {
		return state{}, false
	}
	out := state{detail: explain.DetailNoCluster}
	var faults, lasting []obstacle
	for i := range d.Candidates {
		c := &d.Candidates[i]
		switch o, next := s.obstacle(c); {
		case next.kind == "":
		case !c.Impaired():
			if lasting = append(lasting, o); out.next.kind == "" {
				out.next = next
			}
		default:
			if faults = append(faults, o); len(faults) == 1 {
				out.cause, out.cluster, out.next = whyAway(c), c.Cluster, next
			}
		}
	}
	if s.Called {
		out.cause = cmp.Or(out.cause, explain.CauseRule)
	}
	out.fact = noEligibleCluster{slices.Concat(faults, lasting), s.PolicyMistake}
	return out, len(faults)+len(lasting) > 0
}

// obstacleSteps end what keeps calls from a cluster. A reason that keeps none has no entry.
var obstacleSteps = map[routing.Reason]stepKind{
	routing.ReasonNoReadyEndpoints: checkPods, routing.ReasonTerminating: checkPods,
	routing.ReasonPathDead: checkLink, routing.ReasonPartitioned: checkLink, routing.ReasonRelayed: checkLink,
	routing.ReasonDraining: runCheck, routing.ReasonRecordTooOld: runCheck, routing.ReasonNotMember: runCheck,
	routing.ReasonDrained: awaitDrain, routing.ReasonHeld: failBack, routing.ReasonWithdrawn: findExport, routing.ReasonHeadless: matchTypes,
	routing.ReasonForbidden: changePolicy, routing.ReasonUnlisted: changePolicy, routing.ReasonTooFar: changePolicy,
	routing.ReasonNotActive: promote, routing.ReasonAwaitingPolicy: placeService, routing.ReasonAccessDenied: allowCallers,
}

// obstacle is what keeps calls from a cluster, and the step that ends it. The step has no kind if nothing does.
func (s *State) obstacle(c *routing.Candidate) (obstacle, Step) {
	o, next := obstacle{Candidate: c, decision: s.Decision}, s.step(obstacleSteps[c.Reason], c.Cluster)
	drill := slices.IndexFunc(s.Drills, func(d explain.RunningDrill) bool { return slices.Contains(d.Links, string(c.Cluster)) })
	switch {
	case c.Reason == routing.ReasonNoReadyEndpoints && c.Total == 0:
		next.kind = checkSelector
	case next.kind == checkLink && drill >= 0:
		o.drill, next = s.Drills[drill].Name, Step{kind: abortDrill, name: s.Drills[drill].Name}
	case next.kind == checkLink && c.Verdict.Kind == federation.GatewayDown:
		next.kind = runCheck
	}
	return o, next
}

// winner is the cluster that calls go to now; empty if none is.
func (s *State) winner() federation.ClusterName {
	winner, _ := s.Decision.Winner()
	return winner.Cluster
}

// exporters has a state for each cluster that has a fault. What a lasting rule excludes has none.
func (s *State) exporters() (out []state) {
	for i := range s.Decision.Candidates {
		c := &s.Decision.Candidates[i]
		one := state{detail: explain.DetailImpaired, cluster: c.Cluster, next: s.step(checkPods, c.Cluster)}
		serves := c.Share > 0 || c.Want > 0
		switch {
		case !c.Degraded.IsZero():
			one = s.degraded(c)
		case len(out) >= maxStates: // only a degraded one can outweigh these
		case c.Impaired() || c.Reason == routing.ReasonWithdrawn || c.Reason == routing.ReasonNotMember || c.Reason == routing.ReasonHeadless:
			if o, next := s.obstacle(c); next.kind != "" {
				one.fact, one.next = impairedCluster{o, s.winner()}, next
			}
		case serves && c.Errors.Known && c.Errors.PerMille >= notableErrors && !s.ForOwner:
			one.fact = refusingPods{c.Cluster, float64(c.Errors.PerMille) / 1000}
		case serves && c.Ready < c.Total && (!s.ForOwner || uint64(c.Ready)*1000 < uint64(c.Total)*uint64(s.Decision.Spill.Threshold)):
			one.fact = unreadyPods{c.Cluster, c.Ready, c.Total}
		case serves && c.Verdict.Kind == federation.ControlPlaneDown && !s.ForOwner:
			one.detail, one.fact, one.next.kind = explain.DetailControlPlane, lostOperator{c.Cluster}, runCheck
		}
		if one.fact != nil {
			out = append(out, one)
		}
	}
	return out
}

// degraded has a cause exactly where `check` fails for a degraded cluster: it keeps its calls, and the evidence is current.
func (s *State) degraded(c *routing.Candidate) state {
	out := state{detail: explain.DetailDegraded, cluster: c.Cluster, fact: degradedState{c.Cluster, c.Degraded}, next: s.step(checkPods, c.Cluster)}
	keeps := c.Share > 0 && c.Degraded.Moved == 0 && !c.Degraded.Advisory()
	switch symptom, ago := c.Degraded.Symptom, s.FailedAgo[c.Cluster]; {
	case symptom == federation.SymptomLoss || symptom == federation.SymptomQueueing:
		out.next.kind = checkCongestion
	case ago > 0:
		out.detail, out.fact, out.next.kind = explain.DetailRecovering, recoveringCluster{c.Cluster, ago}, awaitRecovery
	case keeps && symptom == federation.SymptomCheck:
		out.cause = explain.CausePodsFail
	case keeps:
		out.cause = explain.CauseUndecided
	}
	return out
}
