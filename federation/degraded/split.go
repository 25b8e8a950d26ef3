package degraded

import "time"

// Others that were well with few calls and are bad with all may be too small. A queue shows that late, and goes on
// showing it while it drains, so the part that they can take is found by bisection.

// split is the search for that part. The zero value is none.
type split struct {
	step float64
	// run counts the steps in one direction: away if it is positive.
	run int
	// stableSince is since when no side has been worse.
	stableSince time.Duration
	// offered is the part that has been given back since.
	offered float64
}

// next returns a step in a direction. It halves at a turn, and grows from the fourth in a row on.
func (s *split) next(direction int) float64 {
	switch run := s.run * direction; {
	case run < 0:
		s.step, s.run = max(s.step/2, minStep), 0
	case run >= few:
		s.step = s.step + minStep
	}
	s.run += direction
	return s.step * float64(direction)
}

// takeBack ends a move that does not help as a whole. A severe degradation is worth the search for a split.
func (c *class) takeBack(now time.Duration, v *verdict, other string) {
	switch {
	case c.passOver(now, other):
	case v.here.bad < 0.5 || v.broken, v.there.dominant == Failed && v.dominantThere >= nearlyAll: // a small standby would serve some
		c.stay(now, v, other)
	default:
		c.startSplit(now)
	}
}

// startSplit starts the search.
func (c *class) startSplit(now time.Duration) {
	c.enter(now, Shifting)
	c.part, c.move.from, c.move.split = min(c.part, 0.5), now+settle, split{step: 0.125, stableSince: now}
}

// balance takes the next step of the search for a split, if one is due. The search ends when all calls have moved, or
// nearly none.
func (c *class) balance(now time.Duration, v *verdict, here, there *tally, other string) {
	cannotWait := c.move.mustShrink(v) && here.all >= few
	if !cannotWait && !c.splitMeasured(now, here, there) {
		return
	}
	c.stepSplit(now, v)
	switch {
	case c.part >= 1:
		c.onset, c.since = now-2*settle, now
		c.leave(now, v.improves)
	case c.part < minStep && v.symptoms == 0:
		c.trust(now)
	case c.part < minStep:
		c.stay(now, v, other)
	}
}

// fromOverload is true if the target answered slowly before the move. Only then can returning calls harm it.
func (m *move) fromOverload() bool { return m.found.slow[Served] > 0 }

// mustShrink is true if the moved calls fare worse, and overload on both sides does not explain it.
func (m *move) mustShrink(v *verdict) bool { return v.broken || v.harms && !m.fromOverload() }

// splitMeasured is true once enough time and calls have passed to judge the latest step.
func (c *class) splitMeasured(now time.Duration, here, there *tally) bool {
	settling := now < c.move.from+settle+defaultLimit+min(c.limit, noAnswer)
	awaitsCalls := min(here.all, there.all) < minSample/2 && now < c.move.from+c.cfg.HoldMax
	return !settling && !awaitsCalls
}

// stepSplit shifts a part of the calls to the side that serves better.
func (c *class) stepSplit(now time.Duration, v *verdict) {
	m, s := c.move, &c.move.split
	recovered := !m.fromOverload() && v.symptoms == 0
	returnedTooMuch := v.improves != 0 && s.offered > 0
	m.from = now + settle
	switch {
	case m.mustShrink(v), recovered:
		c.part, s.stableSince, m.from = c.part/2, now, now
	case v.harms:
		c.part, s.stableSince = max(c.part+s.next(-1), c.part/2), now
	case returnedTooMuch: // the target's queue has grown over several steps, and needs time to drain
		c.part, s.stableSince, m.from = c.part+min(s.offered, few*minStep), now+2*c.cfg.HoldMax, m.from+2*settle
	case v.improves != 0:
		c.part, s.stableSince = c.part+s.next(1), now
	case v.there.bad > 0: // both sides are equally bad
		c.part, s.run = c.part-minStep, 0
	case now-s.stableSince >= c.cfg.HoldMax: // the degradation may be over, so some calls return
		step := max(minStep, s.offered/minBad)
		c.part, s.run, s.step, s.offered = c.part-step, 0, minStep, s.offered+step
	}
	if s.stableSince >= now {
		s.offered = 0
	}
}
