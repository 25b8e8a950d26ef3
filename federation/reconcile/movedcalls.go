package reconcile

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

const (
	// rememberedCalls is how many reads, and how many writes, are kept from earlier reporting windows, so that services with little traffic
	// can be compared too.
	rememberedCalls = 100
	// compareFor is how long responses after a move are compared with the baseline. They then become the baseline, unless they are worse.
	compareFor = 30 * time.Minute
	// oldEvidence is the age from which failed tries no longer say that a cluster fails now. While there are calls, gateways try it sooner.
	oldEvidence = trialPause + table.UseWindow
)

// movedCalls compares what this cluster's callers get during a drain or a rollout with what they got before it.
type movedCalls struct {
	ports map[federation.ServicePort]*portCalls
	// folded is when the gateways' window was last added to the tallies.
	folded time.Duration
}

// tally counts the responses in the gateways' current reporting window and in earlier windows.
type tally struct{ window, earlier destination.Answers }

func (t *tally) note(window destination.Answers, fold bool) {
	if t.window = window; fold {
		t.earlier = t.earlier.AtMost(rememberedCalls).Plus(window)
	}
}

func (t *tally) larger() destination.Answers {
	if t.window.All.Total() > t.earlier.All.Total() {
		return t.window
	}
	return t.earlier
}

// gainer counts the responses of a cluster whose share has grown.
type gainer struct {
	tally
	// good counts those since the last window that had more bad ones than the baseline.
	good tally
	// pods are the ones that have answered, once the cluster has published them.
	pods federation.PodSample
	// after are the failures that were known before the first call was counted.
	after federation.FindingIDs
}

// judge takes in a window of answers, and returns how the cluster does worse than usual. Earlier failures stop counting when good
// calls have followed them, or when all its pods have been replaced.
func (g *gainer) judge(window destination.Answers, pods federation.PodSample, c comparing) destination.Rise {
	if destination.Replaced(g.pods, pods) {
		*g = gainer{}
	}
	g.pods = cmp.Or(g.pods, pods)
	g.note(window, c.fold)
	excused := c.former.Excuse(window, c.allowed)
	if excused.Within(c.usual, c.allowed) {
		g.good.note(window, c.fold)
	} else {
		g.good = tally{}
	}
	if rise := excused.Above(c.usual, c.allowed, destination.Surely); rise.Text != "" {
		return rise
	}
	rise := c.former.Excuse(g.earlier, c.allowed).Above(c.usual, c.allowed, destination.Surely)
	if rise.Text != "" && g.good.larger().Clears(g.earlier, rise) {
		g.tally, rise = g.good, destination.Rise{}
	}
	return rise
}

// comparing is what a port's gainers are compared with in one round.
type comparing struct {
	usual  destination.Answers
	former *destination.Former
	// allowed is the rise that is tolerated. fold says that the window is to be added to the earlier ones.
	allowed float64
	fold    bool
}

type portCalls struct {
	// settled is the last time at which no traffic was moving between clusters. baseline and candidates were recorded
	// then.
	baseline   tally
	candidates []routing.Candidate
	settled    time.Duration
	// gained counts the responses of each cluster whose traffic share has grown since the baseline was recorded.
	gained map[federation.ClusterName]*gainer
	former destination.Former
	// worse holds the clusters in gained whose responses are worse than the baseline.
	worse map[federation.ClusterName]destination.Rise
}

// firstCalled starts a port's record. If a drain is already in force, every cluster with a share counts as having gained it.
func firstCalled(candidates []routing.Candidate, now time.Duration) *portCalls {
	if slices.ContainsFunc(candidates, isDrained) {
		return &portCalls{settled: now}
	}
	return &portCalls{candidates: candidates, settled: now}
}

func isDrained(c routing.Candidate) bool { return c.Drain != federation.PolicyID{} }

func answersOf(s table.RequestStats) destination.Answers {
	return destination.Answers{All: s.Answers, Writes: s.Writes}
}

func (m *movedCalls) update(r *round, router *routing.Router, requests table.Requests) {
	fold, decisions := r.now-m.folded >= table.UseWindow, router.Decisions()
	if fold {
		m.folded = r.now
	}
	if m.ports == nil {
		m.ports = map[federation.ServicePort]*portCalls{}
	}
	for port := range requests {
		if m.ports[port] == nil {
			m.ports[port] = firstCalled(decisions[port].Candidates, r.now)
		}
	}
	for port, p := range m.ports {
		d, imported := decisions[port]
		rolling := r.gated().by[port.Service]
		switch {
		case !imported:
			delete(m.ports, port)
		case !p.moving(&d, rolling != nil, r.now):
			p.settle(&d, requests[port], fold, r.now)
		case rolling != nil:
			plan := cmp.Or(rolling.Rollout, &federation.RolloutPlan{})
			p.compare(r, &d, requests[port], comparing{fold: fold, allowed: destination.Allowed(plan.MaxErrors)})
		default:
			p.compare(r, &d, requests[port], comparing{fold: fold, allowed: destination.MinRise})
		}
	}
}

