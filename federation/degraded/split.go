package degraded

import "time"

// A target that is well with few calls and bad with many is overloaded. A queue shows that late, and goes on showing it
// while it drains, so a ramp would hand the load back and forth. The part that moves is then found by bisection instead.

const (
	// After each step the calls of the first settle are ignored, and those of the next observe decide.
	settle, observe = 2 * time.Second, 3 * time.Second
	// A split stays for dwell before the target is offered more. After an offer that has failed it stays for maxDwell.
	dwell, maxDwell = 20 * time.Second, 40 * time.Second
	minStep         = 0.04
)

// split is the search for the part of its calls that an overloaded target cannot take. The zero value is none.
type split struct {
	step float64
	// run counts the steps in one direction: away if it is positive.
	run int
	// from is when the calls begin that decide the next step.
	from time.Duration
	// calm is since when neither side has been worse, and dwell how long it must last.
	calm, dwell time.Duration
	// offers counts the steps back since then.
	offers int
}

// divide starts the search half-way between a part that is too small and all.
func (t *Target) divide(now time.Duration, tooSmall float64) {
	t.move.part, t.move.away = (tooSmall+1)/2, false
	t.move.split = split{step: max((1-tooSmall)/4, minStep), from: now + settle, calm: now, dwell: dwell}
}

// balance takes the next step, if it is due.
func (t *Target) balance(now time.Duration) {
	m, s := t.measure, &t.move.split
	if now < s.from+observe+m.limit {
		return
	}
	here, there := m.recent(t.log.since(s.from), maxCalls, now), tally{}
	for o := range t.others() {
		there = there.plus(m.recent(o.log.since(s.from), maxCalls, now))
	}
	differs := differ(here, there) >= likely
	if !differs && here.all < t.move.window() && now-s.from < dwell {
		return
	}
	s.from = now + settle
	switch hereWorse := differs && worse(here, there); {
	case hereWorse && s.offers > 0: // the queue has been growing for some offers
		t.move.part += min(3*s.step, 0.25)
		s.step, s.run, s.offers, s.from = minStep, 0, 0, s.from+observe
		s.calm, s.dwell = now, maxDwell
	case hereWorse:
		t.move.part += s.next(1)
		t.move.found, s.calm = here.share(), now
	case differs && worse(there, here):
		t.move.part -= s.next(-1)
		s.calm, s.offers = now, 0
	case now-s.calm >= s.dwell:
		s.offers++
		s.step = minStep * float64(max(1, s.offers-5))
		t.move.part -= s.step
	}
}

// next returns the size of a step in a direction. It halves at a turn, and grows from the third step on.
func (s *split) next(direction int) float64 {
	switch run := s.run * direction; {
	case run < 0:
		s.step, s.run = max(s.step/2, minStep), 0
	case run >= 2:
		s.step *= 1.5
	}
	s.run += direction
	return s.step
}
