package degraded

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
)

// PoolEvery is how often a cluster's gateways exchange their counts.
const PoolEvery = time.Second

// Key names a cluster as a target of one service port.
type Key struct {
	Port    federation.ServicePort
	Cluster federation.ClusterName
}

// Counts is what gateways exchange.
type Counts map[Key][]Count

// Count is some calls of one target that have ended alike, or with the zero Outcome those that are still open.
type Count struct {
	Write   bool
	Outcome Outcome
	// Took is the middle of a bucket of durations.
	Took  time.Duration
	Calls uint32
}

// AddCount adds a count to a list, which has one entry for calls that are alike.
func AddCount(all []Count, n Count) []Count {
	i := slices.IndexFunc(all, func(o Count) bool { return o.Write == n.Write && o.Outcome == n.Outcome && o.Took == n.Took })
	if i < 0 {
		return append(all, n)
	}
	all[i].Calls += n.Calls
	return all
}

// Counts returns the sampled calls that have ended since it was last called, for the cluster's other gateways. It leaves
// out refused and declined calls, which may be due to this gateway's own links.
func (t *Target) Counts(now time.Duration) (all []Count) {
	for i := range t.classes {
		c := &t.classes[i]
		calls := c.log.Since(now - noAnswer - 2*PoolEvery)
		for j := range calls {
			call := &calls[j]
			if call.Pooled || call.Reported || call.Idle {
				continue
			}
			waited, o := call.At(now)
			if o == pending && t.group.rules.failuresOnly {
				all = AddCount(all, Count{Write: c.write, Calls: 1})
			}
			if call.Reported = o != pending; call.Reported && poolable(o) && call.Outcome != Refused {
				all = AddCount(all, Count{Write: c.write, Outcome: o, Took: t.group.rounded(waited), Calls: 1})
			}
		}
	}
	return all
}

// rounded is the middle of a duration's bucket. Under FailuresOnly, rounding never makes a call late that was in time.
func (g *Group) rounded(waited time.Duration) time.Duration {
	bucket := sample.BucketOf(waited)
	middle := (sample.Bound(bucket-1) + sample.Bound(bucket)) / 2
	for _, limit := range [...]time.Duration{noAnswer, g.rules.lateAfter(noAnswer)} {
		if g.rules.failuresOnly && waited < limit {
			middle = min(middle, limit-time.Microsecond)
		}
	}
	return middle
}

func poolable(o Outcome) bool {
	return o < outcomes && (answers | unserved | 1<<Canceled).Has(o)
}

// Pool takes what the other gateways have counted in the last PoolEvery. Their calls only fill up the sample, so a
// gateway with enough calls of its own judges alone. Outcomes of a later release are ignored.
func (t *Target) Pool(now time.Duration, counts []Count) {
	t.group.written = t.group.written || slices.ContainsFunc(counts, func(n Count) bool { return n.Write })
	for i := range t.classes {
		c, learnsFrom := &t.classes[i], time.Duration(math.MaxInt64)
		if c.state == Trusted && t.group.rules.cautious {
			learnsFrom = c.since
		}
		if !c.pool(now, counts, learnsFrom) {
			continue
		}
		for _, other := range t.group.targets {
			if o := other.class(c.write); o == c || o.state != Trusted {
				o.review(now)
			}
		}
	}
}

// pool fills up the class's sample with the other gateways' calls, and says whether there were any. Those that began after
// learnsFrom, and are too old to be learned from the log, go straight to the baseline.
func (s *series) pool(now time.Duration, counts []Count, learnsFrom time.Duration) bool {
	ended, open, answered := s.sumCounts(counts)
	if answered {
		s.answeredElsewhere = now
		s.group.shortRun = s.group.shortRun || !s.group.missed // this gateway may have none of the pool's connections
	}
	spare := s.spareSamples(now)
	s.open, s.openAt = float64(open)*min(1, float64(max(spare, 1))/float64(max(ended, 1))), now
	if ended == 0 || spare <= 1 {
		return false
	}
	s.calls += ended
	s.target.firstCall = cmp.Or(s.target.firstCall, now)
	s.pooled, s.pooledAt = float64(ended), now
	s.group.ended++
	s.group.pooled = true
	s.sampleCounts(now, counts, min(1, float32(spare)/float32(ended)), learnsFrom)
	s.group.active = now
	return true
}

