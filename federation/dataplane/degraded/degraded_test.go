package degraded_test

import (
	"cmp"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

const seeds = 20

var noPolicy federation.DegradedPolicy

func objectives(availability uint32, p99 time.Duration) federation.DegradedPolicy {
	return federation.DegradedPolicy{Objectives: federation.Objectives{Availability: availability, LatencyP99: p99}}
}

func left(r result) bool { return r.movedPercent() >= 90 }
func home(r result) bool { return r.movedPercent() == 0 }

// spread returns the median and the largest of one figure for each seed.
func spread[T float64 | time.Duration](all []T) (median, most T) {
	slices.Sort(all)
	return all[len(all)/2], all[len(all)-1]
}

func TestAnIllClusterIsLeftAndRejoined(t *testing.T) {
	for name, c := range map[string]struct {
		ill    server
		policy federation.DegradedPolicy
		client func(*world) request
	}{
		"it hangs":                        {ill: hangs},
		"it hangs, and nobody gives up":   {ill: hangs, client: clients(1, 1, never)},
		"it hangs, and clients are hasty": {ill: hangs, client: clients(1, 1, 300*time.Millisecond)},
		"it needs 2 s":                    {ill: always(2*time.Second, degraded.Served)},
		"it misses its latency":           {ill: always(500*time.Millisecond, degraded.Served), policy: objectives(0, 300*time.Millisecond)},
		"all fail":                        {ill: fails},
		"all are refused":                 {ill: always(0, degraded.Refused)},
		"all are dropped":                 {ill: always(0, degraded.Dropped)},
		"a fifth fail":                    {ill: sometimes(0.2, fails)},
		"a fifth fail, with an objective": {ill: sometimes(0.2, fails), policy: objectives(999_000, 0)},
		"half hang":                       {ill: sometimes(0.5, hangs), client: clients(5, 1000, 3*time.Second)},
		"one path of three fails":         {ill: only(degraded.Kind{Path: 1}, fails), client: clients(1, 3, 3*time.Second)},
	} {
		t.Run(name, func(t *testing.T) {
			for _, rate := range []int{20, 500} {
				var leave, back []time.Duration
				var bad []float64
				for seed := range uint64(max(2, seeds*20/rate)) {
					w := newWorld(seed, rate, c.policy, well, well, well)
					if c.client != nil {
						w.client = c.client
					}
					w.run(5 * time.Second)
					w.servers[0] = c.ill
					onset := w.now
					leave = append(leave, w.until(30*time.Second, left))
					w.run(onset + 10*time.Second - w.now)
					r := w.run(time.Minute)
					if bad = append(bad, r.badPercent()); r.at[2] > 0 {
						t.Errorf("seed %d: %d calls have passed over a cluster that is well", seed, r.at[2])
					}
					w.servers[0] = well
					back = append(back, w.until(2*time.Minute, home))
				}
				usualLeave, longestLeave := spread(leave)
				_, worst := spread(bad)
				_, longestBack := spread(back)
				t.Logf("%d calls a second: left after %s (%s at most), %.1f %% bad at most, back after %s at most", rate, usualLeave, longestLeave, worst, longestBack)
				if usualLeave > 6*time.Second || worst > 2 || longestBack > time.Minute {
					t.Error("want 6 s, 2 % and 60 s")
				}
			}
		})
	}
}

func TestHarmlessWorkloadsMoveNothing(t *testing.T) {
	report := always(2500*time.Millisecond, degraded.Served)
	for name, c := range map[string]struct {
		all    server
		client func(*world) request
		policy federation.DegradedPolicy
		// atFirst is the percentage for the first minute, where that is not 1: it takes a dozen calls to find two
		// failures that no client or path gives away.
		atFirst float64
		// repeated is the percentage where a comparison costs nothing, and so comes every few seconds.
		repeated float64
	}{
		"long polls":                       {all: always(25*time.Second, degraded.Served), client: clients(5, 1, time.Minute)},
		"long polls that clients end":      {all: hangs, client: clients(5, 1, 10*time.Second)},
		"long polls among quick requests":  {all: only(degraded.Kind{Path: 1}, hangs), client: clients(5, 3, 10*time.Second)},
		"one-way connections":              {all: hangs, client: clients(5, 1, never)},
		"a slow report":                    {all: only(degraded.Kind{Path: 1}, report), client: clients(5, 10, time.Minute)},
		"a slow report, with an objective": {all: only(degraded.Kind{Path: 1}, report), client: clients(5, 10, time.Minute), policy: objectives(999_000, 800*time.Millisecond)},
		"slow reports on many paths":       {all: sometimes(0.1, report), client: clients(5, 1000, time.Minute)},
		"a client that cancels":            {all: only(degraded.Kind{Client: 1}, hangs), client: clients(3, 1000, 400*time.Millisecond)},
		"one client's bad requests":        {all: only(degraded.Kind{Client: 1}, fails), client: clients(4, 1000, time.Minute)},
		"bad requests behind an ingress":   {all: sometimes(0.3, fails), atFirst: 1.5},
		"a few errors":                     {all: sometimes(0.03, fails)},
		"all fail":                         {all: fails, repeated: 4},
		"a fifth fail":                     {all: sometimes(0.2, fails), atFirst: 1.5},
		"all hang":                         {all: hangs},
	} {
		t.Run(name, func(t *testing.T) {
			var first []float64
			var all float64
			for seed := range uint64(seeds) {
				w := newWorld(seed, 20, c.policy, c.all, c.all, c.all)
				if c.client != nil {
					w.client = c.client
				}
				minute, rest := w.run(time.Minute), w.run(4*time.Minute)
				first, all = append(first, minute.movedPercent()), all+(minute.movedPercent()+4*rest.movedPercent())/5/seeds
			}
			usualFirst, worstFirst := spread(first)
			t.Logf("moved %.2f %% in the first minute (%.2f at most), and %.2f %% in all", usualFirst, worstFirst, all)
			if usualFirst > cmp.Or(c.repeated, c.atFirst, 1) || all > cmp.Or(c.repeated, 1) {
				t.Error("want 1 %")
			}
		})
	}
}

func TestAHarmlessWorkloadHidesNoIllness(t *testing.T) {
	for name, usual := range map[string]server{
		"one client's bad requests": only(degraded.Kind{Client: 1}, fails),
		"long polls":                only(degraded.Kind{Path: 1}, hangs),
		"errors":                    sometimes(0.15, fails),
		"slow answers":              always(1200*time.Millisecond, degraded.Served),
	} {
		for illness, ill := range map[string]server{"fails": fails, "hangs": hangs} {
			var leave, back []time.Duration
			for seed := range uint64(seeds) {
				w := newWorld(seed, 20, noPolicy, usual, usual)
				w.client = clients(4, 4, 10*time.Second)
				w.run(time.Minute + time.Duration(seed)*time.Second)
				w.servers[0] = ill
				leave = append(leave, w.until(time.Minute, left))
				w.run(time.Minute)
				w.servers[0] = usual
				back = append(back, w.until(5*time.Minute, home))
			}
			usualLeave, longest := spread(leave)
			usualBack, longestBack := spread(back)
			t.Logf("%s, then it %s: left after %s (%s at most), back after %s (%s)", name, illness, usualLeave, longest, usualBack, longestBack)
			if usualLeave > 15*time.Second || longest == never || usualBack > time.Minute || longestBack == never {
				t.Errorf("%s, then it %s: too slow", name, illness)
			}
		}
	}
}

func TestTrafficPassesOverAClusterThatIsAsIll(t *testing.T) {
	for name, ill := range map[string]server{"fails": fails, "hangs": hangs} {
		for seed := range uint64(seeds) {
			w := newWorld(seed, 20, noPolicy, ill, ill, well)
			w.run(12 * time.Second)
			if r := w.run(time.Minute); r.badPercent() > 2 {
				t.Errorf("%s, seed %d: %+v", name, seed, r)
			}
		}
	}
}

func TestTheFirstToRecoverGetsTheTraffic(t *testing.T) {
	w := newWorld(1, 20, noPolicy, fails, fails)
	w.run(time.Minute)
	w.servers[1] = well
	if took := w.until(time.Minute, left); took == never {
		t.Fatal("the calls stay where they fail")
	}
	w.servers[0], w.servers[1] = sometimes(0.2, fails), fails
	if took := w.until(2*time.Minute, func(r result) bool { return r.movedPercent() <= 10 }); took == never {
		t.Error("the calls stay where all of them fail")
	}
}

func TestOverloadedClustersSettleOnASplit(t *testing.T) {
	for _, c := range []struct{ first, second float64 }{{0.6, 0.6}, {0.3, 0.9}, {0.8, 0.5}, {0.6, 2}, {0.4, 0.4}} {
		for _, rate := range []int{20, 100} {
			var swings, bad []float64
			for seed := range uint64(4) {
				w := newWorld(seed, rate, noPolicy, queue(c.first*float64(rate)), queue(c.second*float64(rate)))
				w.run(time.Minute)
				var moved []float64
				var late float64
				for range 24 {
					r := w.run(10 * time.Second)
					moved, late = append(moved, r.movedPercent()), late+r.badPercent()/24
				}
				for i := range moved[1:] {
					swings = append(swings, math.Abs(moved[i+1]-moved[i]))
				}
				bad = append(bad, late)
			}
			usual, widest := spread(swings)
			_, worst := spread(bad)
			t.Logf("capacities of %v at %d calls a second: the split changes by %.0f points in 10 s (%.0f at most), %.0f %% bad at most", c, rate, usual, widest, worst)
			// A standby that can take all calls gets all, and gives them back by the ramp. Hardly any may be bad then.
			maxSwing, maxBad := 40.0, 30.0
			if c.second >= 1 {
				maxSwing, maxBad = 50, 3
			}
			if usual > 10 || widest > maxSwing || c.first+c.second > 1 && worst > maxBad {
				t.Errorf("capacities of %v at %d calls a second do not settle", c, rate)
			}
		}
	}
}

func TestObjectivesTightenTheThresholds(t *testing.T) {
	for name, c := range map[string]struct {
		ill    server
		policy federation.DegradedPolicy
	}{
		"availability": {sometimes(0.04, fails), objectives(999_000, 0)},
		"latency":      {sometimes(0.1, always(900*time.Millisecond, degraded.Served)), objectives(0, 800*time.Millisecond)},
	} {
		without, with := newWorld(1, 20, noPolicy, c.ill, well), newWorld(1, 20, c.policy, c.ill, well)
		if a, b := without.run(5*time.Minute).movedPercent(), with.run(5*time.Minute).movedPercent(); a > 1 || b < 60 {
			t.Errorf("%s: %.1f %% have moved without the objective, and %.1f %% with it", name, a, b)
		}
	}
}

func TestAPolicyThatIsOffMovesNothingAndStillReports(t *testing.T) {
	w := newWorld(1, 20, noPolicy, well, well)
	w.run(5 * time.Second)
	w.servers[0] = hangs
	w.until(time.Minute, left)
	w.group.SetPolicy(federation.DegradedPolicy{Off: true})
	if r := w.run(time.Minute); !home(r) {
		t.Errorf("%+v", r)
	}
	if d, _ := w.targets[0].Evidence(w.now); d.String() != "100 % of calls got no answer in the target, and no other cluster is known to do better" {
		t.Errorf("the evidence is %q", d)
	}
}

func TestEvidence(t *testing.T) {
	for want, servers := range map[string][]server{
		"100 % of calls got no answer in the target, 0 % in c1":                                                                                  {hangs, well},
		"100 % of calls failed in the target, 0 % in c1":                                                                                         {fails, well},
		"100 % of calls took longer than 1s in the target, 0 % in c1":                                                                            {always(2*time.Second, degraded.Served), well},
		"100 % of calls failed in the target, and no other cluster is known to do better; a move to c1 was refused: 100 % of calls failed there": {fails, fails},
		"": {hangs, hangs}, // it has never answered: these are long polls
	} {
		w := newWorld(1, 20, noPolicy, servers...)
		w.run(30 * time.Second)
		if d, ok := w.targets[0].Evidence(w.now); ok != (want != "") || ok && (d.String() != want || (d.Moved == 1000) != (d.Other != "")) {
			t.Errorf("%q with %d moved (%t), want %q", d, d.Moved, ok, want)
		}
		if _, ok := w.targets[0].Evidence(w.now + 3*time.Minute); ok {
			t.Errorf("%q outlives the traffic", want)
		}
	}
}

func TestAShortStallMovesNextToNothing(t *testing.T) {
	for seed := range uint64(seeds) {
		w := newWorld(seed, 20, noPolicy, well, well)
		w.run(5 * time.Second)
		thaw := w.now + 1500*time.Millisecond
		w.servers[0] = func(w *world, _ request) (time.Duration, degraded.Outcome) {
			return max(thaw-w.now, 0), degraded.Served
		}
		if r := w.run(time.Minute); r.at[1] > 2 {
			t.Errorf("seed %d: %d calls have moved", seed, r.at[1])
		}
	}
}

func TestAClusterThatWasIllLongAgoCanTakeOver(t *testing.T) {
	w := newWorld(1, 20, noPolicy, fails, well, well)
	w.run(10 * time.Second)
	w.servers[1] = fails
	w.run(10 * time.Second)
	w.servers[0] = well
	w.run(time.Minute)
	w.servers[0], w.servers[1] = fails, well
	if r := w.run(10 * time.Second); r.at[1] < 150 {
		t.Errorf("%+v", r)
	}
}

func TestAClusterThatHangsIsNotBetterThanOneThatFails(t *testing.T) {
	for seed := range uint64(seeds) {
		w := newWorld(seed, 20, noPolicy, sometimes(0.2, fails), hangs)
		w.client = clients(1, 1, time.Minute)
		if r := w.run(time.Minute); r.movedPercent() > 1 {
			t.Errorf("seed %d: %+v", seed, r)
		}
	}
}

func TestCallsWithoutAnAnswerHideNoFailures(t *testing.T) {
	for name, timeout := range map[string]time.Duration{"long polls": time.Minute, "cancelled calls": 500 * time.Millisecond} {
		usual := sometimes(0.2, hangs)
		w := newWorld(1, 20, noPolicy, usual, usual)
		w.client = clients(1, 1, timeout)
		w.run(time.Minute)
		w.servers[0] = func(w *world, r request) (time.Duration, degraded.Outcome) {
			if w.rng.Float64() < 0.3 {
				return fails(w, r)
			}
			return usual(w, r)
		}
		if w.until(time.Minute, left) == never {
			t.Errorf("%s: the calls stay", name)
		}
	}
}

func TestAOneWayServiceReturnsAfterRefusals(t *testing.T) {
	for _, outcome := range []degraded.Outcome{degraded.Canceled, degraded.Abandoned, degraded.Dropped} {
		oneWay := always(time.Second, outcome)
		for _, servers := range [][]server{{nil}, {nil, oneWay}} {
			servers[0] = always(0, degraded.Refused)
			w := newWorld(1, 20, noPolicy, servers...)
			w.run(5 * time.Second)
			w.servers[0] = oneWay
			w.run(time.Minute)
			if d, ill := w.targets[0].Evidence(w.now); ill {
				t.Errorf("outcome %d, %d clusters: %s", outcome, len(servers), d)
			}
		}
	}
}

func TestAHangIsReportedBeforeAnyClientGivesUp(t *testing.T) {
	for want, then := range map[string]server{
		"100 % of calls took longer than 5s in the target, and no other cluster is known to do better": hangs,
		"": sometimes(0.8, always(30*time.Second, degraded.Served)), // long polls
	} {
		w := newWorld(1, 20, noPolicy, well)
		w.client = clients(1, 1, time.Minute)
		w.run(5 * time.Second)
		w.servers[0] = then
		w.run(10 * time.Second)
		if d, ok := w.targets[0].Evidence(w.now); ok != (want != "") || ok && d.String() != want {
			t.Errorf("%q (%t), want %q", d, ok, want)
		}
	}
}

func TestAnIllnessThatBeginsEverywhereCostsFewCalls(t *testing.T) {
	for name, all := range map[string]server{"all fail": fails, "all hang": hangs, "half fail": sometimes(0.5, fails), "half hang": sometimes(0.5, hangs)} {
		var moved []float64
		for seed := range uint64(5 * seeds) {
			w := newWorld(seed, 20, noPolicy, well, well, well)
			w.run(5 * time.Second)
			w.servers = []server{all, all, all}
			r := w.run(30 * time.Second)
			moved = append(moved, float64(r.calls-r.at[0]))
		}
		usual, _ := spread(moved)
		most := 12.0
		if name == "all fail" { // a comparison then costs nothing, and comes every few seconds
			most = 24
		}
		// A comparison is a statistical test, and errs now and then.
		if rare := moved[len(moved)*98/100-1]; usual > most || rare > 60 {
			t.Errorf("%s: %.0f calls have moved, and %.0f at the 98th percentile; want %.0f and 60", name, usual, rare, most)
		}
	}
}

// A cluster's two gateways each see half of its 20 calls a second.
func TestAGatewayWithTenCallsASecondLeavesAHangWithinFiveSeconds(t *testing.T) {
	for seed := range uint64(seeds) {
		w := newWorld(seed, 10, noPolicy, well, always(200*time.Millisecond, degraded.Served))
		w.run(10 * time.Second)
		w.servers[0] = hangs
		w.run(5 * time.Second)
		if r := w.run(2 * time.Second); r.movedPercent() < 85 {
			t.Errorf("seed %d: %+v", seed, r)
		}
	}
}

// These are the two harmless workloads of the brownout benchmark that are hardest to tell from an illness.
func TestTwoGatewaysMoveFewCallsThatAreBadAtRandom(t *testing.T) {
	polls := func(w *world, _ request) (time.Duration, degraded.Outcome) {
		return time.Duration(w.rng.Int64N(int64(8 * time.Second))), degraded.Served
	}
	for name, c := range map[string]struct {
		before, then server
		want         float64 // percent, the median
	}{
		"long polls": {polls, polls, 1},
		// Each gateway needs about 10 of its 900 calls to see two of them fail.
		"a fifth fail everywhere": {well, sometimes(0.2, fails), 1.5},
	} {
		moved := make([]float64, 5*seeds)
		for seed := range uint64(2 * 5 * seeds) {
			w := newWorld(seed, 10, noPolicy, c.before, c.before)
			w.client = clients(1, 1, 15*time.Second)
			first := w.run(10 * time.Second)
			w.servers = []server{c.then, c.then}
			r := w.run(80 * time.Second)
			moved[seed/2] += 100 * float64(first.at[1]+r.at[1]) / float64(first.calls+r.calls) / 2
		}
		usual, _ := spread(moved)
		t.Logf("%s: %.2f %% have moved, and %.2f %% at the 90th percentile", name, usual, moved[len(moved)*9/10])
		if usual > c.want {
			t.Errorf("%s: want %.1f %%", name, c.want)
		}
	}
}

func TestAFirstCallThatFailsElsewhereEndsNoComparison(t *testing.T) {
	for seed := range uint64(seeds) {
		warm := false
		idle := func(w *world, r request) (time.Duration, degraded.Outcome) { // its pooled connections have gone stale
			if !warm {
				warm = true
				return fails(w, r)
			}
			return well(w, r)
		}
		w := newWorld(seed, 20, noPolicy, well, idle)
		w.run(10 * time.Second)
		w.servers[0] = sometimes(0.3, fails)
		if w.until(30*time.Second, left) == never {
			t.Errorf("seed %d: the calls stay", seed)
		}
	}
}

// Some calls in a row are for one path, which fails everywhere. Then come only others.
func TestABurstOfBadCallsOfOneKindMovesNothing(t *testing.T) {
	broken := degraded.Kind{Path: 2}
	for burst := 5; burst <= 20; burst++ {
		for seed := range uint64(seeds) {
			w := newWorld(seed, 25, noPolicy, only(broken, fails), only(broken, fails))
			w.client = func(*world) request { return request{degraded.Kind{Client: 1, Path: broken.Path}, time.Second} }
			w.run(time.Duration(burst) * time.Second / 25)
			w.client = clients(1, 1, time.Second)
			if r := w.run(5 * time.Second); !home(r) {
				t.Errorf("%d bad calls, seed %d: %.1f %% of the good ones went elsewhere", burst, seed, r.movedPercent())
			}
			if w.servers[0] = fails; w.until(15*time.Second, left) == never { // with the pause after a comparison
				t.Errorf("%d bad calls, seed %d: they hide a later illness", burst, seed)
			}
		}
	}
}

func TestAComparisonOfAClientThatHasLeftHidesNoIllness(t *testing.T) {
	for seed := range uint64(seeds) {
		w := newWorld(seed, 5, noPolicy, only(degraded.Kind{Client: 2}, fails), well)
		for _, client := range []uint32{2, 2, 2, 2, 2, 2, 1, 2, 2} {
			w.client = func(*world) request { return request{degraded.Kind{Client: client, Path: client}, time.Second} }
			w.run(time.Second / 5)
		}
		w.client, w.servers[0], w.rate = clients(1, 1, time.Second), fails, 25
		if w.until(5*time.Second, left) == never {
			t.Errorf("seed %d: the calls stay", seed)
		}
	}
}

func TestACuredClusterIsNotBlamedForItsOldCalls(t *testing.T) {
	for seed := range uint64(seeds) {
		w := newWorld(seed, 2, noPolicy, hangs, well)
		in := func(s degraded.State) func(result) bool {
			return func(result) bool { return w.targets[0].State() == s }
		}
		if w.until(time.Minute, in(degraded.OnTrial)) == never {
			t.Fatalf("seed %d: the cluster was not left", seed)
		}
		w.servers[0] = well
		if w.until(2*time.Minute, in(degraded.Trusted)) == never {
			t.Fatalf("seed %d: the cluster has not returned", seed)
		}
		if r := w.run(time.Minute); !home(r) || w.targets[0].State() != degraded.Trusted {
			t.Errorf("seed %d: after its return %.1f %% of the calls went elsewhere, and its state is %d", seed, r.movedPercent(), w.targets[0].State())
		}
	}
}
