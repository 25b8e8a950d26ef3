package diagnosis

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// unblamed is a port's own analysis, with what is known of its pods' calls if those pods are at fault.
func (c *chains) unblamed(port federation.ServicePort) Analysis {
	s := c.suspects[port]
	a := s.own
	switch pairs := c.pairs[port.Service]; {
	case !a.Cause.OfPods() || a.Drill != "" || s.heaviest.direct():
	case s.heaviest.cluster != c.in.Self:
		a.addSteps(explainThere.at(port.Service, s.heaviest.cluster))
	case s.symptoms.tries == 0:
	case slices.Contains(c.in.OnHostNetwork, port.Service):
		a.addSteps(Step{kind: noteHostNetwork})
	case len(pairs) == 0:
		a.addSteps(Step{kind: noteNoCalls})
	default:
		a.addSteps(append(c.dependencyNotes(pairs, port.Service.Namespace), Step{kind: noteUnseen})...)
	}
	return a
}

// dependencyNotes tell of the dependencies that are not blamed. One that speaks no HTTP is not cleared by that: its
// requests share a few connections.
func (c *chains) dependencyNotes(pairs []*pair, namespace string) (notes []Step) {
	var cleared, opaque []callee
	var distant *pair
	for _, p := range pairs {
		one, decision := callee{service: p.name.Port.Service}, c.in.Decisions[p.name.Port]
		if federation.IsHTTP(decision.AppProtocol) {
			cleared = append(cleared, one)
			continue
		}
		if winner, served := decision.Winner(); served && winner.Region != c.in.Members[c.in.Self].Region {
			one.cluster = winner.Cluster
			if distant == nil && p.Open > 0 {
				distant = p
			}
		}
		opaque = append(opaque, one)
	}
	if len(cleared) > 0 {
		notes = append(notes, Step{kind: noteCleared, callees: cleared, namespace: namespace})
	}
	if len(opaque) > 0 {
		notes = append(notes, Step{kind: noteOpaque, callees: opaque, namespace: namespace})
	}
	if distant != nil {
		notes = append(notes, c.nearHint(nearIfDistant, distant.name, namespace)...)
	}
	return notes
}

// nearHint is the step by which a caller can follow its dependency. A caller with an active cluster follows nothing, and gets none.
func (c *chains) nearHint(kind stepKind, of federation.CallPair, namespace string) []Step {
	if c.ports == nil {
		c.ports = map[federation.ServiceName]federation.ServicePort{}
		for port := range c.in.Decisions {
			c.ports[port.Service] = port
		}
	}
	switch d := c.in.Decisions[c.ports[of.Caller]]; {
	case d.Fence.On:
		return nil
	case slices.Contains(d.Near, of.Port.Service):
		kind = noteAlreadyNear
	}
	return []Step{{kind: kind, service: of.Caller, callees: []callee{{service: of.Port.Service}}, namespace: namespace}}
}

// inCycle is for a port whose blame leads only to services that blame each other.
func inCycle(port federation.ServicePort, s *suspect) Analysis {
	a := s.own
	a.addSteps(Step{kind: noteCycle, callees: []callee{{service: s.blames[0].name.Port.Service}}, namespace: port.Service.Namespace}, Step{kind: noteUnseen})
	return a
}

