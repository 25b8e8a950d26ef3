package degraded_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

var byDefault = federation.DegradedPolicy{FailuresOnly: true}

func lateAfter(p99 time.Duration) federation.DegradedPolicy {
	return federation.DegradedPolicy{FailuresOnly: true, Objectives: federation.Objectives{LatencyP99: p99}}
}

func (w *world) under(p federation.DegradedPolicy) *world {
	w.group.SetPolicy(p)
	return w
}

// movesWithoutMoreFailures generates services whose share of failures stays the same while all else changes, and describes the
// first of which a call moves. seen is what the gateway makes of an outcome.
func movesWithoutMoreFailures(policy federation.DegradedPolicy, seen func(degraded.Outcome) degraded.Outcome) string {
	for seed := range uint64(60) {
		w := newWorld(seed, []int{1, 5, 20, 100}[seed%4], policy, well, well)
		failing, writes := []float64{0, 0, 0.02, 0.1, 0.3}[seed%5], w.rng.Float64()
		w.client = func(w *world) request {
			return request{degraded.Kind{Path: 1 + w.rng.Uint32N(3), Write: w.rng.Float64() < writes}, time.Minute}
		}
		for phase := range 5 {
			share, idle := w.rng.Float64(), max(0, 3*w.rng.Float64()-2)
			changed := always(time.Duration(w.rng.Int64N(int64(9*time.Second)))>>w.rng.IntN(10), seen(degraded.OfStatus([]int{200, 302, 400, 401, 404, 429}[w.rng.IntN(6)])))
			w.idle = func(w *world) bool { return w.rng.Float64() < idle }
			w.servers[0] = func(w *world, r request) (time.Duration, degraded.Outcome) {
				if w.rng.Float64() < failing {
					return fails(w, r)
				}
				return sometimes(min(1, 2*share), changed)(w, r)
			}
			if r := w.run(time.Duration(1+w.rng.IntN(40)) * time.Second); !home(r) {
				return fmt.Sprintf("seed %d, phase %d: %+v", seed, phase, r)
			}
		}
	}
	return ""
}

// Invariant 8.
func TestNoCallMovesUnlessFailuresRise(t *testing.T) {
	asItIs := func(o degraded.Outcome) degraded.Outcome { return o }
	if moved := movesWithoutMoreFailures(byDefault, asItIs); moved != "" {
		t.Error(moved)
	}
	for mutant, moved := range map[string]string{
		"FailuresOnly is ignored": movesWithoutMoreFailures(noPolicy, asItIs),
		"5 s count as no answer":  movesWithoutMoreFailures(lateAfter(5*time.Second), asItIs),
		"401 is a failure": movesWithoutMoreFailures(byDefault, func(o degraded.Outcome) degraded.Outcome {
			if o == degraded.Unauthorized {
				return degraded.Failed
			}
			return o
		}),
	} {
		if moved == "" {
			t.Errorf("the mutant %q is not caught", mutant)
		}
	}
}

func TestByDefaultFailuresAreLeftAndRejoined(t *testing.T) {
	for name, c := range map[string]struct {
		ill           server
		timeout, left time.Duration
		fromTheStart  bool
	}{
		"all fail":                      {fails, 3 * time.Second, 3 * time.Second, false},
		"all fail from the start":       {fails, 3 * time.Second, 3 * time.Second, true},
		"a fifth fail":                  {sometimes(0.2, fails), 3 * time.Second, 20 * time.Second, false},
		"it hangs":                      {hangs, 3 * time.Second, 5 * time.Second, false},
		"it hangs from the start":       {hangs, 3 * time.Second, 5 * time.Second, true},
		"half hang":                     {sometimes(0.5, hangs), 3 * time.Second, 15 * time.Second, false},
		"nobody gives up":               {hangs, never, 12 * time.Second, false},
		"nobody ever got an answer":     {hangs, never, 62 * time.Second, true},
		"connections are closed unread": {always(0, degraded.Dropped), 3 * time.Second, 3 * time.Second, true},
	} {
		for seed := range uint64(seeds / 2) {
			w := newWorld(seed, 20, byDefault, well, well)
			if w.client = clients(1, 1, c.timeout); !c.fromTheStart {
				w.run(15 * time.Second)
			}
			w.servers[0] = c.ill
			w.run(c.left)
			r := w.run(time.Minute)
			if w.servers[0] = well; r.badPercent() > 1.5 || w.until(time.Minute, home) == never {
				t.Errorf("%s, seed %d: %+v, and state %d a minute after the recovery", name, seed, r, w.targets[0].State())
			}
		}
	}
}

