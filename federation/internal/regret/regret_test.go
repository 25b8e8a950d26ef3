//go:build !race

package regret

import "testing"

func TestASeedDecidesTheScore(t *testing.T) {
	for seed := range uint64(5) {
		if a, b := Generate(seed).Judge(), Generate(seed).Judge(); a != b || a.Best.All > a.Stay.All {
			t.Errorf("seed %d: %+v, and then %+v", seed, a, b)
		}
	}
}

func TestTheJudgeKnowsWhatNoProxyCan(t *testing.T) {
	w := Generate(1)
	w.rate, w.gateways, w.noise, w.routes = 20, 1, 0, []route{{weight: 1}}
	w.illness = illness{symptom: fails, scope: allCalls, share: 0.3, lasts: scored, period: scored}
	w.standbys = []standby{{kind: stale, share: 1}}
	if s := w.Judge(); !w.Opaque() || s.Harm() < 50 || s.Best != s.Stay {
		t.Errorf("a standby with wrong bodies: %+v", s)
	}
	w.standbys = []standby{{kind: well}}
	if s := w.Judge(); w.Opaque() || s.Harm() > -20 || s.Best.All > 0 {
		t.Errorf("a standby that is well: %+v", s)
	}
}

// The bounds keep what the rule achieves. docs/benchmarks.md has the goals, which are stricter.
func TestTheRuleBeatsStaying(t *testing.T) {
	var all Summary
	for seed := range uint64(300) {
		w := Generate(500_000 + seed)
		if w.Opaque() {
			continue
		}
		s := w.Judge()
		if all.Add(s); s.Harm() > harmless {
			t.Logf("%.1f points worse than staying: %s", s.Harm(), w)
		}
	}
	t.Logf("%.1f %% of %d worlds harmed, by %.1f points at worst; %.1f %% captured", all.HarmPercent(), all.Worlds, all.WorstHarm, all.Captured().Settled)
	if all.HarmPercent() > 4 || all.WorstHarm > 15 || all.Captured().Settled < 75 {
		t.Error("want at most 4 %, at most 15 points, and at least 75 %")
	}
}
