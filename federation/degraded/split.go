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

// balance takes the next step, if it is due.
func (c *class) balance(now time.Duration, v *verdict, here, there *tally, other string) {
	m, s := c.move, &c.move.split
	settling := now < m.from+settle+defaultLimit+min(c.limit, noAnswer)
	fewCalls := min(here.all, there.all) < minSample/2 && now < m.from+c.cfg.HoldMax
	overloaded := m.found.slow[Served] > 0 // only then can calls that come back do harm
	urgent := v.broken || v.harms && !overloaded
	if (settling || fewCalls) && (!urgent || here.all < few) {
		return
	}
	switch m.from = now + settle; {
	case urgent, !overloaded && v.symptoms == 0:
		c.part, s.stableSince, m.from = c.part/2, now, now
	case v.harms:
		c.part, s.stableSince = max(c.part+s.next(-1), c.part/2), now
	case v.improves != 0 && s.offered > 0: // the queue has been growing for some offers, and takes a while to drain
		c.part, s.stableSince, m.from = c.part+min(s.offered, few*minStep), now+2*c.cfg.HoldMax, m.from+2*settle
	case v.improves != 0:
		c.part, s.stableSince = c.part+s.next(1), now
	case v.there.bad > 0: // both are as bad
		c.part, s.run = c.part-minStep, 0
	case now-s.stableSince >= c.cfg.HoldMax: // the degradation may be over
		step := max(minStep, s.offered/minBad)
		c.part, s.run, s.step, s.offered = c.part-step, 0, minStep, s.offered+step
	}
	if s.stableSince >= now {
		s.offered = 0
	}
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
