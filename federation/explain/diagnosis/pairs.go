package diagnosis

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const (
	// maxPairs bounds the pairs that are remembered, and pairMemory is for how long one is without a call.
	maxPairs   = 2 * table.MaxReportedPairs
	pairMemory = 30 * time.Minute
	// keepTolerated lets what a caller tolerates follow a change within about 20 s.
	keepTolerated = 0.9
	// pairProof is the G statistic from which a pair has more failures than its caller tolerates. It is below proof,
	// because the caller's own trouble has been shown before.
	pairProof = 15
)

// pair is the present and the past of a caller's calls to a port.
type pair struct {
	table.PairCalls
	name federation.CallPair
	seen time.Duration
	// The rest is what the caller has tolerated: the part of the calls' failures and time that its own answers did not show.
	// bad is an average, and lastBad the share of the latest window.
	bad          stat.Ratio
	lastBad      float64
	mean         time.Duration
	count, open  float64
	usualCluster federation.ClusterName
}

// busiest is the cluster at which the calls have spent most time; empty if none was tried.
func (p *pair) busiest() (busiest federation.ClusterName) {
	for _, name := range slices.Sorted(maps.Keys(p.Clusters)) {
		if busiest == "" || p.Clusters[name].Time > p.Clusters[busiest].Time {
			busiest = name
		}
	}
	return busiest
}

// observePairs takes in a window, and returns the pairs of each exported service, sorted.
func (t *Tracker) observePairs(in *Input) map[federation.ServiceName][]*pair {
	for _, service := range in.OnHostNetwork {
		t.onHost[service] = in.Now
	}
	// Reports hold the calls of a pod that has gone for another window.
	maps.DeleteFunc(t.onHost, func(_ federation.ServiceName, last time.Duration) bool { return in.Now-last > 2*table.UseWindow })
	for name, p := range t.pairs {
		p.PairCalls = table.PairCalls{}
		if _, shared := t.onHost[name.Caller]; shared {
			delete(t.pairs, name)
		}
	}
	for _, g := range in.Gateways {
		for at, stats := range g.Pairs {
			if _, shared := t.onHost[at.Caller]; shared {
				at.Caller, stats.Open = federation.ServiceName{}, 0
			}
			p := t.pairs[at.CallPair]
			if p == nil && len(t.pairs) >= maxPairs {
				continue
			}
			if p == nil {
				p = &pair{name: at.CallPair}
				t.pairs[at.CallPair] = p
			}
			if p.seen, p.PairStats = in.Now, p.Plus(stats); stats.Count == 0 || at.Cluster == "" {
				continue
			}
			if p.Clusters == nil {
				p.Clusters = map[federation.ClusterName]table.PairStats{}
			}
			p.Clusters[at.Cluster] = p.Clusters[at.Cluster].Plus(stats)
		}
	}
	byCaller := map[federation.ServiceName][]*pair{}
	for name, p := range t.pairs {
		if in.Now-p.seen > pairMemory {
			delete(t.pairs, name)
		} else if name.Known() && name.Caller != name.Port.Service {
			byCaller[name.Caller] = append(byCaller[name.Caller], p)
		}
	}
	for _, pairs := range byCaller {
		slices.SortFunc(pairs, func(a, b *pair) int { return a.name.Compare(b.name) })
	}
	return byCaller
}

// symptoms are what a service's pods in this cluster show to their callers here, in one window.
type symptoms struct {
	// failed and unanswered are among tries.
	tries, failed, unanswered float64
	// added is how much longer than usual all of them together have taken.
	added time.Duration
	// local is the part of the pods' requests that these tries are. The others come from other clusters.
	local float64
}

func (s symptoms) plus(o symptoms) symptoms {
	return symptoms{s.tries + o.tries, s.failed + o.failed, s.unanswered + o.unanswered, s.added + o.added, s.local}
}

// badCalls are those that have failed, or that the caller has given up. A caller that runs out of time for its own
// reasons gives up fast calls too, so those count only where calls have become slower.
func (p *pair) badCalls() float64 {
	if p.Mean() < p.mean+p.mean/4 {
		return float64(p.Failed)
	}
	return float64(p.Failed + p.Left)
}

