package sample

import (
	"math"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
)

// Baseline is what a class of calls usually gets. Its size does not depend on the paths, statuses or callers.
type Baseline struct {
	All float32
	By  [Outcomes]float32
	// Idle counts the connections that carried no byte. They are not among All.
	Idle float32
	// Took is a histogram of durations; see BucketOf.
	Took [buckets]float32
	// Confirmed says that its bad calls have been found at other targets too, and are thus no degradation from before its time.
	Confirmed bool
}

// The buckets of durations grow by the square root of 2, and reach beyond NoAnswer.
const buckets = 16

// BucketOf returns the bucket of a duration.
func BucketOf(d time.Duration) int {
	return min(max(0, slowBuckets+int(math.Ceil(2*math.Log2(float64(max(d, 1))/float64(MinLimit))))), buckets-1)
}

// Bound is the longest duration of a bucket, in whole milliseconds.
func Bound(bucket int) time.Duration {
	return time.Duration(float64(MinLimit) * math.Exp2(float64(bucket-slowBuckets)/2)).Truncate(time.Millisecond)
}

// Known is true once there are enough calls to go by.
func (b *Baseline) Known() bool { return b.All >= MinCalls }

// Add learns a call.
func (b *Baseline) Add(waited time.Duration, o Outcome) {
	if o == Void || o == Declined {
		return
	}
	b.By[o]++
	b.Took[BucketOf(waited)]++
	if b.All++; b.All < BaselineCalls {
		return
	}
	b.All, b.Idle = b.All/2, b.Idle/2
	for _, counts := range [][]float32{b.By[:], b.Took[:]} {
		for i := range counts {
			counts[i] /= 2
		}
	}
}

// Limit is after how long a call is slow.
func (b *Baseline) Limit() time.Duration {
	if b.All < MinCalls/2 {
		return DefaultLimit
	}
	median := 0
	for n := b.Took[0]; n < b.All/2; n += b.Took[median] {
		median++
	}
	limit := Bound(median + slowBuckets)
	if limit > DefaultLimit && b.beyond(DefaultLimit) < MinSlow*float64(b.All) {
		return DefaultLimit
	}
	return limit
}

// beyond counts the calls that may have taken longer than a limit.
func (b *Baseline) beyond(limit time.Duration) (calls float64) {
	for _, n := range b.Took[BucketOf(limit+time.Millisecond):] {
		calls += float64(n)
	}
	return calls
}

// Expectation is what calls are measured against: the share of each outcome, and at Pending that of calls beyond the limit.
type Expectation struct {
	Limit time.Duration
	Of    [Outcomes]stat.Ratio
}

// Expectation assumes prompt successes for the calls that the baseline lacks to have least.
func (b *Baseline) Expectation(limit time.Duration, least float32) Expectation {
	n, all := Expectation{Limit: limit}, float64(max(b.All, least))
	for o, count := range b.By {
		n.Of[o] = stat.Ratio{Bad: float64(count), All: all}
	}
	n.Of[Pending].Bad = b.beyond(limit)
	return n
}

// Within takes from an expectation what the objectives do not allow.
func (n *Expectation) Within(o federation.Objectives) {
	if o.Availability > 0 {
		n.Of[Failed] = n.Of[Failed].AtMost(1 - float64(o.Availability)/1e6)
	}
	if n.Limit == o.LatencyP99 {
		n.Of[Pending] = n.Of[Pending].AtMost(1 - 0.99)
	}
}

// CapUnconfirmed takes from an expectation the bad calls that are too many to believe without a comparison.
func (n *Expectation) CapUnconfirmed() {
	for _, o := range [...]Outcome{Failed, Dropped, Abandoned} {
		n.Of[o] = n.Of[o].AtMost(MinSlow / 2)
	}
	if n.Limit >= DefaultLimit {
		n.Of[Pending] = n.Of[Pending].AtMost(MinSlow)
	}
}

// Showing is the usual share of the calls with one of the signals.
func (n *Expectation) Showing(s Signals) stat.Ratio {
	var share, all float64
	for o := range Outcomes {
		if s.Has(o) {
			share, all = share+n.Of[o].Share(), max(all, n.Of[o].All)
		}
	}
	if s&Slowness != 0 && s&Unanswered != 0 { // most abandoned calls are slow too
		share -= min(n.Of[Pending].Share(), n.Of[Abandoned].Share())
	}
	return stat.Ratio{Bad: min(share, 1) * all, All: all}
}

// Unusual is those of some signals that the calls have more often than usual, with a proof.
func (n *Expectation) Unusual(t *Tally, among Signals, proof float64) (s Signals) {
	for o := range Outcomes {
		if among.Has(o) && (o == Pending || t.By[o] > 0) && t.Showing(1<<o).Exceeds(n.Of[o]) >= proof {
			s |= 1 << o
		}
	}
	return s
}

// Cost is the shares of calls that fare worse than usual: wrong ones fail or get another answer, and bad ones are wrong or slow.
type Cost struct {
	Wrong, Bad float64
	// Dominant is the signal with the largest part in it.
	Dominant Outcome
}

// Cost is what the calls with some signals cost beyond the expectation.
func (n *Expectation) Cost(t *Tally, s Signals) (c Cost) {
	excess := func(s Signals) float64 { return max(0, t.Showing(s).Share()-n.Showing(s).Share()) }
	most := 0.0
	for o := Served; o < Outcomes; o++ {
		if !s.Has(o) {
			continue
		}
		e := excess(1 << o)
		if c.Wrong += e; e > most {
			most, c.Dominant = e, o
		}
	}
	if c.Bad = max(excess(s), c.Wrong*float64(t.Ended())/float64(max(t.All, 1))); c.Bad > 2*c.Wrong {
		c.Dominant = Pending
	}
	return c
}
