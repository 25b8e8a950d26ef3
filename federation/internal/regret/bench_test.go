//go:build bench

package regret

import (
	"flag"
	"fmt"
	"math"
	"testing"
)

var (
	firstSeed = flag.Uint64("first-seed", 1_000_000, "the first world; tune the rule only on seeds below the default")
	worlds    = flag.Uint64("worlds", 2000, "how many worlds to judge")
	each      = flag.Bool("each", false, "print the score of each world")
)

func TestBenchRegret(t *testing.T) {
	var all, opaque Summary
	var byRate [4]Summary
	for i := range *worlds {
		w := Generate(*firstSeed + i)
		s := w.Judge()
		if w.Opaque() {
			opaque.Add(s)
			continue
		}
		all.Add(s)
		byRate[int(math.Log10(w.rate/0.2))].Add(s)
		if *each {
			fmt.Printf("harm %.1f missed %.1f stay %.0f best %.0f %s\n", s.Harm(), s.Rule.Settled-s.Best.Settled, s.Stay.All, s.Best.All, w)
		}
	}
	fmt.Printf("regret_harm_percent %.2f\nregret_worst_harm_points %.1f\nregret_captured_percent %.1f\nregret_captured_from_onset_percent %.1f\n",
		all.HarmPercent(), all.WorstHarm, all.Captured().Settled, all.Captured().All)
	part := func(name string, m Summary) {
		fmt.Printf("%s: %d worlds, %.1f %% harmed, by %.1f points at worst, %.1f %% captured\n", name, m.Worlds, m.HarmPercent(), m.WorstHarm, m.Captured().Settled)
	}
	for i, m := range byRate {
		part(fmt.Sprintf("%g to %g calls a second", 0.2*math.Pow10(i), 2*math.Pow10(i)), m)
	}
	part("opaque, counted apart", opaque)
	if all.HarmPercent() > 1 || all.WorstHarm > 10 || all.Captured().Settled < 90 {
		t.Error("a goal is missed: at most 1 % harmed, by at most 10 points, and at least 90 % captured")
	}
}
