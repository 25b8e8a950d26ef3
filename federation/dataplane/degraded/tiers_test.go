package degraded_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

var regionalIllnesses = map[string]server{
	"all hang":  hangs,
	"all fail":  fails,
	"all slow":  always(2*time.Second, degraded.Served),
	"half hang": sometimes(0.5, hangs),
	"half fail": sometimes(0.5, fails),
}

// inTiers plays each illness with tiers of several sizes, whose clusters get 10 calls a second each.
func inTiers(t *testing.T, play func(t *testing.T, w *world, ill server)) {
	t.Helper()
	for name, ill := range regionalIllnesses {
		for _, size := range []int{2, 3, 6} {
			for seed := range uint64(3) {
				t.Run(fmt.Sprintf("%s in tiers of %d, seed %d", name, size, seed), func(t *testing.T) {
					w := newTiers(seed, 10*size, size, well, well)
					w.run(5 * time.Second)
					play(t, w, ill)
				})
			}
		}
	}
}

func TestATierThatFallsIllAsAWholeIsLeftAndRejoined(t *testing.T) {
	inTiers(t, func(t *testing.T, w *world, ill server) {
		w.setTiers(ill, well)
		if w.until(10*time.Second, left) == never {
			t.Fatal("the calls have not left within 10 s")
		}
		if r := w.run(20 * time.Second); r.badPercent() > 3 {
			t.Errorf("after the move: %+v", r)
		}
		w.setTiers(well, well)
		if w.until(time.Minute, home) == never {
			t.Error("the calls have not come back within a minute")
		}
	})
}

func TestTheFirstNeighborToRecoverGetsTheTiersCalls(t *testing.T) {
	inTiers(t, func(t *testing.T, w *world, ill server) {
		w.setTiers(ill, well)
		w.run(15 * time.Second)
		w.servers[1] = well
		w.run(50 * time.Second)
		if r := w.run(10 * time.Second); r.movedPercent() > 2 || r.badPercent() > 3 {
			t.Errorf("%+v", r)
		}
	})
}

func TestAWellNeighborComesBeforeTheNextTier(t *testing.T) {
	inTiers(t, func(t *testing.T, w *world, ill server) {
		w.setTiers(ill, well)
		w.servers[1] = well
		w.run(15 * time.Second)
		if r := w.run(10 * time.Second); r.movedPercent() > 2 || r.badPercent() > 5 {
			t.Errorf("%+v", r)
		}
	})
}

func TestAnIllTierSendsFewCallsToOneThatAnswersDifferently(t *testing.T) {
	inTiers(t, func(t *testing.T, w *world, ill server) {
		w.setTiers(ill, always(10*time.Millisecond, degraded.NotFound))
		if r := w.run(time.Minute); r.movedPercent() > 3 {
			t.Errorf("%+v", r)
		}
	})
}

func TestAnOverloadedTierSendsItsExcessToTheNext(t *testing.T) {
	for _, size := range []int{2, 3, 5} {
		for seed := range uint64(3) {
			w := newTiers(seed, 20*size, size, well, well)
			w.run(20 * time.Second)
			for i := range size {
				w.servers[i] = queue(15)
			}
			if r := w.run(2 * time.Minute); r.badPercent() > 5 {
				t.Errorf("tiers of %d, seed %d: %+v", size, seed, r)
			}
		}
	}
}
