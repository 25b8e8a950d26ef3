package tunnel

import (
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestASweepSpreadsItsPingsOverAQuarterOfItsInterval(t *testing.T) {
	for _, n := range []int{3, 64, 9000} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			tunnels := make([]*Tunnel, n)
			for i := range tunnels { // whose PINGs go nowhere
				tunnels[i] = New(nil, Config{}, Hooks{}, func() time.Duration { return idleProbe + time.Since(began) })
				tunnels[i].out.Close(ErrClosed)
			}
			Sweep(t.Context(), tunnels, 4*time.Second, time.Second)
			if took := time.Since(began); took > time.Second {
				t.Errorf("%d tunnels took %s", n, took)
			}
			together := map[time.Duration]int{}
			for _, one := range tunnels {
				together[one.probe.sent]++
			}
			if most := slices.Max(slices.Collect(maps.Values(together))); most != min(n, sweepAtOnce) || together[0] > 0 {
				t.Errorf("of %d tunnels %d were asked at once, and %d never", n, most, together[0])
			}
		})
	}
}
