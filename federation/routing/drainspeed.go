package routing

import (
	"cmp"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// homecoming is the ramp on which a port's traffic returns after a drain, which is gone by then.
type homecoming struct {
	// promised is the ramp of the drains in force; 0 is none.
	promised time.Duration
	// ramp is that of a drain that has ended, and holds until a time.
	ramp, until time.Duration
}

// followDrains replaces the policy's ramp and connection drain by those of the drains. A port has one ramp, so the fastest counts.
func (w *weighing) followDrains(d *Decision, was, next *course) {
	if len(next.cause.drained) < len(was.cause.drained) && was.homecoming.promised > 0 {
		// The gateways' steps trail those of routing.
		next.homecoming = homecoming{ramp: was.homecoming.promised, until: w.now + 2*was.homecoming.promised + w.rules.Spill.Dwell}
	} else if w.now < was.homecoming.until && next.cause.equal(was.cause) { // a new rule, such as an undo, has its own ramp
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
	w.rules.Spill.Ramp = cmp.Or(out, next.homecoming.ramp, w.rules.Spill.Ramp)
	d.Spill = w.rules.Spill
}

// shortest takes 0 for unset.
func shortest[D ~int64](a, b D) D { return min(cmp.Or(a, b), cmp.Or(b, a)) }
