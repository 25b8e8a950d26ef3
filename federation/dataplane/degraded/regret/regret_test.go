//go:build !race

package regret

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

func TestASeedDecidesTheScore(t *testing.T) {
	for seed := range uint64(5) {
		if a, b := Generate(seed).Judge(federation.DegradedMove), Generate(seed).Judge(federation.DegradedMove); a != b || a.Best.All > a.Stay.All {
			t.Errorf("seed %d: %+v, and then %+v", seed, a, b)
		}
	}
}

func TestTheJudgeKnowsWhatNoProxyCan(t *testing.T) {
	w := Generate(1)
	w.loop = loop{}
	w.rate, w.gateways, w.noise, w.routes = 20, 1, 0, []route{{weight: 1}}
	w.illness = illness{symptom: fails, scope: allCalls, share: 0.3, lasts: scored, period: scored}
	w.standbys = []standby{{kind: stale, share: 1}}
	if s := w.Judge(federation.DegradedMove); !w.Opaque() || s.Harm() < 50 || s.Best != s.Stay {
		t.Errorf("a standby with wrong bodies: %+v", s)
	}
	w.standbys = []standby{{kind: well}}
	if s := w.Judge(federation.DegradedMove); w.Opaque() || s.Harm() > -20 || s.Best.All > 0 {
		t.Errorf("a standby that is well: %+v", s)
	}
}

// The bounds keep what degraded: Move achieves.
func TestTheRuleBeatsStaying(t *testing.T) {
	var all Summary
	for seed := range uint64(300) {
		w := Generate(500_000 + seed)
		if w.Opaque() {
			continue
		}
		s := w.Judge(federation.DegradedMove)
		if all.Add(s); s.Harm() > harmless {
			t.Logf("%.1f points worse than staying: %s", s.Harm(), w)
		}
	}
	t.Logf("%.1f %% of %d worlds harmed, by %.1f points at worst; %.1f %% captured", all.HarmPercent(), all.Worlds, all.WorstHarm, all.Captured().Settled)
	if all.HarmPercent() > 4 || all.WorstHarm > 15 || all.Captured().Settled < 75 {
		t.Error("want at most 4 %, at most 15 points, and at least 75 %")
	}
}

func TestByDefaultNoCallMovesWithoutAFailureAndOutagesAreLeft(t *testing.T) {
	var outages Summary
	for seed := range uint64(300) {
		w := Generate(500_000 + seed)
		if w.rate > 100 { // these take most of the time, and bench-regret has them
			continue
		}
		s := w.Judge(federation.DegradedMoveOnFailure)
		if s.MovedWithoutFailure > 0 {
			t.Errorf("%d calls have moved: %s", s.MovedWithoutFailure, w)
		}
		if s.Outage {
			outages.Add(s)
		}
	}
	if got := outages.Captured().Settled; outages.Worlds < 5 || got < 85 {
		t.Errorf("%.1f %% of %d outages captured, want 85 %%", got, outages.Worlds)
	}
}

func TestFourWorkersLoseLittleTimeToAHang(t *testing.T) {
	for seed := range uint64(48) {
		w := &World{seed: seed, rate: 40, gateways: 1 + int(seed%2), pooled: true, routes: []route{{weight: 1, write: seed%4 > 1}}, latency: 20 * time.Millisecond,
			deadline: time.Second, timeout: 10 * time.Second, onset: 15 * time.Second, standbys: []standby{{kind: well}},
			illness: illness{symptom: hangs, scope: allCalls, share: 1, lasts: scored, period: scored}, loop: loop{workers: 4, think: 80 * time.Millisecond, tcp: seed%3 == 0}}
		var lost time.Duration
		for q, a := range w.calls(w.requests(), newFleet(w, federation.DegradedMoveOnFailure).serve) {
			if a.failed() {
				lost += max(0, min(q.at+a.took, w.onset+90*time.Second)-max(q.at, w.onset+grace))
			}
		}
		if percent := 100 * lost.Seconds() / (4 * 80); percent > 25 {
			t.Errorf("%.1f %% of their time: %s", percent, w)
		}
	}
}

// Gateways tell each other rounded durations.
func TestAnswersJustWithinTheObjectiveMoveNoCall(t *testing.T) {
	for limit := 300 * time.Millisecond; limit < 9*time.Second; limit += limit / 10 {
		w := &World{seed: 1, rate: 5, gateways: 8, pooled: true, routes: []route{{weight: 1}}, latency: time.Millisecond, objective: true,
			deadline: limit, timeout: 10 * time.Second, onset: time.Minute, standbys: []standby{{kind: well}},
			illness: illness{symptom: slows, scope: allCalls, share: 1, delay: limit - 20*time.Millisecond, lasts: scored, period: scored}}
		if moved := w.Judge(federation.DegradedMoveOnFailure).MovedWithoutFailure; moved > 0 {
			t.Errorf("%d calls have moved: %s", moved, w)
		}
	}
}
