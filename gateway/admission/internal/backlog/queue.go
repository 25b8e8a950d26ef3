package backlog

import "time"

const (
	// MaxWait is how long a call may wait in a backlog that lasts.
	MaxWait = 500 * time.Millisecond
	// BurstSpan is the first part of a backlog, whose calls may be a burst that ends by itself.
	BurstSpan = time.Second
	// BurstWait is how long those may wait.
	BurstWait = 10 * time.Second
	// MaxWaiting bounds the calls in one queue.
	MaxWaiting = 16384
	// punctualPart of its allowed wait is what a call may have waited without being part of a backlog.
	punctualPart = 5
	// refusalsPerCall bounds a round's refusals, which take CPU time too, in proportion to the calls that it starts.
	refusalsPerCall = 2
	// dropCost is the part of a call that a connection counts for which is reset unread.
	dropCost = 0.125
	// floodLasts is for how long after a refusal a new backlog is taken for more of the same flood, and not for a burst.
	floodLasts = 5 * time.Second
	// limitedFor is how long a queue counts as the cause of its own delay after it has used up its share of a round.
	limitedFor = 2 * time.Second
)

// Call is one that asks to start.
type Call struct {
	Arrived time.Duration
	// Timeout is how long its client waits for an answer; 0 is unknown.
	Timeout time.Duration
}

// maxWait leaves at least half of the timeout to the pod.
func (c Call) maxWait() time.Duration {
	if c.Timeout > 0 {
		return min(MaxWait, c.Timeout/2)
	}
	return MaxWait
}

// Waiter is a call in a queue.
type Waiter struct {
	Call
	// Decide is called once, by EndRound or Flush.
	Decide func(waited time.Duration, start bool)
}

func (w Waiter) decide(now time.Duration, start bool) { w.Decide(now-w.Arrived, start) }

// Queue is the new calls of one key.
type Queue struct {
	round    *round
	weight   float64
	credit   float64 // how many calls may still start in this round; a debt carries over
	refilled uint64  // the round that credit is for
	waiting  []Waiter
	// usedAt is the time of the latest call, and limitedAt that of the latest which had to wait.
	usedAt, limitedAt time.Duration
	// behindSince is since when calls start late; 0 if they do not. Before floodedUntil a punctual call does not end that.
	behindSince, floodedUntil time.Duration
	congested                 bool
}

func (q *Queue) refill() {
	r := q.round
	share := r.size * q.weight / max(r.weights, q.weight)
	q.credit, q.refilled = min(share, q.credit+share*float64(r.number-q.refilled)), r.number
}

// Start counts a call if it may start at once. Otherwise the caller passes it to Wait.
func (q *Queue) Start(now time.Duration, c Call) bool {
	if q.credit <= 0 || len(q.waiting) > 0 {
		return false
	}
	q.noteDelay(now, c)
	q.charge()
	return true
}

// Wait adds a call to the queue, unless that is full.
func (q *Queue) Wait(now time.Duration, w Waiter) bool {
	if len(q.waiting) >= MaxWaiting {
		return false
	}
	q.waiting, q.limitedAt = append(q.waiting, w), now
	return true
}

// Drop counts the refusal of a connection that has waited too long in the kernel, if there is time for that in this round.
func (q *Queue) Drop(now time.Duration, c Call) bool {
	if q.credit <= 0 || now-q.limitedAt > limitedFor || q.limitedAt == 0 || !q.overdue(now, c) {
		return false
	}
	q.credit, q.limitedAt, q.floodedUntil = q.credit-dropCost, now, now+floodLasts
	return true
}

// Delay notes that the caller holds the queue's calls back by itself.
func (q *Queue) Delay(now time.Duration) { q.limitedAt = now }

func (q *Queue) charge() {
	q.credit--
	q.round.started++
}

// noteDelay takes a call that has reached the head of the queue.
func (q *Queue) noteDelay(now time.Duration, c Call) {
	switch punctual := now-c.Arrived < c.maxWait()/punctualPart; {
	case punctual && now >= q.floodedUntil:
		q.behindSince = 0
	case !punctual && q.behindSince == 0:
		q.behindSince = now
	}
}

func (q *Queue) overdue(now time.Duration, c Call) bool {
	if q.behindSince == 0 || c.Arrived < q.behindSince+BurstSpan {
		return now-c.Arrived > BurstWait || c.Timeout > 0 && now-c.Arrived > c.Timeout*3/4
	}
	return now-c.Arrived > c.maxWait()
}

// release starts and refuses this round's share of the waiting calls.
func (q *Queue) release(now time.Duration) {
	for refusals := refusalsPerCall * q.credit; q.credit > 0 && len(q.waiting) > 0; {
		switch first := &q.waiting[0]; {
		case !q.overdue(now, first.Call):
			q.noteDelay(now, first.Call)
			q.charge()
			q.takeOldest().decide(now, true)
		case refusals > 0:
			refusals, q.floodedUntil = refusals-1, now+floodLasts
			q.takeOldest().decide(now, false)
		default: // the refusals lag behind, and only the newest calls can still be served in time
			q.charge()
			newest := q.takeNewest()
			newest.decide(now, !q.overdue(now, newest.Call))
		}
	}
	q.congested = len(q.waiting) > 0 && (q.congested || now-q.waiting[0].Arrived > MaxWait/2)
}

func (q *Queue) takeOldest() (w Waiter) {
	w, q.waiting[0] = q.waiting[0], w
	if q.waiting = q.waiting[1:]; len(q.waiting) == 0 {
		q.waiting = nil // frees the memory of a backlog
	}
	return w
}

func (q *Queue) takeNewest() (w Waiter) {
	last := len(q.waiting) - 1
	w, q.waiting[last] = q.waiting[last], w
	q.waiting = q.waiting[:last]
	return w
}
