package diagnosis

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/routing"
	"github.com/causeway-mesh/causeway/federation/table"
)

// trialsWithin is the longest that gateways go without a try at a cluster that they have left, while there are calls.
const trialsWithin = 25 * time.Second

// findDegraded takes the gateways' own verdict on a cluster where the window has nothing to show: its calls have moved,
// never end, or are connections, whose answers only that verdict knows of.
func (e *examination) findDegraded(c *routing.Candidate) {
	stats, b := e.requests[c.Cluster], e.baseline(c.Cluster)
	s, latest := &stats.Split, e.degraded[target{e.decision.Port, c.Cluster}]
	connections := s.Gateways.Total() > 0 && s.Pod.Total() == 0
	explained := e.found(c.Cluster, func(c explain.Cause) bool { return c != explain.CauseUndecided })
	if explained || e.lagging(c.Cluster) || s.Pod.Total() > s.Unanswered && latest.open == 0 {
		return
	}
	f := finding{cause: explain.CausePodsFail, cluster: c.Cluster, impact: failing}
	current := latest.ago > 0 && (latest.ago <= table.UseWindow || latest.ago <= trialsWithin && s.Gateways.Total() == 0)
	switch symptom := c.Degraded.Symptom; {
	case symptom == federation.SymptomSlow && connections:
		f.cause, f.impact = explain.CauseUndecided, unsure
	case symptom == federation.SymptomCheck:
	case symptom == federation.SymptomFailed && current:
		e.recallFailure(&f, latest.ago)
	case symptom != federation.SymptomAbandoned || !current && latest.open == 0:
		return
	case !connections && (b.answered() < 1 || float64(s.Pod.Total()-s.Unanswered) > b.answered()/2):
		return // nothing says that these are no long polls
	default:
		f.cause = e.whySilent(c.Cluster)
	}
	kept := float64(c.Share) / 1000 * float64(1000-c.Degraded.Moved) / 1000
	if f.calls = uint32(float64(e.calls)*kept*float64(c.Degraded.Here)/1000 + 0.5); f.impact == failing && (c.Degraded.Symptom == federation.SymptomCheck || !notable(f.calls, e.calls)) {
		f.impact, f.calls = absorbed, 0
	}
	f.text = e.degradedText(&f, c, latest)
	e.add(f)
}

// whyAway is the cause for which routing keeps calls from a candidate; empty if it has none.
func whyAway(c *routing.Candidate) explain.Cause {
	switch c.Reason {
	case routing.ReasonPathDead, routing.ReasonPartitioned, routing.ReasonRelayed:
		return explain.CauseLinkFails
	case routing.ReasonNoReadyEndpoints:
		return explain.CausePodsFail
	case routing.ReasonAccessDenied:
		return explain.CauseDenied
	case routing.ReasonDrained, routing.ReasonHeld, routing.ReasonForbidden, routing.ReasonNotActive, routing.ReasonAwaitingPolicy,
		routing.ReasonTooFar, routing.ReasonUnlisted, routing.ReasonRecordTooOld:
		return explain.CauseRule
	default:
		return ""
	}
}

// whyNoTarget is the cause of calls for which no cluster was tried: what keeps them from the first that has one.
func (e *examination) whyNoTarget() (explain.Cause, federation.ClusterName) {
	_, served := e.decision.Winner()
	for i := 0; !served && i < len(e.decision.Candidates); i++ {
		if c := &e.decision.Candidates[i]; whyAway(c) != "" {
			return whyAway(c), c.Cluster
		}
	}
	return explain.CauseUndecided, ""
}

// findMove has a finding where calls take longer because routing keeps them from a cluster that has served them faster.
func (e *examination) findMove() {
	winner, served := e.decision.Winner()
	there := e.requests[winner.Cluster].Split
	if !served || there.Gateways.Total() == 0 {
		return
	}
	now := medianTime(&there)
	for i := range e.decision.Candidates {
		c := &e.decision.Candidates[i]
		b, cause := e.port.targets[c.Cluster], whyAway(c)
		if b == nil || c.Cluster == winner.Cluster || !c.Impaired() || cause == "" || e.in.Now-b.last > newUsual || b.gateways.total() < minBaseline {
			continue
		}
		if usual := b.total(); now >= usual+max(usual/4, slowMargin) {
			e.add(finding{cause: cause, cluster: c.Cluster, impact: slower, added: now - usual, moved: true, text: movedText(c, winner.Cluster, now, usual)})
		}
	}
}
