package backlog

import (
	"cmp"
	"time"
)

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
	dropCost = 0.5
	// calmSpan without a late or refused call ends a flood. Until then a new backlog is more of the same, and no burst.
	calmSpan = MaxWait
	// stormLasts is for how long after turning a call away a queue stays short.
	stormLasts = 2 * time.Second
	// limitedFor is how long a queue counts as the cause of its own delay after it has used up its share of a round.
	limitedFor = 2 * time.Second
)

// Call is one that asks to start.
type Call struct {
	Arrived time.Duration
	// Timeout is how long its client waits for an answer; 0 is unknown.
	Timeout time.Duration
	// Gone says that its client has given up.
	Gone bool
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
	// behindSince is since when calls start late; 0 if they do not. lateAt is when the latest did, or was refused.
	behindSince, lateAt time.Duration
	// flooded is set by a refusal. A punctual call then does not end the backlog.
	flooded   bool
	congested bool
	// stormUntil is until when TurnsAway keeps the queue short.
	stormUntil time.Duration
	starts     meter
	drops      uint64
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
	q.charge(now)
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
	if q.noteDelay(now, c); q.credit <= 0 || !q.limited(now) || !q.overdue(now, c) {
		return false
	}
	q.credit, q.limitedAt = q.credit-dropCost, now
	q.drops++
	q.noteRefusal(now)
	return true
}

// Drops counts the refusals of Drop.
func (q *Queue) Drops() uint64 { return q.drops }

// Bound is how many connections should wait in the kernel at most; 0 is any number. The kernel hands out the oldest
// first, so in a longer queue all would grow old behind those that the refusals have yet to reach.
func (q *Queue) Bound(now time.Duration) int {
	if !q.lasts(now) || !q.limited(now) {
		return 0
	}
	return q.startsIn((1 + refusalsPerCall) * MaxWait)
}

// TurnsAway counts the refusal of a call that is not even worth reading. That begins when more calls arrive than the
// rounds can start or refuse. From then on the queue takes only as many as it starts in time.
func (q *Queue) TurnsAway(now time.Duration) bool {
	span := (1 + refusalsPerCall) * MaxWait
	if now < q.stormUntil {
		span = MaxWait / 2
	}
	excess := len(q.waiting) - q.startsIn(span)
	if excess < 0 || !q.lasts(now) || now-q.waiting[excess].Arrived > MaxWait { // older calls will not start
		return false
	}
	q.stormUntil = now + stormLasts
	q.noteRefusal(now)
	return true
}

// startsIn is how many calls the queue has lately started in such a span, and at least a round's.
func (q *Queue) startsIn(span time.Duration) int { return int(max(minRound, q.starts.in(span))) }

// lasts says whether the backlog is older than a burst.
func (q *Queue) lasts(now time.Duration) bool {
	return q.behindSince != 0 && now >= q.behindSince+BurstSpan
}

func (q *Queue) limited(now time.Duration) bool {
	return q.limitedAt != 0 && now-q.limitedAt <= limitedFor
}

// Delay notes that the caller holds the queue's calls back by itself.
func (q *Queue) Delay(now time.Duration) { q.limitedAt = now }

func (q *Queue) charge(now time.Duration) {
	q.credit--
	q.starts.add(now, 1)
	q.round.started++
}

// noteDelay takes a call that has reached the head of the queue.
func (q *Queue) noteDelay(now time.Duration, c Call) {
	if c.Arrived > q.lateAt+calmSpan {
		q.flooded, q.behindSince = false, 0
	}
	if now-c.Arrived >= c.maxWait()/punctualPart {
		q.behindSince, q.lateAt = cmp.Or(q.behindSince, now), now
	} else if !q.flooded {
		q.behindSince = 0
	}
}

func (q *Queue) noteRefusal(now time.Duration) { q.flooded, q.lateAt = true, now }

func (q *Queue) overdue(now time.Duration, c Call) bool {
	if !q.lasts(c.Arrived) {
		return c.Gone || now-c.Arrived > BurstWait || c.Timeout > 0 && now-c.Arrived > c.Timeout*3/4
	}
	return now-c.Arrived > c.maxWait()
}

// release starts and refuses this round's share of the waiting calls.
func (q *Queue) release(now time.Duration) {
	for refusals := refusalsPerCall * q.credit; q.credit > 0 && len(q.waiting) > 0; {
		first := q.waiting[0].Call
		switch q.noteDelay(now, first); {
		case !q.overdue(now, first):
			q.charge(now)
			q.takeOldest().decide(now, true)
		case refusals > 0:
			refusals--
			q.noteRefusal(now)
			q.takeOldest().decide(now, false)
		default: // the refusals lag behind, and only the newest calls can still be served in time
			q.charge(now)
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