// learn takes in a window in which the caller has had no finding.
func (p *pair) learn(caller symptoms) {
	p.open += (1 - keepTolerated) * (float64(p.Open) - p.open)
	if p.Count == 0 {
		return
	}
	calls := float64(p.Count)
	p.lastBad = max(0, float64(p.Failed+p.Left)-(caller.failed+caller.unanswered)/caller.local) / calls
	unfelt := p.Mean() - time.Duration(float64(caller.added)/caller.local/calls)
	if unfelt = max(unfelt, min(p.mean, p.Mean())); p.bad.All == 0 {
		p.bad, p.mean, p.count, p.open = stat.Ratio{Bad: p.lastBad * calls, All: calls}, p.Mean(), calls, float64(p.Open)
	} else {
		weight := calls * float64(windowWeight)
		p.bad = stat.Ratio{Bad: p.bad.Bad*keepTolerated + p.lastBad*weight, All: p.bad.All*keepTolerated + weight}
		p.mean += time.Duration(weight / p.bad.All * float64(unfelt-p.mean))
		p.count += (1 - keepTolerated) * (calls - p.count)
	}
	if p.usualCluster == "" || !p.slower() {
		p.usualCluster = p.busiest()
	}
}

// slower says whether a call takes half again as long as the caller has tolerated.
func (p *pair) slower() bool { return p.bad.All > 0 && p.Mean() >= p.mean+p.mean/2 }

// waiting is how many more calls than usual are under way. Calls that never end take the place of those that did, so
// it is 0 where about as many are answered as before.
func (p *pair) waiting() float64 {
	more, missing := float64(p.Open)-p.open, p.count-float64(p.Count-p.Failed-p.Left)
	if more < 3 || missing < min(more, p.count)/2 || p.count < 3 {
		return 0
	}
	return more
}

// destination is the cluster that the calls go to; empty if none is tried.
func (p *pair) destination() federation.ClusterName {
	if p.Count == 0 {
		return p.usualCluster
	}
	return p.busiest()
}

// evidence is the way in which a pair's calls account for their caller's symptoms.
type evidence uint8

const (
	byFailures evidence = iota + 1
	byWaiting
	byTime
)

// blame is a dependency that accounts for at least half of a caller's symptoms.
type blame struct {
	*pair
	evidence evidence
	// share is the part of the symptoms that it accounts for. It may be above 1.
	share float64
}

// accountsFor compares a pair with the symptoms behind a finding on its caller's pods.
func (p *pair) accountsFor(f *finding, caller symptoms) (best blame) {
	consider := func(by evidence, share float64) {
		if share >= 0.5 && best.evidence == 0 {
			best = blame{p, by, share}
		}
	}
	if bad := max(caller.failed, caller.unanswered); f.impact != slower && bad > 0 {
		consider(byFailures, p.excessFailures(bad/caller.local)*caller.local/bad)
		consider(byWaiting, p.waiting()*caller.local/bad)
	}
	timedOut := 2*caller.unanswered >= caller.failed
	if caller.added > 0 && p.slower() && (f.impact == slower || timedOut) {
		consider(byTime, float64(p.Mean()-p.mean)*float64(p.Count)*caller.local/float64(caller.added))
	}
	return best
}

// excessFailures is how many more calls are bad than the caller has tolerated. felt is the number of its own bad tries.
func (p *pair) excessFailures(felt float64) float64 {
	now := stat.Ratio{Bad: p.badCalls(), All: float64(p.Count)}
	if p.bad.All == 0 { // the caller has never been well, so only most calls or a close match show anything
		if now.Share() >= 0.5 || now.Bad >= 0.9*felt && now.Bad <= 1.1*felt && now.Share() >= 0.02 {
			return now.Bad
		}
		return 0
	}
	tolerated := max(p.bad.Share(), p.lastBad) * now.All
	if tolerated >= 1 && now.Exceeds(p.bad) < pairProof {
		return 0
	}
	return max(0, now.Bad-tolerated)
}

// blames returns the dependencies that account for a finding, the one that explains most first.
func blames(pairs []*pair, f *finding, caller symptoms) (out []blame) {
	for _, p := range pairs {
		if b := p.accountsFor(f, caller); b.evidence != 0 {
			out = append(out, b)
		}
	}
	slices.SortStableFunc(out, func(a, b blame) int { return cmp.Compare(b.share, a.share) })
	return out
}
