package routing

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

const (
	// distanceMemory is the time over which measured round trips are averaged: jitter of
	// a tenth leaves less than a hundredth.
	distanceMemory = 30 * time.Second
	// holdingMargin is how far, as 1/n, the average has to leave the distance that is
	// held before that follows.
	holdingMargin = 50
	// switchingMargin is how much nearer, as 1/n, another region has to be to come before one
	// that was taken for the nearer one: all traffic changes sides with them.
	switchingMargin = 25
	// leap is how far off, as 1/n, a measurement has to be to be another way and not jitter.
	leap = 2
	// manyMeasured bounds the count: the weight of the next one is distanceMemory's by then.
	manyMeasured = 1000
	// afterLeap is how many earlier measurements count as much as the next one then.
	afterLeap = 3
)

// distance is how far a region is: the round trip to its nearest member.
type distance struct {
	// place is the region's among the others, the nearest is 1; 0 is not placed yet.
	place int
	// held is what policies bound. It follows average, which follows what is measured.
	held, average time.Duration
	// measured counts measurements, up to manyMeasured.
	measured int
	at       time.Duration // when the last one was taken in, on the caller's clock
}

// distances are those of the regions that were ever measured.
type distances map[federation.Region]distance

// measure takes in the round trips of this moment. A region that nobody measures now
// keeps its distance.
func (d distances) measure(in Inputs, now time.Duration) distances {
	nearest := map[federation.Region]time.Duration{}
	for name, m := range in.Members {
		rtt := in.Verdicts[name].RTT
		if had, ok := nearest[m.Region]; rtt > 0 && (!ok || rtt < had) {
			nearest[m.Region] = rtt
		}
	}
	next := maps.Clone(d)
	if next == nil {
		next = distances{}
	}
	for region, rtt := range nearest {
		next[region] = next[region].take(rtt, now)
	}
	next.arrange()
	return next
}

// arrange lets regions change places where the margin says so. New ones queue up behind.
func (d distances) arrange() {
	order := slices.SortedFunc(maps.Keys(d), func(a, b federation.Region) int {
		x, y := d[a], d[b]
		if x.place > 0 && y.place > 0 {
			return x.place - y.place
		}
		return cmp.Or(-cmp.Compare(x.place, y.place), cmp.Compare(x.average, y.average), cmp.Compare(a, b))
	})
	for i, region := range order {
		near := d[region].average
		before := slices.IndexFunc(order[:i], func(o federation.Region) bool { return near < d[o].average-d[o].average/switchingMargin })
		if before >= 0 {
			copy(order[before+1:i+1], order[before:i])
			order[before] = region
		}
	}
	for i, region := range order {
		one := d[region]
		one.place = i + 1
		d[region] = one
	}
}

func (d distance) take(rtt, now time.Duration) distance {
	if d.measured == 0 {
		return distance{place: d.place, held: rtt, average: rtt, measured: 1, at: now}
	}
	passed := now - d.at
	if passed <= 0 {
		return d // the same moment again
	}
	if off := (rtt - d.average).Abs(); off > d.average/leap {
		d.measured = min(d.measured, afterLeap)
	}
	weight := max(1/float64(d.measured+1), float64(passed)/float64(distanceMemory+passed))
	d.average += time.Duration(weight * float64(rtt-d.average))
	d.measured, d.at = min(d.measured+1, manyMeasured), now
	if (d.average - d.held).Abs() > d.held/holdingMargin {
		d.held = d.average
	}
	return d
}

// ranks numbers the regions of the members, the nearest first; those that nobody has
// measured come last, by name.
func (d distances) ranks(members map[federation.ClusterName]federation.Member) map[federation.Region]uint32 {
	out := make(map[federation.Region]uint32, len(d))
	for _, m := range members {
		out[m.Region] = 0
	}
	far := func(r federation.Region) int {
		if known, ok := d[r]; ok {
			return known.place
		}
		return math.MaxInt
	}
	for i, region := range slices.SortedFunc(maps.Keys(out), func(a, b federation.Region) int {
		return cmp.Or(cmp.Compare(far(a), far(b)), cmp.Compare(a, b))
	}) {
		out[region] = uint32(i) //nolint:gosec // a position
	}
	return out
}