// pools is true if the calls of n belong in this class's sample.
func (s *series) pools(n Count) bool { return n.Write == s.write && poolable(n.Outcome) }

// sumCounts adds up the other gateways' calls of this class. answered is true if any of them got an answer.
func (s *series) sumCounts(counts []Count) (ended, open int, answered bool) {
	for _, n := range counts {
		switch {
		case s.pools(n):
			ended += int(n.Calls)
			answered = answered || answers.Has(n.Outcome) && n.Calls > 0
		case n.Write == s.write && n.Outcome == pending:
			open += int(n.Calls)
		}
	}
	return ended, open, answered
}

// spareSamples is the sample's capacity for the last PoolEvery, less this gateway's own calls. It can be negative.
func (s *series) spareSamples(now time.Duration) int {
	spare := int(PoolEvery / sample.Every)
	for _, t := range s.group.targets {
		for _, call := range t.class(s.write).log.Since(now - PoolEvery) {
			if !call.Pooled {
				spare--
			}
		}
	}
	return spare
}

// sampleCounts adds a share of the counted calls to the log. Fractions of a call carry over to the next counts.
func (s *series) sampleCounts(now time.Duration, counts []Count, share float32, learnsFrom time.Duration) {
	for _, n := range counts {
		if !s.pools(n) {
			continue
		}
		owed := &s.owed[n.Outcome]
		for *owed += float32(n.Calls) * share; *owed >= 1; *owed-- {
			s.addPooled(now, n, learnsFrom)
		}
	}
}

// addPooled enters one call of another gateway, whose beginning is known only roughly.
func (s *series) addPooled(now time.Duration, n Count, learnsFrom time.Duration) {
	// The order of the calls is lost. Steps of the golden ratio spread them evenly, so that no run appears.
	s.phase = (s.phase + PoolEvery*618_034/1_000_000) % PoolEvery
	began := now - n.Took - s.phase
	if s.group.rules.cautious && n.Outcome == Abandoned && now-s.answeredElsewhere > n.Took/2 { // or a hang would seem partial at first
		began = max(began, s.answeredElsewhere+1)
	}
	s.log.Add(sample.Call{Began: began, Took: n.Took, Outcome: n.Outcome, Pooled: true})
	if learnsFrom < began && began < s.learned { // or the baseline would lack the long calls
		s.reference().Add(n.Took, n.Outcome)
	}
}

// dropUnordered takes the other gateways' last answers out of the sample once all answers have stopped. The log may have put them
// after own calls that already hung, and the hang would seem partial.
func (s *series) dropUnordered(now time.Duration) {
	if s.answeredElsewhere == 0 || now-s.answeredElsewhere < 2*PoolEvery {
		return
	}
	calls, hung := s.log.Since(s.answeredElsewhere-PoolEvery), -1
	for i := range calls {
		switch _, o := calls[i].At(now); {
		case calls[i].Pooled:
		case o == Abandoned && hung < 0:
			hung = i
		case hung >= 0 && answers.Has(o):
			return
		}
	}
	for i := hung; i >= 0 && i < len(calls); i++ {
		if calls[i].Pooled && answers.Has(calls[i].Outcome) {
			calls[i].Outcome = Void
		}
	}
}

// pooling is what a class keeps of the other gateways' counts.
type pooling struct {
	// pooled is how many calls the latest counts had, which came at pooledAt.
	pooled   float64
	pooledAt time.Duration
	// open is how many of their calls were open at openAt, in proportion to the sample.
	open   float64
	openAt time.Duration
	// answeredElsewhere is when one of them last got an answer.
	answeredElsewhere time.Duration
	// owed is the fractions of a call that the sample has yet to get, and phase where in a period the last one was put.
	owed  [outcomes]float32
	phase time.Duration
}

// openElsewhere is how many calls wait at the other gateways.
func (p *pooling) openElsewhere(now time.Duration) float64 {
	if now-p.openAt > 2*PoolEvery {
		return 0
	}
	return p.open
}

// pooledRate is how many calls of a class the other gateways make in a PoolEvery; 0 while this one judges alone.
func (s *series) pooledRate(now time.Duration) (rate float64) {
	if !s.group.pooled {
		return 0
	}
	for _, t := range s.group.targets {
		if o := t.class(s.write); now-o.pooledAt < noAnswer {
			rate = max(rate, o.pooled)
		}
	}
	return rate
}
