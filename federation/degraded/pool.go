package degraded

import (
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

// Count is some calls of one target that have ended alike.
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
			if call.pooled || call.reported {
				continue
			}
			waited, o := call.at(now)
			if call.reported = o != pending; call.reported && poolable(o) && call.outcome != Refused {
				bucket := bucketOf(waited)
				all = AddCount(all, Count{Write: c.write, Outcome: o, Took: (bound(bucket-1) + bound(bucket)) / 2, Calls: 1})
			}
		}
	}
	return all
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

func (c *class) pool(now time.Duration, counts []Count) {
	ours := func(n Count) bool { return n.Write == c.write && poolable(n.Outcome) }
	all, spare := 0, int(PoolEvery/sampleEvery)
	for _, n := range counts {
		if ours(n) {
			all += int(n.Calls)
		}
	}
	for _, o := range c.group.targets {
		for _, call := range o.class(c.write).log.since(now - PoolEvery) {
			if !call.pooled {
				spare--
			}
		}
	}
	if all == 0 || spare <= 1 {
		return
	}
	c.calls += all
	c.pooled, c.pooledAt = float64(all), now
	c.group.ended++
	for _, n := range counts {
		if !ours(n) {
			continue
		}
		owed := &c.owed[n.Outcome]
		for *owed += float32(n.Calls) * min(1, float32(spare)/float32(all)); *owed >= 1; *owed-- {
			// The order of the calls is lost. Steps of the golden ratio spread them evenly, so that no run appears.
			c.phase = (c.phase + PoolEvery*618_034/1_000_000) % PoolEvery
			c.log.add(call{began: now - n.Took - c.phase, took: n.Took, outcome: n.Outcome, pooled: true})
		}
	}
	c.group.active = now
	for _, o := range c.group.targets {
		if o := o.class(c.write); o == c || o.state != Trusted {
			o.review(now)
		}
	}
}

// pooling is what a class keeps of the other gateways' counts.
type pooling struct {
	// pooled is how many calls the latest counts had, which came at pooledAt.
	pooled   float64
	pooledAt time.Duration
	// owed is the fractions of a call that the sample has yet to get, and phase where in a period the last one was put.
	owed  [outcomes]float32
	phase time.Duration
}

// pooledRate is how many calls of a class the other gateways make in a PoolEvery; 0 while this one judges alone.
func (c *class) pooledRate(now time.Duration) (rate float64) {
	for _, t := range c.group.targets {
		if o := t.class(c.write); now-o.pooledAt < noAnswer {
			rate = max(rate, o.pooled)
		}
	}
	return rate
}