func (p *portCalls) moving(d *routing.Decision, rolling bool, now time.Duration) bool {
	planned := rolling || slices.ContainsFunc(d.Candidates, isDrained)
	recent := now-p.settled < compareFor || len(p.worse) > 0
	return planned && recent && slices.ContainsFunc(d.Candidates, p.gains)
}

func (p *portCalls) gains(c routing.Candidate) bool {
	return c.Share > 0 && !slices.ContainsFunc(p.candidates, func(was routing.Candidate) bool { return was.Cluster == c.Cluster && was.Share >= c.Share })
}

// settle updates the baseline and resets the comparison with it. It skips clusters whose target share is zero, so
// that calls from a reverted move do not distort the baseline.
func (p *portCalls) settle(d *routing.Decision, requests map[federation.ClusterName]table.RequestStats, fold bool, now time.Duration) {
	var window destination.Answers
	for i := range d.Candidates {
		if c := &d.Candidates[i]; c.Want > 0 {
			window = window.Plus(answersOf(requests[c.Cluster]))
		}
	}
	p.baseline.note(window, fold)
	p.candidates, p.settled, p.gained, p.worse, p.former = d.Candidates, now, nil, nil, destination.Former{}
}

func (p *portCalls) compare(r *round, d *routing.Decision, requests map[federation.ClusterName]table.RequestStats, with comparing) {
	with.usual, with.former = p.baseline.larger(), &p.former
	var others destination.Answers
	for _, c := range d.Candidates {
		if !p.gains(c) && p.gained[c.Cluster] == nil {
			others = others.Plus(answersOf(requests[c.Cluster]))
		}
	}
	p.former.Note(others, with.usual, with.allowed)
	was := p.gained
	p.gained, p.worse = map[federation.ClusterName]*gainer{}, map[federation.ClusterName]destination.Rise{}
	for _, c := range d.Candidates {
		if !p.gains(c) {
			continue
		}
		got := cmp.Or(was[c.Cluster], &gainer{})
		if p.gained[c.Cluster] = got; got.larger().All.Total() == 0 {
			got.after = r.evidence().Failures(d.Port, c.Cluster)
		}
		if rise := got.judge(answersOf(requests[c.Cluster]), destination.PodsOf(r.stored.Presence[c.Cluster].Moves, d.Port), with); rise.Text != "" {
			p.worse[c.Cluster] = rise
		}
	}
}

// compares says whether a port's calls are moving, and their responses are compared with the baseline.
func (m *movedCalls) compares(port federation.ServicePort) bool {
	return m.ports[port] != nil && len(m.ports[port].gained) > 0
}

// countWorse lets rollout gates see regressions. It raises a service's error rate in calls to at least the increase in bad responses at any
// cluster that gained traffic.
func (m *movedCalls) countWorse(calls []federation.ServiceCalls, r *round) {
	for port, p := range m.ports {
		for _, rise := range p.worse {
			i := indexOfService(calls, port.Service)
			if i >= 0 && r.gated().by[port.Service] != nil {
				calls[i].Errors = calls[i].Errors.Worse(federation.Measure{Known: true, PerMille: uint16(1000 * rise.Share)})
			}
		}
	}
}

// findings are the results of the comparisons, and the failures that gateways report of a cluster that has a share.
func (m *movedCalls) findings(decisions map[federation.ServicePort]routing.Decision, faults faultFinder, gateways []GatewayView) (out []federation.Finding) {
	for port, p := range m.ports {
		for _, c := range decisions[port].Candidates {
			f := federation.Finding{Service: port, Cluster: c.Cluster, Evidence: federation.EvidenceCalls}
			switch got, rise := p.gained[c.Cluster], p.worse[c.Cluster]; {
			case rise.Text != "":
				f.Failure, f.Writes = rise.Text+" before the move", rise.Writes
			case c.Want > 0 && faults.failsOwnCalls(port.Service, &c) && failedAgo(gateways, port, c.Cluster, nil) <= oldEvidence:
				f.Failure = c.Degraded.Finding() + " before retries"
			case got == nil || min(got.larger().Read(), p.baseline.larger().Read()) < enoughCalls:
				continue
			default:
				f.After = got.after
			}
			out = append(out, f)
		}
	}
	return out
}

// failsCalls says whether evidence is of the service's calls, and not of a link, a health check or a mere change.
func failsCalls(d federation.Degradation) bool {
	return !d.Advisory() && !slices.Contains([]federation.Symptom{"", federation.SymptomLoss, federation.SymptomQueueing, federation.SymptomCheck}, d.Symptom)
}

// asFirstTold sorts found, failures first, and truncates it to MaxMoveNotes. A finding that was already published (told) keeps its original
// figures and time, because every change to the Presence causes a write to the policy store.
func asFirstTold(found, told []federation.Finding, wall time.Time) []federation.Finding {
	order := func(a, b federation.Finding) int {
		return cmp.Or(min(len(b.Failure), 1)-min(len(a.Failure), 1), a.Service.Compare(b.Service), cmp.Compare(a.Cluster, b.Cluster))
	}
	slices.SortFunc(found, order)
	found = found[:min(len(found), federation.MaxMoveNotes)]
	for i := range found {
		found[i].At = wall.UTC()
		if at, known := slices.BinarySearchFunc(told, found[i], order); known {
			found[i] = told[at]
		}
	}
	return found
}
