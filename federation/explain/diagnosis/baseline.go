package diagnosis

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const (
	// newUsual is how long a change lasts before it becomes the baseline. It is also the time over which a baseline forgets.
	newUsual = 30 * time.Minute
	// beyondBuckets stands for the times in the last bucket, which has no upper bound.
	beyondBuckets = 150 * time.Second
	// windowWeight is that of one reading: each try is in several.
	windowWeight = float32(Interval) / float32(table.UseWindow)
	keepWeight   = 1 - float32(Interval)/float32(newUsual)
)

// baseline is where the tries at one target usually spend their time.
type baseline struct {
	gateways, link, pod times
	// unanswered is the part of pod that has got no answer, and windows the number of windows that all of it is of.
	unanswered, windows float32
	// first and last are when the target had tries. learned is when the baseline last took them in.
	first, last, learned time.Duration
	minute               minute
	failure              lastFailure
}

// learn takes in a window. A young baseline is replaced by it: a service's first long polls end long after its first
// other calls, so the first windows lack them.
//
// The link's times are left out while the link is newly lossy. Loss delays only some attempts, so the first windows
// prove no rise, and a baseline that had learned from them would hide the rise in all later ones.
func (b *baseline) learn(s *table.Split, l *link, now time.Duration) {
	keep, weight := keepWeight, windowWeight
	if pod := timesOf(&s.Pod); now-b.first < table.UseWindow+longestOf(&pod) || !b.mature(&pod, now) {
		keep, weight, b.minute = 0, 1, minute{}
	}
	b.gateways.learn(&s.Gateways, keep, weight)
	if keep == 0 || b.link.total() < minBaseline || !l.newlyLossy(b.first, now) {
		b.link.learn(&s.Link, keep, weight)
	}
	b.pod.learn(&s.Pod, keep, weight)
	b.unanswered = b.unanswered*keep + float32(s.Unanswered)*weight
	b.windows, b.learned = b.windows*keep+weight*min(1, float32(now-b.first+Interval)/float32(table.UseWindow)), now
}

// longestOf is the time of a window's slowest tries, without the few that could never make a rise.
func longestOf(pod *times) time.Duration {
	bucket, few := len(pod)-1, pod.total()*minSlowShare/2
	for ; bucket > 0 && float64(pod[bucket]) <= few; bucket-- {
		few -= float64(pod[bucket])
	}
	if bucket == len(pod)-1 {
		return beyondBuckets
	}
	return bucketTimes[bucket]
}

func (b *baseline) mature(pod *times, now time.Duration) bool {
	return now-b.first >= 2*(Interval+longestOf(pod))
}

// knows says whether the baseline can judge the pods' times of a window.
func (b *baseline) knows(pod *times, now time.Duration) bool {
	return b.pod.total() >= minBaseline && b.mature(pod, now)
}

func (b *baseline) silence() stat.Ratio {
	return stat.Ratio{Bad: float64(b.unanswered), All: b.pod.total()}
}

// answered is the usual number of answers in a window.
func (b *baseline) answered() float64 {
	return (b.pod.total() - float64(b.unanswered)) / float64(max(b.windows, windowWeight))
}

// total is the usual time of a try.
func (b *baseline) total() time.Duration {
	return b.gateways.median(0) + b.link.median(0) + b.pod.median(0)
}