func TestANewlyPreferredClusterIsMeasuredAgainstTheOldOne(t *testing.T) {
	for seed := range uint64(seeds) {
		w := afterOnset(seed, 20, 0, sometimes(0.2, fails), well).under(byDefault)
		if slices.Reverse(w.targets); w.until(20*time.Second, left) == never {
			t.Errorf("seed %d: the calls stay", seed)
		}
	}
}

func TestLongPollsAreNoOutageOfANewGateway(t *testing.T) {
	w := newWorld(1, 25, byDefault, always(30*time.Second, degraded.Served), well)
	if w.client = clients(1, 1, time.Minute); !home(w.run(5 * time.Minute)) {
		t.Error("calls have moved")
	}
}

func TestWritesAndConnectionsMoveOnlyIfHalfFail(t *testing.T) {
	for seed := range uint64(seeds) {
		for name, ill := range map[string]server{"fail": fails, "hang": hangs} {
			w := afterOnset(seed, 20, float64(seed%2), sometimes(0.3, ill), well).under(byDefault)
			w.group.Connections = seed%2 == 0
			if r := w.run(2 * time.Minute); !home(r) || w.evidence().IsZero() || w.evidence().Advisory() {
				t.Errorf("30 %% %s, seed %d: %+v; %s", name, seed, r, w.evidence())
			}
			if w.servers[0] = sometimes(0.8, ill); w.until(30*time.Second, left) == never {
				t.Errorf("80 %% %s, seed %d: the calls stay", name, seed)
			}
			if w.servers[0] = sometimes(0.05, ill); w.until(2*time.Minute, home) == never {
				t.Errorf("5 %% %s, seed %d: the calls stay away", name, seed)
			}
		}
	}
}

func TestReadsAndWritesAreInOnePlace(t *testing.T) {
	for seed := range uint64(seeds) {
		for name, c := range map[string]struct {
			writes float64
			ill    server
			moves  bool
		}{
			"30 % of the reads fail":       {0.5, byClass(sometimes(0.3, fails), well), false},
			"30 % of all calls fail":       {0.5, sometimes(0.3, fails), false},
			"most reads fail":              {0.5, byClass(sometimes(0.8, fails), well), true},
			"most writes fail":             {0.5, byClass(well, sometimes(0.8, fails)), true},
			"rare writes fail":             {0.05, byClass(well, fails), true},
			"30 % fail, and none is write": {0, sometimes(0.3, fails), true},
		} {
			w := afterOnset(seed, 20, c.writes, c.ill, well).under(byDefault)
			w.run(30 * time.Second)
			if r, d := w.run(time.Minute), w.evidence(); c.moves && (r.movedPercent() < 90 || d.Moved < 900) || !c.moves && r.movedPercent() > 0 || d.IsZero() || d.Advisory() {
				t.Errorf("%s, seed %d: %+v; %s", name, seed, r, d)
			}
			if w.servers[0] = well; w.until(3*time.Minute, home) == never {
				t.Errorf("%s, seed %d: the calls stay away", name, seed)
			}
		}
	}
}

func TestWritesReturnFromAStandbyThatOnlyReads(t *testing.T) {
	for seed := range uint64(seeds) {
		w := afterOnset(seed, 20, 0.5, byClass(fails, well), byClass(well, fails)).under(byDefault)
		w.run(30 * time.Second)
		if r := w.run(time.Minute); r.badPercent() > 5 {
			t.Errorf("seed %d: %+v", seed, r)
		}
	}
}

