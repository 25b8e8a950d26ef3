package degraded

import (
	"math/bits"
	"slices"
	"time"
)

// State is how far a target is doubted; see the package's comment.
type State uint8

// The states.
const (
	Trusted State = iota
	Held
	OnTrial
	Shifting
	Suspected
)

// Turn is why a target is asked to take a call.
type Turn uint8

// The turns.
const (
	// Own is a call that is meant for the target.
	Own Turn = iota
	// Instead is a call that the targets before this one do not take.
	Instead
	// Fallback is a call that comes here only if it fails elsewhere, or if no target takes it. Asking changes nothing.
	Fallback
)

// Target is one of a Group's. All times are of one monotonic clock.
type Target struct {
	group  *Group
	name   string
	log    log
	calls  uint64        // all that have begun
	served time.Duration // when the latest answer came
	// refusals has a bit for each of the latest attempts, the newest lowest.
	refusals uint64

	state State
	since time.Duration // when the state began
	// judged is when the state was last reviewed, and seen the group's count of outcomes then.
	judged time.Duration
	seen   uint64
	// alarmed says that a call has failed since.
	alarmed bool

	// measure is what the target is suspected or left for.
	measure measure
	// noBetter are the others that have turned out as bad, and get none of its calls.
	noBetter   []*Target
	comparison comparison
	rest       rest
	move       move
}

// reviewEvery is how often a target is reviewed without news. Calls that hang bring none.
const reviewEvery = 200 * time.Millisecond

// Takes says whether the target takes a call. If not, it goes behind the targets that do. chance is a random
// number from [0, 1).
func (t *Target) Takes(now time.Duration, turn Turn, k Kind, chance float64) bool {
	if turn == Fallback {
		return t.moved() < 0.5
	}
	if turn == Instead {
		if slices.ContainsFunc(t.group.doubted, func(o *Target) bool { return slices.Contains(o.noBetter, t) }) {
			return false
		}
		// The calls of another's comparison may be picked for being bad, and raise no suspicion here.
		if !t.degraded() && slices.ContainsFunc(t.group.doubted, func(o *Target) bool { return o != t && o.state == Suspected }) {
			return true
		}
	}
	if t.alarmed || now-t.judged >= reviewEvery || t.state != Trusted && t.seen != t.group.ended {
		t.review(now)
	}
	switch t.state {
	case Suspected:
		return !t.comparison.diverts(t.measure, k, chance)
	case Shifting:
		return chance >= t.move.part
	case Held:
		return false
	case OnTrial:
		return t.tries(now, k, chance)
	default:
		return true
	}
}

func (t *Target) review(now time.Duration) {
	elapsed := now - t.judged
	t.judged, t.seen, t.alarmed = now, t.group.ended, false
	t.expire(now)
	switch t.state {
	case Trusted, Suspected:
		if t.suspect(now); t.state == Suspected {
			t.compare(now)
		}
	case Shifting:
		t.shift(now, min(elapsed, time.Second))
	case Held, OnTrial:
		t.reviewHold(now)
	}
}

// unasked is how long a doubt lasts while the group's calls are not offered to the target. Nothing could clear it, and
// it would keep the target out of other comparisons.
const unasked = 10 * time.Second

// expire forgets old calls, and doubts that no call can confirm.
func (t *Target) expire(now time.Duration) {
	t.log.expire(now)
	g := t.group
	for i := len(g.doubted) - 1; i >= 0; i-- {
		if o := g.doubted[i]; now-g.called > memory || g.called-o.judged > unasked {
			o.enter(now, Trusted)
		}
	}
}

func (t *Target) enter(now time.Duration, s State) {
	g := t.group
	switch {
	case s == Trusted:
		g.doubted, t.noBetter = slices.DeleteFunc(g.doubted, func(o *Target) bool { return o == t }), nil
	case t.state == Trusted && slices.Contains(g.targets, t):
		g.doubted = append(g.doubted, t)
	}
	t.state, t.since, t.judged = s, now, max(t.judged, now)
}

func (t *Target) degraded() bool { return t.state != Trusted && t.state != Suspected }

// State is the target's state at the latest call.
func (t *Target) State() State { return t.state }

// Call is one call at one target. Its zero value is none.
type Call struct {
	target *Target
	number uint64 // in the log; 0 is not there
	began  time.Duration
}

// Begin enters a call that is sent to the target.
func (t *Target) Begin(now time.Duration, k Kind) Call {
	t.calls++
	t.group.called = now
	return Call{target: t, number: t.log.add(now, k), began: now}
}

// Sampled says whether the call is in the sample. Of the others only Accepted and the outcome Refused matter.
func (c Call) Sampled() bool { return c.number != 0 }

// Accepted says that an endpoint has accepted the call, which ends a run of refusals.
func (c Call) Accepted() {
	if c.target != nil {
		c.target.refusals <<= 1
	}
}

// End tells the outcome. It may be told again, as when an answer breaks off or comes after all; but Canceled, Declined
// and Void replace no other outcome, and an answer's time stays.
func (c Call) End(now time.Duration, o Outcome) {
	t := c.target
	if t == nil {
		return
	}
	if o == Abandoned && now-c.began < Impatient {
		o = Canceled
	}
	if entry := t.log.find(c.number); entry != nil && entry.outcome != o && (entry.outcome == pending || o != Canceled && o != Declined && o != Void) {
		if entry.outcome != Served {
			entry.took = now - c.began
		}
		entry.outcome = o
		t.noted(now, o)
	}
	if o == Refused && (!t.degraded() || c.began >= t.since) { // what began before a hold says nothing new
		t.refuse(now)
	}
}

// habit is how many answers in a row show that a service answers.
const habit = 20

func (t *Target) noted(now time.Duration, o Outcome) {
	g := t.group
	g.ended++
	switch o {
	case Served:
		t.served = now
		g.served++
		g.answers = g.answers || g.served >= habit
	case Canceled, Declined, Void:
	default:
		g.served, t.alarmed = 0, true
	}
}

// refuse holds the target after a run of refusals.
func (t *Target) refuse(now time.Duration) {
	cfg := t.group.cfg
	t.refusals = t.refusals<<1 | 1
	streak := cfg.Streak
	switch t.state {
	case Held:
		return
	case OnTrial:
		streak = 1
	case Shifting:
		streak = (streak + 1) / 2
	case Trusted, Suspected:
		if !t.group.mayDegrade() {
			return
		}
	}
	lately := t.refusals & (1<<(2*cfg.MinRefusals) - 1)
	if bits.TrailingZeros64(^t.refusals) < streak && bits.OnesCount64(lately) < cfg.MinRefusals {
		return
	}
	if !t.degraded() {
		t.measure = t.group.measures[0]
		t.measure.unanswered, t.measure.oneWay = true, true // only refusals are in question
		t.leave(now, max(0.5, t.measure.recent(t.log.calls, streak, now).share()))
		t.move.refused = true
	}
	t.hold(now)
}
