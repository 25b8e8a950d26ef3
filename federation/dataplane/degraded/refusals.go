package degraded

import (
	"math/bits"
	"time"
)

// refusals holds a whole target that accepts no calls. That needs no comparison: a refused call goes on to the next target anyway.
type refusals struct {
	hold
	// latest has a bit for each of the latest attempts, the newest lowest.
	latest uint64
	asked  time.Duration // when a call was last offered
	// accepted counts the attempts since the last refusal.
	accepted int
	// found is the share of the attempts that were refused when it was held.
	found float64
	// costly says that the latest refusal has taken long.
	costly bool
}

func (r *refusals) takes(now time.Duration, chance float64) bool {
	r.review(now)
	return r.admits(now, chance)
}

func (r *refusals) review(now time.Duration) {
	r.asked = now
	switch r.awaitTrials(now); {
	case r.state == OnTrial && now-r.since >= r.proof && r.accepted >= r.of.group.cfg.Streak:
		r.latest = 0
		r.startRamp(now)
	case r.state == Shifting:
		r.of.Returning(now)
		if r.part = r.descent.partAt(now); r.part <= 0 {
			r.enter(now, Trusted)
		}
	}
}

func (r *refusals) accept() {
	r.latest <<= 1
	r.accepted++
}

// refuse counts a refusal, and says whether that makes too many.
func (r *refusals) refuse() bool {
	r.latest, r.accepted = r.latest<<1|1, 0
	streak := r.of.group.cfg.Streak
	switch r.state {
	case Held:
		return false
	case OnTrial:
		return true
	case Shifting:
		streak = (streak + 1) / 2
	case Trusted, Suspected:
	}
	return bits.TrailingZeros64(^r.latest) >= streak || bits.OnesCount64(r.latest&(1<<(2*r.of.group.cfg.MinRefusals)-1)) >= r.of.group.cfg.MinRefusals
}

// exemption lets a class take calls although its target is held for refusals. It does while the others serve worse than the
// class usually does: a quick refusal costs less than their answer.
type exemption struct {
	active   bool
	reviewed time.Duration
}

func (e *exemption) takes(q *evaluation, now time.Duration) bool {
	g := q.group
	if now-e.reviewed >= g.routineEvery() && !q.degraded() {
		e.reviewed, q.limit = now, q.baseline.Limit()
		there, _ := q.there(now-memory, now, maxCalls)
		if n := q.expectation(q.limit); n.Unusual(&there, g.rules.counted|statuses, certain) != 0 {
			e.active = true
		}
	}
	if e.active {
		q.target.refusals.duration = g.cfg.HoldMin
	}
	return e.applies(q)
}

// applies is false while the target refuses all calls: the next one is then asked in its own right, and may be left too.
func (e *exemption) applies(q *evaluation) bool {
	r := &q.target.refusals
	return e.active && !q.degraded() && !r.costly && bits.TrailingZeros64(^r.latest) < minSample
}