func TestAFewClientsThatAllGetNoAnswerAreEvidence(t *testing.T) {
	for answered, hang := range map[int]bool{5: true, 1: true, 0: false} { // a service that has never answered may be one-way
		g := degraded.NewGroup(degraded.DefaultConfig())
		g.Connections = true
		g.SetPolicy(federation.DegradedPolicy{FailuresOnly: true})
		only := g.Add("us-east")
		for range answered {
			only.Begin(time.Second, degraded.Kind{}).End(time.Second+time.Millisecond, degraded.Served)
		}
		for i := range time.Duration(3) {
			only.Begin(time.Hour+i, degraded.Kind{}).End(time.Hour+time.Second, degraded.Abandoned)
		}
		if d, _ := only.Evidence(time.Hour + 2*time.Second); (d.Symptom == federation.SymptomAbandoned) != hang {
			t.Errorf("after %d answers: %#v", answered, d)
		}
	}
}

func TestAChangeIsReportedWithItsSetting(t *testing.T) {
	for want, changed := range map[string]server{
		"100 % of calls took longer than 300ms in the target; calls move for this only if the RoutingPolicy has `objectives.latencyP99`": slow,
		"% of calls got an unexpected status in the target; calls move for this only if the RoutingPolicy has `failureCodes`":            sometimes(0.15, always(0, degraded.Unauthorized)),
		"100 % of calls got an unexpected status in the target; calls move for this only if the RoutingPolicy has `degraded: Move`":      always(0, degraded.Redirected),
	} {
		w := afterOnset(1, 5, 0, changed, well).under(byDefault)
		for _, step := range []struct {
			server   server
			lasts    time.Duration
			reported bool
		}{{changed, time.Minute, true}, {well, 20 * time.Second, false}, {changed, 20 * time.Minute, true}, {changed, 11 * time.Minute, false}} {
			w.servers[0] = step.server
			if r, d := w.run(step.lasts), w.evidence(); !home(r) || d.Advisory() != step.reported || step.reported && !strings.HasSuffix(d.String(), want) {
				t.Errorf("%s: after %s %+v, and %q", want, step.lasts, r, d)
			}
		}
	}
}

func TestSlownessMovesCallsOnlyBeyondTheObjective(t *testing.T) {
	for p99, moves := range map[time.Duration]bool{500 * time.Millisecond: true, 2 * time.Second: false} {
		w := afterOnset(1, 20, 0.3, slow, well).under(lateAfter(p99))
		w.run(15 * time.Second)
		if r := w.run(time.Minute); left(r) != moves || home(r) == moves {
			t.Errorf("latencyP99 %s: %+v", p99, r)
		}
		if r := w.under(byDefault).run(time.Minute); !home(r) {
			t.Errorf("after latencyP99 %s is removed: %+v", p99, r)
		}
	}
}

func TestByDefaultUnusualStatusesCountAgainstAStandby(t *testing.T) {
	for _, ill := range []server{hangs, fails} {
		w := afterOnset(1, 20, 0, ill, always(0, degraded.Unauthorized)).under(byDefault)
		if r := w.run(time.Minute); r.movedPercent() > 1 || w.evidence().Veto.Symptom != federation.SymptomDifferent {
			t.Errorf("%+v; %s", r, w.evidence())
		}
	}
}

func TestAClientThatLeavesWithoutAByteHasFailedOnlyIfItsServerGreets(t *testing.T) {
	for _, greets := range []bool{false, true} {
		w := afterOnset(1, 20, 0, well, well).under(byDefault)
		if call := w.targets[0].Begin(w.now, degraded.Kind{}); greets {
			call.Note(w.now, degraded.Greeted)
		}
		w.idle = func(*world) bool { return true }
		if r := w.run(20 * time.Second); home(r) == greets || !greets && w.evidence().Symptom != federation.SymptomIdle {
			t.Errorf("greets %t: %+v; %s", greets, r, w.evidence())
		}
	}
}

