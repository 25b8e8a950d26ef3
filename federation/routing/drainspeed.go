package routing

import (
	"cmp"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// homecoming remembers a drain's ReturnRamp for one port, because the drain no longer exists when the traffic returns.
type homecoming struct {
	// promised is the shortest ReturnRamp of the active drains, or 0 if none sets one.
	promised time.Duration
	// ramp is the ReturnRamp of a drain that has ended, and until is when it stops applying.
	ramp, until time.Duration
}

// followDrains replaces the policy's ramp and connection drain by those of the drains. A port has one ramp, so the fastest counts.
func (w *weighing) followDrains(d *Decision, was, next *course) {
	// A ramp stays in effect for longer than its duration, because gateways shift traffic later than routing does.
	begin := func(ramp time.Duration) homecoming {
		return homecoming{ramp: ramp, until: w.now + 2*ramp + w.rules.Spill.Dwell}
	}
	switch {
	case len(next.cause.drained) < len(was.cause.drained) && was.homecoming.promised > 0:
		next.homecoming = begin(was.homecoming.promised)
	case was.adopted && was.homecoming.ramp > 0 && was.homecoming.ramp != w.rules.Spill.Ramp:
		next.homecoming = begin(was.homecoming.ramp)
	case w.now < was.homecoming.until && next.cause.equal(was.cause): // a new rule, such as an undo, has its own ramp
		next.homecoming = homecoming{ramp: was.homecoming.ramp, until: was.homecoming.until}
	}
	var out time.Duration
	for _, cluster := range next.cause.drained {
		for i := range w.in.Drains {
			drain := &w.in.Drains[i]
			if !drain.Covers(w.in.Members[cluster], w.port.Service) {
				continue
			}
			if was.share(cluster) > 0 {
				out = shortest(out, cmp.Or(drain.Ramp, w.rules.Spill.Ramp))
			}
			next.homecoming.promised = shortest(next.homecoming.promised, drain.ReturnRamp)
			d.ConnectionDrain = shortest(d.ConnectionDrain, federation.ConnectionDrain(drain.CloseAfter)) // NeverDrain is negative, and stays
		}
	}
	if next.homecoming.until > 0 {
		w.wake(next.homecoming.until)
	}
	w.rules.Spill.Ramp = cmp.Or(shortest(out, w.followRamp), next.homecoming.ramp, w.rules.Spill.Ramp)
	d.Spill = w.rules.Spill
}

// shortest returns the smaller of a and b, ignoring a value of 0, which means unset.
func shortest[D ~int64](a, b D) D { return min(cmp.Or(a, b), cmp.Or(b, a)) }
