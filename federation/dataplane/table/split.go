package table

import (
	"math"
	"time"
)

// Source is who has made a call or a try fail. Its values are part of the route feed's wire format.
type Source uint8

// The sources.
const (
	SourceUnknown Source = iota
	SourcePod
	SourceLink
	// SourceRule is a residency rule, a fence, a route or a limit.
	SourceRule
	// SourceGateway is the caller's gateway, and SourcePeer one of the destination.
	SourceGateway
	SourcePeer
	// SourceCaller is a caller that has left, or whose own deadline has passed.
	SourceCaller
	sources
)

// Failures counts by Source.
type Failures [sources]uint32

// Total is the sum of the counts.
func (f *Failures) Total() uint32 { return sum(f[:]) }

// Times counts durations, in four buckets for each doubling from 0.5 ms on. The buckets are part of the route feed's
// wire format.
type Times [64]uint32

const timesFloor = 500 * time.Microsecond

// Observe counts a duration.
func (t *Times) Observe(d time.Duration) {
	bucket := 0
	if d > timesFloor {
		bucket = min(int(math.Ceil(finePerDoubling*math.Log2(float64(d)/float64(timesFloor)))), len(t)-1)
	}
	t[bucket]++
}

// Total is the number of durations.
func (t *Times) Total() uint32 { return sum(t[:]) }

// BucketTime stands for the durations in a bucket of Times. It is within 10 % of each from 0.5 ms to 23 s.
func BucketTime(bucket int) time.Duration {
	return time.Duration(float64(timesFloor) * math.Exp2((float64(bucket)-0.5)/finePerDoubling))
}

// Split says where the tries at one cluster have spent their time until the answer began, and who has made them fail.
// Each time is the difference of readings of one clock.
type Split struct {
	// Gateways and Link count each try that a pod has accepted, and Pod those of them that are HTTP requests.
	Gateways, Link, Pod Times
	// OwnTime and PeerTime are the sum of Gateways: at the caller's gateways, and at the destination's.
	OwnTime, PeerTime time.Duration
	// Unanswered counts the tries in Pod that have ended without an answer, by a timeout or because the caller has left.
	// Untold counts the answered ones whose destination has not told the pod's time. Pod has the remainder for both.
	Unanswered, Untold uint32
	// Calls counts RequestStats.Failed, and Tries the failed tries, whether their calls were retried or not.
	Calls, Tries Failures
}

// Add adds another count.
func (s *Split) Add(o *Split) {
	add(s.Gateways[:], o.Gateways[:])
	add(s.Link[:], o.Link[:])
	add(s.Pod[:], o.Pod[:])
	add(s.Calls[:], o.Calls[:])
	add(s.Tries[:], o.Tries[:])
	s.OwnTime, s.PeerTime, s.Unanswered, s.Untold = s.OwnTime+o.OwnTime, s.PeerTime+o.PeerTime, s.Unanswered+o.Unanswered, s.Untold+o.Untold
}

func add(to, counts []uint32) {
	for i, n := range counts {
		to[i] += n
	}
}

func sum(counts []uint32) (total uint32) {
	for _, n := range counts {
		total += n
	}
	return total
}
