package degraded

import "time"

// Others that were well with few calls and are bad with all may be too small. A queue shows that late, and goes on
// showing it while it drains, so the part that they can take is found by bisection.

// split is the search for that part.
type split struct {
	step float64
	// run counts the steps in one direction: away if it is positive.
	run int
	// from is when the calls begin that judge the latest step.
	from time.Duration
	// stableSince is since when no side has been worse.
	stableSince time.Duration
	// offered is the part that has been given back since.
	offered float64
}

func newSplit(now time.Duration) *split {
	return &split{step: 0.125, from: now + settle, stableSince: now}
}

// review takes the next step, if one is due. The search ends when all calls have moved, or nearly none.
func (s *split) review(q *evaluation, now time.Duration, fromOverload bool) decision {
	here := q.here(s.from, now)
	there, other := q.there(s.from, now, maxCalls)
	v := weigh(q, &here, &there)
	// The moved calls fare worse, and overload on both sides does not explain it.
	mustShrink := v.broken || v.harms && !fromOverload
	settling := now < s.from+settle+defaultLimit+min(q.limit, noAnswer)
	awaitsCalls := min(here.All, there.All) < minSample/2 && now < s.from+q.group.cfg.HoldMax
	if cannotWait := mustShrink && here.All >= few; !cannotWait && (settling || awaitsCalls) {
		return decision{}
	}
	switch part := s.shifted(q, now, &v, mustShrink || !fromOverload && v.symptoms == 0); {
	case part >= 1:
		return decision{action: leave, onset: now - 2*settle, from: now, symptoms: v.improves}
	case part >= minStep:
		return decision{action: resize, part: part}
	case v.symptoms == 0:
		return decision{action: trust}
	}
	return v.stays(other)
}

// shifted returns the part that goes elsewhere after a step towards the side that serves better.
func (s *split) shifted(q *evaluation, now time.Duration, v *verdict, halve bool) float64 {
	part, calm := q.part, q.group.cfg.HoldMax
	switch s.from = now + settle; {
	case halve:
		part, s.stableSince, s.from = part/2, now, now
	case v.harms:
		part, s.stableSince = max(part+s.next(-1), part/2), now
	case v.improves != 0 && s.offered > 0: // the target's queue has grown over several steps, and needs time to drain
		part, s.stableSince, s.from = part+min(s.offered, few*minStep), now+2*calm, s.from+2*settle
	case v.improves != 0:
		part, s.stableSince = part+s.next(1), now
	case v.there.Bad > 0: // both sides are equally bad
		part, s.run = part-minStep, 0
	case now-s.stableSince >= calm: // the degradation may be over, so some calls return
		step := max(minStep, s.offered/minBad)
		part, s.run, s.step, s.offered = part-step, 0, minStep, s.offered+step
	}
	if s.stableSince >= now {
		s.offered = 0
	}
	return part
}

// next returns a step in a direction. It halves at a turn, and grows from the fourth in a row on.
func (s *split) next(direction int) float64 {
	switch run := s.run * direction; {
	case run < 0:
		s.step, s.run = max(s.step/2, minStep), 0
	case run >= few:
		s.step += minStep
	}
	s.run += direction
	return s.step * float64(direction)
}