func TestAnUndeliveredGoodbyeOnAnUnusedConnectionIsNoFailure(t *testing.T) {
	g := degraded.NewGroup(degraded.DefaultConfig())
	g.SetPolicy(byDefault)
	target := g.Add("pod")
	call := target.Begin(time.Second, degraded.Kind{})
	call.Note(time.Second, degraded.Idle)
	for _, o := range []degraded.Outcome{degraded.Abandoned, degraded.Served, degraded.Abandoned} {
		call.End(1500*time.Millisecond, o)
	}
	if got := target.Counts(2 * time.Second); len(got) > 0 {
		t.Errorf("it counts as %+v", got)
	}
}

func TestAnEjectedPodStaysEjectedWhileItIsNotDrawn(t *testing.T) {
	w := newWorld(1, 20, byDefault)
	w.group.Replicas, w.perTier, w.targets, w.servers = true, 2, make([]*degraded.Target, 2), []server{fails, well}
	w.run(10 * time.Second)
	pod, sibling := w.targets[0], w.targets[1]
	w.targets[0], w.servers[0] = sibling, well
	if w.run(5 * time.Minute); pod.Takes(w.now, degraded.Own, degraded.Kind{}, 0.5) {
		t.Fatal("it is forgotten")
	}
	for range 20 { // it has recovered, and is drawn every 15 s
		if w.run(15 * time.Second); pod.Takes(w.now, degraded.Own, degraded.Kind{}, 0.95) {
			pod.Begin(w.now, degraded.Kind{}).End(w.now, degraded.Served)
		}
	}
	if pod.State() != degraded.Trusted {
		t.Errorf("its state is still %d", pod.State())
	}
}

func TestProbesShowARecoveryUnlessTheTrialFails(t *testing.T) {
	w := afterOnset(1, 20, 0, hangs, well).under(byDefault)
	w.run(time.Minute)
	for _, e := range w.ends {
		e.call.End(e.at, e.outcome)
	}
	target := w.targets[0]
	// recalled probes for some seconds in which no client connects unasked.
	recalled := func(seconds int, reacts bool, trial degraded.Outcome) (trials int, all bool) {
		for ; seconds > 0 && !all; seconds-- {
			w.now += time.Second
			if _, probe := target.ReviewRecall(w.now); probe {
				target.NoteProbe(w.now, false, reacts)
			}
			if all = target.RecallSize() > 1; !all && target.TakeRecall(w.now) && target.Takes(w.now, degraded.Own, degraded.Kind{}, 0.99) {
				target.Begin(w.now, degraded.Kind{}).End(w.now+200*time.Millisecond, trial)
				trials++
			}
		}
		return trials, all
	}
	if trials, all := recalled(60, false, degraded.Served); trials > 0 || all {
		t.Errorf("a frozen server: %d trials, all recalled: %t", trials, all)
	}
	for _, failure := range []degraded.Outcome{degraded.Abandoned, degraded.Failed} {
		if trials, all := recalled(300, true, failure); trials < 10 || trials > 30 || all {
			t.Errorf("a server that only reacts: %d trials, all recalled: %t", trials, all)
		}
	}
	if trials, all := recalled(30, true, degraded.Served); trials != 1 || !all {
		t.Errorf("a server that has recovered: %d trials, all recalled: %t", trials, all)
	}
}

// A young baseline may by chance lack a service's usual statuses.
func TestUsualStatusesAreNotReported(t *testing.T) {
	reported := 0
	for seed := range uint64(400) {
		usual := sometimes(0.1*float64(1+seed%4), always(0, degraded.NotFound))
		w := newWorld(seed, 10, byDefault, usual, usual)
		for range 40 {
			if w.run(2 * time.Second); !w.evidence().IsZero() {
				reported++
			}
		}
	}
	if reported > 16 {
		t.Errorf("%d of 16,000 looks find a change, want at most one in 1,000", reported)
	}
}

func TestAChangeIsNoLongerReportedOnceRoutingPrefersAnother(t *testing.T) {
	w := afterOnset(1, 20, 0, slow, well).under(byDefault)
	w.run(20 * time.Second)
	before := w.evidence()
	slices.Reverse(w.targets)
	slices.Reverse(w.servers)
	w.run(15 * time.Second)
	if after, found := w.targets[1].Evidence(w.now); found || !before.Advisory() {
		t.Errorf("first %q, and then %q", before, after)
	}
}
