package diagnosis

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// maxStates bounds the states that one diagnosis names, and the clusters in each.
const maxStates = 3

// State is what the control plane knows of an imported port without looking at its calls. Texts are clauses.
type State struct {
	Decision *routing.Decision
	// Called says that the port has had a call in the last day.
	Called bool
	// FailedAgo has the age of the latest failed try at each degraded cluster that has had none lately.
	FailedAgo map[federation.ClusterName]time.Duration
	Drills    []explain.RunningDrill
	Late      *explain.Late
	Burn      *explain.Burn
	// InvalidRoute says why a rule answers with status 500, and LeaseFault why the active cluster has no lease.
	InvalidRoute, LeaseFault string
	// PolicyMistake names a policy and what is wrong with it, and IgnoredExport the rule that forbids an export.
	PolicyMistake, IgnoredExport string
	// Unexported is a cluster that has lately served calls, and no longer exports the port.
	Unexported federation.ClusterName
	// Removed is another port of the service.
	Removed RemovedPort
	// Stale says why this cluster's routes or endpoints may be out of date.
	Stale string
	// ForOwner leaves out what changes often or concerns all services, since each change is a write to the ServiceImport.
	ForOwner bool
}

// state is one state of the control plane that is worth naming.
type state struct {
	detail  explain.Detail
	cluster federation.ClusterName
	// cause is set if a call would fail.
	cause explain.Cause
	fact  stateFact
	next  Step
}

// Complete adds the control plane's state to the analysis of a port's calls. A state accounts for refused calls, and it is
// named where the calls show nothing.
func (s *State) Complete(a Analysis) *Analysis {
	switch {
	case (a.Cause == explain.CauseNone || a.Evidence == explain.EvidenceNoReports) && s.noReadyPod():
		facts := []Fact{noReadyPod{}}
		if a.Evidence == explain.EvidenceNoReports {
			facts = append(facts, noReports{caller: s.Decision.Consumer, aside: true})
		}
		a.Cause, a.Detail, a.Evidence, a.Facts = explain.CausePodsFail, explain.DetailNoCluster, "", facts
		a.Steps = []Step{s.step(checkAllPods, "")}
	case a.Cause != explain.CauseNone:
		s.account(&a)
	default:
		s.name(&a)
	}
	return &a
}

// noReadyPod says whether no exporter has one, so that the next call would fail.
func (s *State) noReadyPod() bool {
	for i := range s.Decision.Candidates {
		if c := &s.Decision.Candidates[i]; !c.HealthKnown || c.Ready > 0 || c.In {
			return false
		}
	}
	return len(s.Decision.Candidates) > 0
}

// healthUnknown says whether the port has exporters, and none has reported its pods.
func (s *State) healthUnknown() bool {
	for i := range s.Decision.Candidates {
		if s.Decision.Candidates[i].HealthKnown {
			return false
		}
	}
	return len(s.Decision.Candidates) > 0
}

// name puts the weightiest states before an analysis without a cause.
func (s *State) name(a *Analysis) {
	states := s.states()
	if len(states) == 0 {
		if a.Evidence == explain.EvidenceNoCalls && s.healthUnknown() {
			a.addFacts(noHealthReports{})
		}
		return
	}
	var facts []Fact
	for i := range min(len(states), maxStates) {
		facts = append(facts, namedState{state: states[i].fact})
	}
	first := &states[0]
	if first.cause != "" || first.detail == explain.DetailNoCluster { // calls that were as usual say nothing of the next one
		a.Cause, a.Evidence, a.Facts = cmp.Or(first.cause, a.Cause), "", nil
	}
	a.Detail, a.Cluster, a.Facts, a.Steps = first.detail, first.cluster, append(facts, a.Facts...), []Step{first.next}
}

