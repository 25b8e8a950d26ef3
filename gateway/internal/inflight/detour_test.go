package inflight

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation/degraded"
)

func TestADetourEndsInAPauseOnceItsHomeIsBack(t *testing.T) {
	const s, never = time.Second, time.Hour
	for name, c := range map[string]struct {
		relayed         bool
		pause, linkHeld time.Duration
		// from and until bound its end; the home is back after a minute.
		from, until time.Duration
	}{
		"it is idle":      {false, 2 * s, never, 60 * s, 63 * s},
		"it is busy":      {false, 150 * time.Millisecond, never, 64 * s, 67 * s},
		"it never pauses": {false, 90 * time.Millisecond, never, never, never},
		"it is relayed":   {true, 2 * s, never, 75 * s, 78 * s},
		"the link flaps":  {true, 2 * s, 10 * s, never, never},
	} {
		synctest.Test(t, func(t *testing.T) {
			var all Detours
			began, ended, probes := time.Now(), never, 0
			all.Add(&Detour{Home: Home{Relayed: c.relayed}, Pause: func() time.Duration { return time.Since(began) % c.pause }, End: func() { ended = time.Since(began) }})
			back := func(Home) bool {
				return time.Since(began) >= time.Minute && time.Since(began)%(c.linkHeld+2*s) < c.linkHeld
			}
			ctx, stop := context.WithTimeout(t.Context(), 5*time.Minute)
			defer stop()
			all.Run(ctx, Homes{Trusted: back, Reachable: func(h Home) bool { return !h.Relayed || back(h) }, Probe: func(_ context.Context, d *Detour) degraded.Recall {
				if probes++; back(d.Home) {
					return degraded.RecallAll
				}
				return degraded.RecallNone
			}})
			if ended < c.from || ended > c.until || probes > 61 {
				t.Errorf("%s: it has ended after %s and %d probes", name, ended, probes)
			}
		})
	}
}
