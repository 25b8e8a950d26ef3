package diagnosis

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// survey is the part of the evidence that all ports share.
type survey struct {
	tracker *Tracker
	in      *Input
	// short is the gateway of this cluster that lacks CPU most; nil if all keep up.
	short    *explain.CPUShortage
	degraded map[target]latestFailure
	// ownOutliers are those of this cluster, by address.
	ownOutliers map[federation.ServicePort]map[string]table.Outlier
	pools       map[federation.ServicePort]table.Pool
}

type target struct {
	port    federation.ServicePort
	cluster federation.ClusterName
}

// latestFailure is how current the gateways' evidence against a degraded target is.
type latestFailure struct {
	// ago is 0 if no gateway knows. open counts the requests and connections that are under way there.
	ago  time.Duration
	open uint32
}

func newSurvey(t *Tracker, in *Input) *survey {
	s := &survey{tracker: t, in: in, degraded: map[target]latestFailure{}, ownOutliers: mergeOutliers(in.Gateways), pools: mergePools(in.Gateways)}
	for _, g := range in.Gateways {
		var one explain.Gateway
		if one.SetCPU(g.CPU); one.ShortOfCPU != nil && (s.short == nil || one.ShortOfCPU.Waiting > s.short.Waiting) {
			s.short = one.ShortOfCPU
		}
		for i := range g.Degraded {
			d := &g.Degraded[i]
			if !slices.Contains([]federation.Symptom{federation.SymptomFailed, federation.SymptomAbandoned}, d.Symptom) {
				continue
			}
			f := s.degraded[target{d.Port, d.Cluster}]
			if d.FailedAgo > 0 && (f.ago == 0 || d.FailedAgo < f.ago) {
				f.ago = d.FailedAgo
			}
			if d.Symptom == federation.SymptomAbandoned {
				f.open += d.Open
			}
			s.degraded[target{d.Port, d.Cluster}] = f
		}
	}
	return s
}

// examination is the evidence on one port, and what is found in it.
type examination struct {
	*survey
	port     *port
	decision *routing.Decision
	requests map[federation.ClusterName]table.RequestStats
	// all is the sum of requests, and calls the number of its callers, whether they have waited for an answer or not.
	all      table.RequestStats
	calls    uint32
	findings []finding
}

func (e *examination) candidate(cluster federation.ClusterName) *routing.Candidate {
	return candidateOf(e.decision, cluster)
}

// candidateOf is zero for a cluster that does not export the port.
func candidateOf(d *routing.Decision, cluster federation.ClusterName) *routing.Candidate {
	for i := range d.Candidates {
		if d.Candidates[i].Cluster == cluster {
			return &d.Candidates[i]
		}
	}
	return &routing.Candidate{}
}

// baseline is empty for a target that has none.
func (e *examination) baseline(cluster federation.ClusterName) *baseline {
	if b := e.port.targets[cluster]; b != nil {
		return b
	}
	return &baseline{first: e.in.Now}
}

// link is zero for this cluster, and for one that has never been reached.
func (e *examination) link(cluster federation.ClusterName) *link {
	if l := e.tracker.links[cluster]; l != nil {
		return l
	}
	return &link{}
}

func (e *examination) split(cluster federation.ClusterName) explain.Split {
	s, b := e.requests[cluster].Split, e.baseline(cluster)
	out := explain.Split{Cluster: string(cluster), Gateways: partOf(&s.Gateways, &b.gateways), Link: partOf(&s.Link, &b.link)}
	if podKnown(&s) {
		out.Pod = partOf(&s.Pod, &b.pod)
	}
	return out
}

// partOf is nil without tries.
func partOf(now *table.Times, usual *times) *explain.Part {
	if now.Total() == 0 {
		return nil
	}
	p := &explain.Part{NowMS: explain.Millis(new(timesOf(now)).median(0))}
	if usual.total() >= minBaseline {
		p.UsualMS = explain.Millis(usual.median(0))
	}
	return p
}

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
	f.facts = []Fact{e.degradedFact(&f, c, latest)}
	e.add(f)
}

func (e *examination) degradedFact(f *finding, c *routing.Candidate, latest latestFailure) Fact {
	if f.impact == unsure {
		return slowConnections{c.Cluster, c.Degraded}
	}
	fact := degradedCluster{culprit: e.culprit(f), evidence: c.Degraded}
	if latest.ago > table.UseWindow && latest.open == 0 {
		fact.lastFailed = latest.ago
	}
	return fact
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
			e.add(finding{cause: cause, cluster: c.Cluster, impact: slower, added: now - usual, facts: []Fact{detour{c.Cluster, winner.Cluster, c.Reason, now, usual}}})
		}
	}
}