// blamed is the analysis of a port at the beginning of a path. root is that of the port at its end, or nil if the reader
// may learn only what the last caller's calls have got.
func (c *chains) blamed(port federation.ServicePort, path []blame, root *Analysis) Analysis {
	s, last, namespace := c.suspects[port], path[len(path)-1], port.Service.Namespace
	target, to, caller := last.name.Port, last.destination(), c.callers[last.name.Caller]
	calls := blamedCalls{
		namespace: namespace, caller: last.name.Caller, callee: target.Service, felt: s.here.cause, to: to,
		perRequest: float64(last.Count) * caller.local / max(caller.tries, 1), got: pairFigures{last.evidence, last.PairStats, last.mean, last.open},
	}
	distant := c.distant(last)
	if root != nil && decided(root.Cause) {
		if distant = distant && root.Cluster != to; distant {
			calls.away = c.absence(target, root.Cluster)
		}
	} else {
		distant = distant && to != last.usualCluster
	}

	a := s.own
	a.Cause, a.Detail, a.Cluster, a.Facts = explain.CauseDependency, "", to, []Fact{calls}
	a.Root = &explain.Root{Service: target.Service.String(), Port: target.Port, Protocol: target.Protocol, Cause: explain.CauseUndecided}
	if len(path) > 1 {
		way := callPath{namespace: namespace, services: []federation.ServiceName{port.Service}, abridged: len(path)-1 > explain.MaxThrough}
		for _, b := range path[:min(len(path)-1, explain.MaxThrough)] {
			a.Root.Through, way.services = append(a.Root.Through, b.name.Port.Service.String()), append(way.services, b.name.Port.Service)
		}
		way.services = append(way.services, target.Service)
		a.addFacts(way)
	}
	switch {
	case root == nil:
		a.Steps = []Step{askOwners.at(target.Service, "")}
	case decided(root.Cause):
		a.Cluster, a.Root.Cause, a.Root.Drill, a.Steps = root.Cluster, root.Cause, root.Drill, root.Steps
		a.addFacts(rootFact(last, root, &calls))
	case !distant && to != "":
		a.Steps = []Step{checkPodsAndDeps.at(target.Service, to)}
	default:
		a.Steps = []Step{explainRoute.at(target.Service, "")}
	}
	if drill := c.drillAway(last); drill != nil && root != nil && root.Drill == "" {
		a.Root.Drill, a.Steps = drill.Name, []Step{drill.nextStep()}
		a.addFacts(injectedFault{drill.RunningDrill})
	}
	a.addFacts(callerSymptoms{port.Service, s.here.cluster, s.here.cause == explain.CausePodsSlow, s.symptoms, s.own.Failing})
	if distant {
		a.addSteps(c.nearHint(nearToKeep, last.name, namespace)...)
	}
	if s.heaviest.cluster != c.in.Self {
		a.addSteps(Step{kind: explainAlso, service: port.Service, cluster: s.heaviest.cluster, namespace: namespace})
	}
	if !a.hasStep(noteUnseen, noteNoCalls, noteHostNetwork) {
		a.addSteps(Step{kind: noteUnseen})
	}
	return a
}

// afterMove is the analysis of a displaced port. It keeps the cause and the steps of an earlier one, and drops its figures.
func (c *chains) afterMove(s *suspect, v *verdict, earlier *Analysis) Analysis {
	calls, _ := findFact[blamedCalls](earlier.Facts)
	calls.leftBy, calls.got, calls.away = c.in.Self, pairFigures{}, absence{}
	if !earlier.hasStep(askOwners) { // why another namespace's service has moved is not for this reader
		winner, _ := c.in.Decisions[v.root].Winner()
		calls.to, calls.away = winner.Cluster, c.absence(v.root, v.home)
	}
	a := s.own
	a.Cause, a.Detail, a.Evidence, a.Cluster, a.Root = explain.CauseDependency, "", "", earlier.Cluster, earlier.Root
	a.Facts, a.Steps = []Fact{calls}, earlier.Steps
	if way, found := findFact[callPath](earlier.Facts); found {
		a.addFacts(way)
	}
	return a
}

// rootFact is the root's own finding. Of a move whose reason the blamed calls tell, only the time is left to tell.
func rootFact(last blame, root *Analysis, calls *blamedCalls) Fact {
	if _, moved := findFact[detour](root.Facts); moved && len(root.Facts) == 1 && calls.away.cluster != "" {
		return dependencyTime{calls.namespace, calls.callee, last.Mean(), last.mean}
	}
	return dependencyFacts{calls.namespace, calls.callee, root.Facts}
}

// distant says whether the calls are slow, and go to another region.
func (c *chains) distant(b blame) bool {
	there, member := c.in.Members[b.busiest()]
	return member && b.slower() && (b.evidence != byFailures || b.Left > b.Failed) && there.Region != c.in.Members[c.in.Self].Region
}

// drillAway returns the drill that has driven the calls from their usual cluster, if one has. The port's own diagnosis
// names it only while tries still fail there.
func (c *chains) drillAway(b blame) *drillState {
	for _, name := range slices.Sorted(maps.Keys(c.drills)) {
		if d := c.drills[name]; b.usualCluster != "" && b.destination() != b.usualCluster && d.hits(c.in, b.name.Port.Service, b.usualCluster) {
			return d
		}
	}
	return nil
}

// absence says why a port's calls have left a cluster. It is zero if they have not.
func (c *chains) absence(port federation.ServicePort, from federation.ClusterName) absence {
	switch reason := candidateOf(new(c.in.Decisions[port]), from).Reason; reason {
	case routing.ReasonNoReadyEndpoints, routing.ReasonDrained, routing.ReasonHeld, routing.ReasonDegraded, routing.ReasonPathDead:
		return absence{from, reason}
	default:
		return absence{}
	}
}
