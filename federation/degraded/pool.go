package degraded

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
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
		calls := c.log.since(now - noAnswer - 2*PoolEvery)
		for j := range calls {
			call := &calls[j]
			if call.pooled || call.reported || call.idle {
				continue
			}
			waited, o := call.at(now)
			if o == pending && t.group.policy.FailuresOnly {
				all = AddCount(all, Count{Write: c.write, Calls: 1})
			}
			if call.reported = o != pending; call.reported && poolable(o) && call.outcome != Refused {
				all = AddCount(all, Count{Write: c.write, Outcome: o, Took: t.group.rounded(waited), Calls: 1})
			}
		}
	}
	return all
}

// rounded is the middle of a duration's bucket. Under FailuresOnly, rounding never makes a call late that was in time.
func (g *Group) rounded(waited time.Duration) time.Duration {
	bucket := bucketOf(waited)
	middle := (bound(bucket-1) + bound(bucket)) / 2
	for _, limit := range [...]time.Duration{noAnswer, g.lateAfter(noAnswer)} {
		if g.policy.FailuresOnly && waited < limit {
			middle = min(middle, limit-time.Microsecond)
		}
	}
	return middle
}

func poolable(o Outcome) bool {
	return o < outcomes && (answers | failures | unanswered | 1<<Canceled).has(o)
}

// Pool takes what the other gateways have counted in the last PoolEvery. Their calls only fill up the sample, so a
// gateway with enough calls of its own judges alone. Outcomes of a later release are ignored.
func (t *Target) Pool(now time.Duration, counts []Count) {
	for i := range t.classes {
		t.classes[i].pool(now, counts)
	}
}

// pool fills up the class's sample with the other gateways' calls, and reviews the classes that this may affect.
func (c *class) pool(now time.Duration, counts []Count) {
	ended, open, answered := c.sumCounts(counts)
	if answered {
		c.answeredElsewhere = now
	}
	spare := c.spareSamples(now)
	c.open, c.openAt = float64(open)*min(1, float64(max(spare, 1))/float64(max(ended, 1))), now
	if ended == 0 || spare <= 1 {
		return
	}
	c.calls += ended
	c.target.firstCall = cmp.Or(c.target.firstCall, now)
	c.pooled, c.pooledAt = float64(ended), now
	c.group.ended++
	c.group.pooled = true
	c.sampleCounts(now, counts, min(1, float32(spare)/float32(ended)))
	c.group.active = now
	for _, t := range c.group.targets {
		if o := t.class(c.write); o == c || o.state != Trusted {
			o.review(now)
		}
	}
}

// pools is true if the calls of n belong in this class's sample.
func (c *class) pools(n Count) bool { return n.Write == c.write && poolable(n.Outcome) }

// sumCounts adds up the other gateways' calls of this class. answered is true if any of them got an answer.
func (c *class) sumCounts(counts []Count) (ended, open int, answered bool) {
	for _, n := range counts {
		switch {
		case c.pools(n):
			ended += int(n.Calls)
			answered = answered || answers.has(n.Outcome) && n.Calls > 0
		case n.Write == c.write && n.Outcome == pending:
			open += int(n.Calls)
		}
	}
	return ended, open, answered
}

// spareSamples is the sample's capacity for the last PoolEvery, less this gateway's own calls. It can be negative.
func (c *class) spareSamples(now time.Duration) int {
	spare := int(PoolEvery / sampleEvery)
	for _, t := range c.group.targets {
		for _, call := range t.class(c.write).log.since(now - PoolEvery) {
			if !call.pooled {
				spare--
			}
		}
	}
	return spare
}

// sampleCounts adds a share of the counted calls to the log. Fractions of a call carry over to the next counts.
func (c *class) sampleCounts(now time.Duration, counts []Count, share float32) {
	for _, n := range counts {
		if !c.pools(n) {
			continue
		}
		owed := &c.owed[n.Outcome]
		for *owed += float32(n.Calls) * share; *owed >= 1; *owed-- {
			c.addPooled(now, n)
		}
	}
}

// addPooled enters one call of another gateway, whose beginning is known only roughly.
func (c *class) addPooled(now time.Duration, n Count) {
	// The order of the calls is lost. Steps of the golden ratio spread them evenly, so that no run appears.
	c.phase = (c.phase + PoolEvery*618_034/1_000_000) % PoolEvery
	began := now - n.Took - c.phase
	if c.group.cautious() && n.Outcome == Abandoned && now-c.answeredElsewhere > n.Took/2 { // or a hang would seem partial at first
		began = max(began, c.answeredElsewhere+1)
	}
	c.log.add(call{began: began, took: n.Took, outcome: n.Outcome, pooled: true})
	if c.group.cautious() && c.state == Trusted && c.since < began && began < c.learned { // or the baseline would lack the long calls
		c.reference().add(n.Took, n.Outcome)
	}
}

// dropUnordered takes the other gateways' last answers out of the sample once all answers have stopped. The log may have put them
// after own calls that already hung, and the hang would seem partial.
func (c *class) dropUnordered(now time.Duration) {
	if c.answeredElsewhere == 0 || now-c.answeredElsewhere < 2*PoolEvery {
		return
	}
	calls, hung := c.log.since(c.answeredElsewhere-PoolEvery), -1
	for i := range calls {
		switch _, o := calls[i].at(now); {
		case calls[i].pooled:
		case o == Abandoned && hung < 0:
			hung = i
		case hung >= 0 && answers.has(o):
			return
		}
	}
	for i := hung; i >= 0 && i < len(calls); i++ {
		if calls[i].pooled && answers.has(calls[i].outcome) {
			calls[i].outcome = Void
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
func (c *class) pooledRate(now time.Duration) (rate float64) {
	if !c.group.pooled {
		return 0
	}
	for _, t := range c.group.targets {
		if o := t.class(c.write); now-o.pooledAt < noAnswer {
			rate = max(rate, o.pooled)
		}
	}
	return rate
}
