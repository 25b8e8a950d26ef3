package diagnosis

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const (
	// proof is the G statistic from which a rise is not put down to chance: about once in a million tests.
	proof = 25
	// A try is slow if it takes slowMargin longer than a usual one, and slowBuckets more: about half again.
	slowMargin  = 20 * time.Millisecond
	slowBuckets = 2
	// minSlowShare is the least rise in the share of slow tries that counts.
	minSlowShare = 0.05
	// minBaseline is the least weight of a baseline that tries are compared with.
	minBaseline = 10
)

// times is a table.Times with weights.
type times [len(table.Times{})]float32

func timesOf(t *table.Times) (out times) {
	out.learn(t, 0, 1)
	return out
}

// learn keeps a part of the weights, and adds those of t.
func (h *times) learn(t *table.Times, keep, weight float32) {
	for i, n := range t {
		h[i] = h[i]*keep + float32(n)*weight
		if h[i] < 1e-6 { // denormal numbers are slow
			h[i] = 0
		}
	}
}

// add is learn for other weights.
func (h *times) add(o *times, keep float32) {
	for i, w := range o {
		if h[i] = h[i]*keep + w; h[i] < 1e-6 {
			h[i] = 0
		}
	}
}

// from is the weight of a bucket and of all longer ones.
func (h *times) from(bucket int) (weight float64) {
	for _, w := range h[min(bucket, len(h)):] {
		weight += float64(w)
	}
	return weight
}

func (h *times) total() float64 { return h.from(0) }

var bucketTimes = func() (all [len(times{})]time.Duration) {
	for i := range all {
		all[i] = table.BucketTime(i)
	}
	return all
}()

// median is that of a bucket and all longer ones; 0 if they are empty.
func (h *times) median(from int) time.Duration { return h.quantile(from, 0.5) }

func (h *times) quantile(from int, q float64) time.Duration {
	left := h.from(from) * q
	for i := from; i < len(h); i++ {
		if left -= float64(h[i]); h[i] > 0 && left <= 0 {
			return bucketTimes[i]
		}
	}
	return 0
}

func (h *times) mean() time.Duration {
	var sum float64
	for i, w := range h {
		sum += float64(w) * float64(bucketTimes[i])
	}
	return time.Duration(sum / max(h.total(), 1))
}

// medianTime is about that of a window's tries, until their answers begin.
func medianTime(s *table.Split) time.Duration { return quantileTime(s, 0.5) }

func quantileTime(s *table.Split, q float64) time.Duration {
	return new(timesOf(&s.Gateways)).quantile(0, q) + new(timesOf(&s.Link)).quantile(0, q) + new(timesOf(&s.Pod)).quantile(0, q)
}

// rise is by how much tries have become slower. Its zero value is none.
type rise struct {
	// share is the part of the tries that is slow, and typical their median.
	share   float64
	typical time.Duration
	// added is how much longer they make the average try, at least.
	added time.Duration
	// bucket is the first of the slow tries.
	bucket int
	// over is the time that it is of; 0 is one window.
	over time.Duration
}

// over compares a window with a baseline of so many windows. For each time it tests whether more tries take clearly
// longer than that now than have taken that long before. Their number must have grown too, or a service's long polls
// would look slow whenever its other calls pause.
func (h *times) over(usual *times, windows float64) rise { return h.overBy(usual, windows, proof) }

// overBy is over with another least G statistic.
func (h *times) overBy(usual *times, windows, least float64) (best rise) {
	now, before := stat.Ratio{All: h.total()}, stat.Ratio{All: usual.total()}
	if now.All == 0 || before.All < minBaseline {
		return best
	}
	before.Bad, now.Bad = before.All, now.All
	slow := 0
	for bucket := range usual {
		before.Bad -= float64(usual[bucket])
		for ; slow < len(h) && (slow <= bucket+slowBuckets || bucketTimes[slow] < bucketTimes[bucket]+slowMargin); slow++ {
			now.Bad -= float64(h[slow])
		}
		more := now.Share() - before.Share()
		if more < minSlowShare || now.Bad < 1.5*before.Bad/windows {
			continue
		}
		typical := h.median(slow)
		added := time.Duration(more * float64(typical-bucketTimes[bucket]))
		if added >= slowMargin && added > best.added && now.Exceeds(atMost(before)) >= least {
			best = rise{share: now.Share(), typical: typical, added: added, bucket: slow}
		}
	}
	return best
}

// atMost is the usual share of a kind of try, at twice its odds. A service's mix of calls varies, so a kind that it always has,
// such as long polls, must outgrow that before it is a fault. The share of a kind that it never has stays 0.
func atMost(usual stat.Ratio) stat.Ratio {
	share := usual.Share()
	return stat.Ratio{Bad: usual.All * 2 * share / (1 + share), All: usual.All}
}
