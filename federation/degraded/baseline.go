package degraded

import (
	"math"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// baseline is what a class of calls usually gets. Its size does not depend on the paths, statuses or callers.
type baseline struct {
	all float32
	by  [outcomes]float32
	// idle counts the connections that carried no byte. They are not among all.
	idle float32
	// took is a histogram of durations; see bucketOf.
	took [buckets]float32
	// confirmed says that its bad calls have been found at other targets too, and are thus no degradation from before its time.
	confirmed bool
}

// The buckets of durations grow by the square root of 2, and reach beyond noAnswer.
const buckets = 16

func bucketOf(d time.Duration) int {
	return min(max(0, slowBuckets+int(math.Ceil(2*math.Log2(float64(max(d, 1))/float64(minLimit))))), buckets-1)
}

// bound is the longest duration of a bucket, in whole milliseconds.
func bound(bucket int) time.Duration {
	return time.Duration(float64(minLimit) * math.Exp2(float64(bucket-slowBuckets)/2)).Truncate(time.Millisecond)
}

func (b *baseline) known() bool { return b.all >= minSample }

func (b *baseline) add(waited time.Duration, o Outcome) {
	if o == Void || o == Declined {
		return
	}
	b.by[o]++
	b.took[bucketOf(waited)]++
	if b.all++; b.all < baselineCalls {
		return
	}
	b.all, b.idle = b.all/2, b.idle/2
	for _, counts := range [][]float32{b.by[:], b.took[:]} {
		for i := range counts {
			counts[i] /= 2
		}
	}
}

// limit is after how long a call is slow.
func (b *baseline) limit() time.Duration {
	if b.all < minSample/2 {
		return defaultLimit
	}
	median := 0
	for n := b.took[0]; n < b.all/2; n += b.took[median] {
		median++
	}
	limit := bound(median + slowBuckets)
	if limit > defaultLimit && b.beyond(defaultLimit) < minSlow*float64(b.all) {
		return defaultLimit
	}
	return limit
}

// beyond counts the calls that may have taken longer than a limit.
func (b *baseline) beyond(limit time.Duration) (calls float64) {
	for _, n := range b.took[bucketOf(limit+time.Millisecond):] {
		calls += float64(n)
	}
	return calls
}

// expectation is what calls are measured against: the share of each outcome, and at pending that of calls beyond the limit.
type expectation struct {
	limit time.Duration
	of    [outcomes]ratio
}

// expectation assumes prompt successes for the calls that the baseline lacks to have least.
func (b *baseline) expectation(limit time.Duration, least float32) expectation {
	n, all := expectation{limit: limit}, float64(max(b.all, least))
	for o, count := range b.by {
		n.of[o] = ratio{float64(count), all}
	}
	n.of[pending].bad = b.beyond(limit)
	return n
}

// within takes from an expectation what the objectives do not allow.
func (n *expectation) within(o federation.Objectives) {
	if o.Availability > 0 {
		n.of[Failed] = n.of[Failed].atMost(1 - float64(o.Availability)/1e6)
	}
	if n.limit == o.LatencyP99 {
		n.of[pending] = n.of[pending].atMost(1 - 0.99)
	}
}

// capUnconfirmed takes from an expectation the bad calls that are too many to believe without a comparison.
func (n *expectation) capUnconfirmed() {
	for _, o := range [...]Outcome{Failed, Dropped, Abandoned} {
		n.of[o] = n.of[o].atMost(minSlow / 2)
	}
	if n.limit >= defaultLimit {
		n.of[pending] = n.of[pending].atMost(minSlow)
	}
}

// showing is the usual share of the calls with one of the signals.
func (n *expectation) showing(s signals) ratio {
	var share, all float64
	for o := range outcomes {
		if s.has(o) {
			share, all = share+n.of[o].share(), max(all, n.of[o].all)
		}
	}
	if s&slowness != 0 && s&unanswered != 0 { // most abandoned calls are slow too
		share -= min(n.of[pending].share(), n.of[Abandoned].share())
	}
	return ratio{min(share, 1) * all, all}
}

// unusual is those of some signals that the calls have more often than usual, with a proof.
func (n *expectation) unusual(t *tally, among signals, proof float64) (s signals) {
	for o := range outcomes {
		if among.has(o) && (o == pending || t.by[o] > 0) && t.showing(1<<o).exceeds(n.of[o]) >= proof {
			s |= 1 << o
		}
	}
	return s
}

// cost is the shares of calls that fare worse than usual: wrong ones fail or get another answer, and bad ones are wrong or slow.
type cost struct {
	wrong, bad float64
	// dominant is the signal with the largest part in it.
	dominant Outcome
}

func (n *expectation) cost(t *tally, s signals) (c cost) {
	excess := func(s signals) float64 { return max(0, t.showing(s).share()-n.showing(s).share()) }
	most := 0.0
	for o := Served; o < outcomes; o++ {
		if !s.has(o) {
			continue
		}
		e := excess(1 << o)
		if c.wrong += e; e > most {
			most, c.dominant = e, o
		}
	}
	if c.bad = max(excess(s), c.wrong*float64(t.ended())/float64(max(t.all, 1))); c.bad > 2*c.wrong {
		c.dominant = pending
	}
	return c
}
