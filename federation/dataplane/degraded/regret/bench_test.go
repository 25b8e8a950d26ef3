//go:build bench

package regret

import (
	"flag"
	"fmt"
	"math"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

const defaultFirstSeed, defaultWorlds = 1_000_000, 2000

var (
	firstSeed = flag.Uint64("first-seed", defaultFirstSeed, "the first world; tune the rule only on seeds below the default")
	worlds    = flag.Uint64("worlds", defaultWorlds, "how many worlds to judge")
	each      = flag.Bool("each", false, "print the score of each world")
)

func TestBenchRegret(t *testing.T) {
	t.Run("default", func(t *testing.T) {
		all, outages := benchRule("regret", federation.DegradedMoveOnFailure)
		wantFigures(t, &all, 53, 1.9)
		if wantFigures(t, &outages, 88, 0); all.MovedWithoutFailure > 0 {
			t.Errorf("%d calls have moved without a failure", all.MovedWithoutFailure)
		}
	})
	t.Run("returns", func(t *testing.T) {
		var all Summary
		for i := range *worlds / 4 {
			all.Add(GenerateReturn(*firstSeed + i).Judge(federation.DegradedMoveOnFailure))
		}
		fmt.Printf("regret_return_captured_percent %.1f\nregret_return_harm_percent %.1f\n", all.Captured().Settled, all.HarmPercent())
		if wantFigures(t, &all, 79, 0.2); all.MovedWithoutFailure > 0 {
			t.Errorf("%d calls have moved without a failure", all.MovedWithoutFailure)
		}
	})
	t.Run("Move", func(t *testing.T) {
		all, outages := benchRule("regret_move", federation.DegradedMove)
		wantFigures(t, &all, 57, 9.7)
		wantFigures(t, &outages, 95, 100)
	})
}

// wantFigures holds the default worlds to the percentages of docs/benchmarks.md, rounded as they are there.
func wantFigures(t *testing.T, s *Summary, captured, harmed float64) {
	t.Helper()
	if *firstSeed != defaultFirstSeed || *worlds != defaultWorlds {
		return
	}
	if math.Round(s.Captured().Settled) < captured || math.Round(10*s.HarmPercent()) > math.Round(10*harmed) {
		t.Errorf("%.1f %% captured and %.1f %% harmed, want %g and %g", s.Captured().Settled, s.HarmPercent(), captured, harmed)
	}
}

// benchRule prints one rule's figures, with a prefix.
func benchRule(prefix string, action federation.DegradedAction) (all, outages Summary) {
	var opaque Summary
	var byRate [4]Summary
	for i := range *worlds {
		w := Generate(*firstSeed + i)
		s := w.Judge(action)
		all.Add(s)
		byRate[int(math.Log10(w.rate/0.2))].Add(s)
		if s.Outage {
			outages.Add(s)
		}
		if w.Opaque() {
			opaque.Add(s)
		}
		if *each {
			fmt.Printf("harm %.1f missed %.1f stay %.0f best %.0f unasked %d outage %t %s\n",
				s.Harm(), s.Rule.Settled-s.Best.Settled, s.Stay.All, s.Best.All, s.MovedWithoutFailure, s.Outage, w)
		}
	}
	fmt.Printf("%s_moved_without_failure %d\n", prefix, all.MovedWithoutFailure)
	line := func(name string, value float64) { fmt.Printf("%s_%s %.1f\n", prefix, name, value) }
	line("outage_captured_percent", outages.Captured().Settled)
	line("harm_percent", all.HarmPercent())
	line("worst_harm_points", all.WorstHarm)
	line("captured_percent", all.Captured().Settled)
	line("captured_from_onset_percent", all.Captured().All)
	part := func(name string, m Summary) {
		fmt.Printf("%s: %d worlds, %.1f %% harmed, by %.1f points at worst, %.1f %% captured\n", name, m.Worlds, m.HarmPercent(), m.WorstHarm, m.Captured().Settled)
	}
	for i, m := range byRate {
		part(fmt.Sprintf("%g to %g calls a second", 0.2*math.Pow10(i), 2*math.Pow10(i)), m)
	}
	part("outages", outages)
	part("a wrong answer may look right", opaque)
	return all, outages
}