// account replaces what the gateways can only tell by its kind with the state behind it.
func (s *State) account(a *Analysis) {
	if a.Failing == 0 || a.Drill != "" {
		return
	}
	refusals := s.refusals()
	for i := range refusals {
		r := &refusals[i]
		unserved := r.detail == explain.DetailNoCluster
		byKind := a.Detail == "" || a.Detail == r.detail || a.Detail == explain.DetailNotServed && r.detail == explain.DetailActiveCluster
		if (a.Cause == explain.CauseRule || a.Cause == explain.CauseUndecided) && (byKind || unserved) || unserved && a.Cause == r.cause {
			a.Cause, a.Detail, a.Cluster = cmp.Or(r.cause, explain.CauseRule), r.detail, r.cluster
			a.Facts, a.Steps = []Fact{namedState{state: r.fact}, failedShare{a.Failing}}, []Step{r.next}
			return
		}
	}
}

func (s *State) step(kind stepKind, cluster federation.ClusterName) Step {
	return Step{kind: kind, service: s.Decision.Port.Service, cluster: cluster, caller: s.Decision.Consumer}
}

// states are in the order of their weight.
func (s *State) states() []state {
	states := s.refusals()
	unserved := len(states) > 0 && states[0].detail == explain.DetailNoCluster
	if !unserved {
		states = slices.Concat(states, s.removedPort(), s.mistakes(), s.exporters(), s.moves())
	}
	if s.Stale != "" && !s.ForOwner {
		states = append(states, state{detail: explain.DetailControlPlane, fact: staleView{s.Stale}, next: s.step(runCheck, s.Decision.Consumer)})
	}
	if i := slices.IndexFunc(states, func(one state) bool { return one.cause != "" }); i > 0 {
		states = slices.Concat(states[i:i+1], states[:i], states[i+1:])
	}
	return states
}

// refusals are the states in which the gateways refuse calls.
func (s *State) refusals() (out []state) {
	if none, unserved := s.noCluster(); unserved {
		out = append(out, none)
	}
	if s.InvalidRoute != "" {
		out = append(out, state{detail: explain.DetailInvalidRoute, cause: explain.CauseRule, fact: invalidRoute{s.InvalidRoute}, next: Step{kind: fixRoute}})
	}
	if active := s.Decision.Fence.Active; s.LeaseFault != "" {
		out = append(out, state{detail: explain.DetailActiveCluster, cluster: active, fact: leaseFault{s.LeaseFault}, next: s.step(runCheck, active)})
	}
	return out
}

// mistakes are in what people have written.
func (s *State) mistakes() (out []state) {
	if s.PolicyMistake != "" {
		out = append(out, state{detail: explain.DetailPolicy, fact: policyMistake{s.PolicyMistake}, next: Step{kind: correctPolicy}})
	}
	if s.IgnoredExport != "" {
		out = append(out, state{detail: explain.DetailExport, fact: ignoredExport{s.IgnoredExport}, next: Step{kind: allowExport}})
	}
	if s.Unexported != "" {
		out = append(out, state{detail: explain.DetailExport, cluster: s.Unexported, fact: endedExport{s.Unexported, s.winner()}, next: s.step(findExport, s.Unexported)})
	}
	return out
}

// moves are what the route as a whole does, or has yet to do.
func (s *State) moves() (out []state) {
	d := s.Decision
	if d.Shed > 0 {
		out = append(out, state{detail: explain.DetailShedding, fact: shedding{float64(d.Shed) / 1000}, next: Step{kind: addCapacity}})
	}
	if s.Late != nil {
		out = append(out, state{detail: explain.DetailLate, fact: lateResponses{*s.Late}, next: Step{kind: compareMetrics}})
	}
	if d.Advised {
		out = append(out, state{detail: explain.DetailMovePending, fact: advisedMove{}, next: Step{kind: moveByHand}})
	}
	if d.Waiting && !s.ForOwner {
		out = append(out, state{detail: explain.DetailMovePending, fact: pendingReturn{s.winner()}, next: Step{kind: awaitReturn}})
	}
	if s.Burn != nil { // last, because it outlasts the fault by minutes
		out = append(out, state{detail: explain.DetailBudgetBurns, fact: burningBudget{*s.Burn}, next: Step{kind: awaitBudget}})
	}
	return out
}
