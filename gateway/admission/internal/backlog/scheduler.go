package backlog

import (
	"maps"
	"slices"
	"time"
)

const (
	// A round starts as many calls as have lately started in roundTarget, and at least minRound. That bounds the delay
	// which a flood causes to heartbeats and to other services.
	roundTarget, minRound = 25 * time.Millisecond, 32
	// forgetAfter is how long a queue outlives its last call.
	forgetAfter = time.Minute
)

// Scheduler has a queue for each key. The zero value is ready. All times are of one monotonic clock, and positive.
type Scheduler[K comparable] struct {
	queues  map[K]*Queue
	round   round
	starts  meter
	sweptAt time.Duration
}

// round is what the queues share.
type round struct {
	number  uint64
	size    float64 // in calls
	started int
	// congested counts the queues that were so at its beginning.
	congested int
	// weights is the sum of the queues that had calls in the previous round. active are those that have some in this one.
	weights float64
	active  []*Queue
}

// Queue returns a key's queue, which from now on has that weight. It is valid until EndRound.
func (s *Scheduler[K]) Queue(now time.Duration, key K, weight float64) *Queue {
	q := s.queues[key]
	if q == nil {
		if s.queues == nil {
			s.queues, s.round = map[K]*Queue{}, round{number: 1, size: minRound}
		}
		q = &Queue{round: &s.round}
		s.queues[key] = q
	}
	q.weight, q.usedAt = weight, now
	if q.refilled != s.round.number {
		q.refill()
		s.round.active = append(s.round.active, q)
	}
	return q
}

// Congested counts the queues whose calls wait so long that they need no further clients. It is 0 unless key's is one of them.
func (s *Scheduler[K]) Congested(key K) int {
	if q := s.queues[key]; q == nil || !q.congested {
		return 0
	}
	return s.round.congested
}

// Late says whether a key's calls have lately started late.
func (s *Scheduler[K]) Late(now time.Duration, key K) bool {
	q := s.queues[key]
	return q != nil && q.lateAt != 0 && now < q.lateAt+calmSpan
}

// TurnsAway is that of a key's queue.
func (s *Scheduler[K]) TurnsAway(now time.Duration, key K) bool {
	q := s.queues[key]
	return q != nil && q.TurnsAway(now)
}

// HalfUsed says whether the round should end soon, so that no call has to wait for that.
func (s *Scheduler[K]) HalfUsed() bool { return float64(2*s.round.started) >= s.round.size }

// EndRound begins the next round, and decides about calls that wait. It returns whether any still do.
func (s *Scheduler[K]) EndRound(now time.Duration) (waiting bool) {
	r := &s.round
	s.starts.add(now, r.started)
	r.size = max(minRound, s.starts.in(roundTarget))
	r.number, r.started, r.weights, r.congested = r.number+1, 0, 0, 0
	for _, q := range r.active {
		r.weights += q.weight
	}
	r.active = slices.DeleteFunc(r.active, func(q *Queue) bool { return len(q.waiting) == 0 })
	for _, q := range r.active {
		q.refill()
		q.release(now)
		if waiting = waiting || len(q.waiting) > 0; q.congested {
			r.congested++
		}
	}
	if now-s.sweptAt >= forgetAfter {
		s.sweptAt = now
		maps.DeleteFunc(s.queues, func(_ K, q *Queue) bool { return len(q.waiting) == 0 && now-q.usedAt >= forgetAfter })
	}
	return waiting
}

// Flush starts all calls that wait.
func (s *Scheduler[K]) Flush(now time.Duration) {
	for _, q := range s.round.active {
		for len(q.waiting) > 0 {
			q.takeOldest().decide(now, true)
		}
	}
}
