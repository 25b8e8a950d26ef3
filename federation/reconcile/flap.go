package reconcile

import (
	"maps"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// A service port flaps once its ready endpoints have risen and fallen again flapAfter times, each within
// flapWithin of the previous fall: faster than 0.4 Hz.
const flapAfter, flapWithin = 2, 2500 * time.Millisecond

// The load and error rate of a flapping port jump with every flap. They are announced only every
// flapMeasures, unless the load has risen by flapLoad thousandths.
const flapMeasures, flapLoad = 10 * time.Second, 100

// flaps damps the health that we announce, as every change costs a signed message to each cluster. For a
// flapping port it announces the lowest recent count of ready endpoints. So a fall is never delayed, and
// a rise by flapWithin at most. The zero value is ready.
type flaps struct {
	ports map[federation.ServicePort]*flap
}

type flap struct {
	ready    uint32        // at the last look
	risen    bool          // since the last fall
	fell     time.Duration // when that was
	relapses int           // falls in a row that have soon followed a rise
	low      federation.Health
	lowAt    time.Duration // when it was last as low
	measured time.Duration // when low had its load and error rate
}

// damp returns the health to announce, and does not change own. It never hides the last endpoint of a
// service that no other cluster exports (sole), as its callers have nowhere else to go.
func (all *flaps) damp(own map[federation.ServicePort]federation.Health, sole func(federation.ServiceName) bool, now time.Duration) map[federation.ServicePort]federation.Health {
	if all.ports == nil {
		all.ports = map[federation.ServicePort]*flap{}
	}
	maps.DeleteFunc(all.ports, func(port federation.ServicePort, _ *flap) bool { _, exported := own[port]; return !exported })
	told, copied := own, false
	for port, h := range own {
		f := all.ports[port]
		if f == nil {
			f = &flap{ready: h.Ready, low: h}
			all.ports[port] = f
		}
		if f.look(h, now) && (f.low.Ready > 0 || !sole(port.Service)) {
			if !copied {
				told, copied = maps.Clone(own), true
			}
			told[port] = f.low
		}
	}
	return told
}

// look says whether the port flaps.
func (f *flap) look(h federation.Health, now time.Duration) bool {
	if now-f.fell > flapWithin {
		f.relapses, f.risen = 0, false
	}
	switch {
	case h.Ready > f.ready:
		f.risen = true
	case h.Ready < f.ready:
		if f.risen {
			f.relapses++
		}
		f.risen, f.fell = false, now
	}
	flapping := f.relapses >= flapAfter
	if f.ready = h.Ready; h.Ready <= f.low.Ready || now-f.lowAt > flapWithin {
		if f.lowAt = now; !flapping || !h.SameCounts(f.low) || int(h.Load.PerMille) >= int(f.low.Load.PerMille)+flapLoad || now-f.measured >= flapMeasures {
			f.low, f.measured = h, now
		}
	}
	return flapping
}
