package diagnosis

import (
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

const (
	// longBody is the least time of a call beyond the beginning of its answer that is worth a fact.
	longBody = 200 * time.Millisecond
	// minTail is the least number of calls of which a tenth is more than one slow call.
	minTail = 20
)

// NotImported is the analysis of a service of which a cluster may call no exporter.
func NotImported(self federation.ClusterName, service federation.ServiceName, exporters []federation.ClusterName) *Analysis {
	return &Analysis{Cause: explain.CauseDenied, Facts: []Fact{notAdmitted{service, self, exporters}}, Steps: []Step{allowCallers.at(service, "")}}
}

// uncalled is the analysis of a port whose last call was so long ago; 0 is that none is known.
func (s *survey) uncalled(ago time.Duration) Analysis {
	if len(s.in.Gateways) == 0 {
		return Analysis{
			Cause: explain.CauseUndecided, Evidence: explain.EvidenceNoReports, At: s.in.Wall,
			Facts: []Fact{noReports{caller: s.in.Self}}, Steps: []Step{{kind: runCheck, cluster: s.in.Self}},
		}
	}
	return Analysis{Cause: explain.CauseNone, Evidence: explain.EvidenceNoCalls, At: s.in.Wall, Facts: append([]Fact{noCalls{s.in.Self, ago}}, s.shortage()...)}
}

// shortage has a fact if this cluster's gateways lack CPU.
func (s *survey) shortage() []Fact {
	if s.short == nil {
		return nil
	}
	return []Fact{shortOfCPU{s.in.Self}}
}

// culprit copies what is known of a finding's cause.
func (e *examination) culprit(f *finding) culprit {
	c, l := e.candidate(f.cluster), e.link(f.cluster)
	out := culprit{
		cause: f.cause, cluster: f.cluster, outliers: f.outliers, loss: l.loss, rule: e.rule(), failure: f.recalled,
		noneReady:   f.cause == explain.CausePodsFail && c.HealthKnown && c.Ready == 0,
		anyResource: f.impact != slower && l.lag == 0 && (f.cluster != e.in.Self || e.short == nil),
	}
	if f.recalled.kind == table.ErrorUnknown && f.kind != table.ErrorUnknown {
		out.failure = e.failure(f)
	}
	return out
}

// blindness returns the operator whose old view of its pods may be behind a finding.
func (e *examination) blindness(f *finding) (_ blindOperator, found bool) {
	atPods := f.cause == explain.CausePodsFail || f.cause == explain.CausePodsHang
	blind := e.in.Members[f.cluster].Blind() || f.cluster == e.in.Self && e.in.APIServerLost
	switch {
	case f.cause == explain.CauseDenied && e.in.CallersUnknown:
		return blindOperator{cause: explain.CauseAPIServer, cluster: e.in.Self, callersUnknown: true}, true
	case blind && atPods:
		return blindOperator{cause: explain.CauseAPIServer, cluster: f.cluster}, true
	case atPods && e.candidate(f.cluster).Verdict.Kind == federation.ControlPlaneDown && !e.in.Members[f.cluster].APIServerLost:
		return blindOperator{cause: explain.CauseOperator, cluster: f.cluster}, true
	}
	return blindOperator{}, false
}

func (e *examination) rule() refusingRule {
	forbidden := false
	for i := range e.decision.Candidates {
		forbidden = forbidden || e.decision.Candidates[i].Reason == routing.ReasonForbidden
	}
	_, served := e.decision.Winner()
	switch {
	case e.decision.Shed > 0:
		return capacityRule
	case e.decision.Fence.On:
		return fenceRule
	case forbidden && !served:
		return residencyRule
	}
	return anyRule
}

// failed counts the calls that have failed, without those that their callers have ended.
func (e *examination) failed() uint32 {
	return e.all.Failed - min(e.all.Split.Calls[table.SourceCaller], e.all.Failed)
}

// withLeft adds the callers that have left to a fact, if any have.
func (e *examination) withLeft(f Fact) []Fact {
	if left := e.all.Left(); left > 0 {
		return []Fact{f, callersLeft{fraction{left, e.calls}}}
	}
	return []Fact{f}
}

func (e *examination) callFacts() []Fact {
	return e.withLeft(callCount{fraction{e.failed(), e.all.Count}, e.in.Self})
}

func (e *examination) failureFacts(f *finding, attempts fraction) []Fact {
	if f.impact == failing {
		return e.withLeft(failedCalls{e.culprit(f), fraction{f.calls, e.calls}})
	}
	return e.withLeft(retriedAttempts{e.culprit(f), attempts, fraction{e.failed(), e.calls}})
}

// otherParts has the part of the time that a reader would suspect next, if it is known.
func (e *examination) otherParts(cluster federation.ClusterName, cause explain.Cause) []Fact {
	switch s := e.split(cluster); {
	case cause.OfPods() && s.Link != nil && cluster != e.in.Self:
		return []Fact{linkTime{s.Link}}
	case !cause.OfPods() && s.Pod != nil:
		return []Fact{podTime{s.Pod}}
	}
	return nil
}

// healthyFacts say what has been looked at, where nothing was found.
func (e *examination) healthyFacts() []Fact {
	var busiest federation.ClusterName
	most := uint32(0)
	for i := range e.decision.Candidates {
		name := e.decision.Candidates[i].Cluster
		if s := e.requests[name].Split; s.Gateways.Total() > most {
			busiest, most = name, s.Gateways.Total()
		}
	}
	facts := append(e.unjudged(busiest), e.callFacts()...)
	if i := e.commonestRejection(func(int) bool { return true }); i >= 0 {
		facts = append(facts, e.rejected(i, ""))
	}
	facts = append(facts, timeSplit{e.split(busiest)})
	for i := range e.decision.Candidates {
		if c := &e.decision.Candidates[i]; c.Degraded.Moved > 0 && c.Want > 0 {
			facts = append(facts, stillMoved{c.Cluster, float64(c.Degraded.Moved) / 1000})
			break
		}
	}
	return append(facts, e.shortage()...)
}

// unjudged is what the search for a cause has left out, if anything.
func (e *examination) unjudged(cluster federation.ClusterName) []Fact {
	switch stats, udp := e.requests[cluster], e.decision.Port.Protocol == federation.UDP; {
	case stats.Split.Pod.Total() > 0:
		return findLongResponses(&stats)
	case udp || !federation.IsHTTP(e.decision.AppProtocol):
		return []Fact{opaquePort{udp}}
	}
	return nil
}

// findLongResponses has a fact for calls whose time mostly passes after their answer has begun. That is no cause: they may be streams or downloads.
// Large responses may leave the median as it was, and delay only the calls that find a connection's window small.
func findLongResponses(stats *table.RequestStats) []Fact {
	if whole, begun := stats.Quantile(0.5), medianTime(&stats.Split); whole >= begun+max(begun, longBody) {
		return []Fact{longResponses{begun: begun, whole: whole}}
	}
	if whole, begun := stats.Quantile(0.9), quantileTime(&stats.Split, 0.9); stats.Count >= minTail && whole >= begun+max(begun, longBody) {
		return []Fact{longResponses{begun: begun, whole: whole, tail: true}}
	}
	return nil
}

// nextSteps are those of the heaviest finding.
func (e *examination) nextSteps(f *finding) (steps []Step) {
	for _, kind := range e.stepKinds(f) {
		steps = append(steps, Step{kind: kind, service: e.decision.Port.Service, cluster: f.cluster, caller: e.in.Self})
	}
	return steps
}

func (e *examination) stepKinds(f *finding) []stepKind {
	switch {
	case f.next != nil:
		return f.next
	case f.outliers.Count > 0:
		return e.outlierSteps(f)
	case errorKinds[f.kind].next != "":
		return []stepKind{errorKinds[f.kind].next}
	case f.kind.IsTimeout() && f.cause == explain.CausePodsHang:
		return []stepKind{mayRaiseTimeout, checkPodsAndDeps}
	}
	return []stepKind{e.causeStep(f)}
}

func (e *examination) causeStep(f *finding) stepKind {
	switch reason := e.candidate(f.cluster).Reason; {
	case f.kind.IsTimeout() && f.cause == explain.CauseRule:
		return raiseTimeout
	case f.cause.OfPods() && e.decision.Fence.On:
		return checkActivePods
	case f.cause.OfPods():
		return checkPodsAndDeps
	case f.cause == explain.CauseLinkFails:
		return checkLink
	case f.cause.OfLink():
		return checkCongestion
	case f.cause == explain.CauseGateways:
		return addGateways
	case f.cause == explain.CauseDenied:
		return allowCallers
	case reason == routing.ReasonHeld && f.impact == slower:
		return failBack
	case reason == routing.ReasonDrained && f.impact == slower:
		return awaitDrain
	case f.cause == explain.CauseRule:
		return readProxyStatus
	}
	return compareMetrics
}

// lastFailure is how a target's pods have last failed. Once its calls have moved, most windows have no try that would tell.
type lastFailure struct {
	failure
	// at is the last time that a window showed it.
	at time.Duration
}

// keepFailure notes the kind of a finding for later windows.
func (e *examination) keepFailure(f *finding) {
	if b := e.port.targets[f.cluster]; b != nil && f.cause == explain.CausePodsFail && f.kind != table.ErrorUnknown {
		b.failure = lastFailure{e.failure(f), e.in.Now}
	}
}

// recallFailure gives a finding the kind of its cluster's latest failure, if a window has shown that one.
func (e *examination) recallFailure(f *finding, ago time.Duration) {
	if kept := e.baseline(f.cluster).failure; kept.kind != table.ErrorUnknown && kept.at >= e.in.Now-ago {
		f.kind, f.recalled = kept.kind, kept.failure
	}
}

// drillBehind returns the drill that injects a finding's kind of fault at its cluster, if there is one.
func (e *examination) drillBehind(f *finding) *drillState {
	for _, name := range slices.Sorted(maps.Keys(e.tracker.drills)) {
		if d := e.tracker.drills[name]; f.cluster != "" && d.hits(e.in, e.decision.Port.Service, f.cluster) && d.mayCause(f.cause) {
			return d
		}
	}
	return nil
}
