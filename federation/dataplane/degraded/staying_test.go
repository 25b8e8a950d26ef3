package degraded_test

import (
	"math"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

var slow = always(1500*time.Millisecond, degraded.Served)

// afterOnset returns a world whose first cluster has just fallen ill. A share of its calls are writes.
func afterOnset(seed uint64, rate int, writes float64, ill, standby server) *world {
	w := newWorld(seed, rate, noPolicy, well, standby)
	w.client = func(w *world) request {
		return request{degraded.Kind{Write: w.rng.Float64() < writes}, 3 * time.Second}
	}
	w.run(time.Minute)
	w.servers[0] = ill
	return w
}

func byClass(reads, writes server) server {
	return func(w *world, r request) (time.Duration, degraded.Outcome) {
		if r.kind.Write {
			return writes(w, r)
		}
		return reads(w, r)
	}
}

func coldFor(calls int, cold server) server {
	return func(w *world, r request) (time.Duration, degraded.Outcome) {
		if calls--; calls >= 0 {
			return cold(w, r)
		}
		return well(w, r)
	}
}

func (w *world) evidence() federation.Degradation {
	d, _ := w.targets[0].Evidence(w.now)
	return d
}

func TestAQuickAnswerOfAnotherKindIsNoSuccess(t *testing.T) {
	for _, status := range []int{302, 400, 401, 404, 429, 501} {
		for _, ill := range []server{slow, hangs, fails} {
			w := afterOnset(1, 20, 0, ill, always(0, degraded.OfStatus(status)))
			r := w.run(time.Minute)
			if d := w.evidence(); r.movedPercent() > 1 || !strings.HasSuffix(d.String(), "a move to c1 was refused: 100 % of calls got an unexpected status there") {
				t.Errorf("%d: %+v; %s", status, r, d)
			}
		}
	}
}

func TestOrdinaryOutagesAreLeft(t *testing.T) {
	for seed := range uint64(seeds) {
		for name, c := range map[string]struct {
			rate         int
			writes       float64
			ill, standby server
			mostBad      float64
		}{
			"a cold standby is slow":  {20, 0, hangs, coldFor(60, always(2*time.Second, degraded.Served)), 5},
			"a cold standby fails":    {20, 0, hangs, coldFor(60, fails), 5},
			"rare writes fail":        {20, 0.05, byClass(well, fails), well, 2.5},
			"one call a second":       {1, 0, hangs, well, 15},
			"rare writes follow":      {20, 0.01, hangs, well, 2},
			"the standby only reads":  {20, 0.4, byClass(sometimes(0.25, fails), well), byClass(well, fails), 5},
			"all answers become 404s": {20, 0, always(0, degraded.NotFound), well, 2},
		} {
			w := afterOnset(seed, c.rate, c.writes, c.ill, c.standby)
			w.run(10 * time.Second)
			if r := w.run(time.Minute); r.badPercent() > c.mostBad {
				t.Errorf("%s, seed %d: %+v", name, seed, r)
			}
		}
	}
}

func TestSavedCallsWarmAStandbyThatFailsAlike(t *testing.T) {
	w := afterOnset(1, 500, 0, hangs, coldFor(60, hangs))
	if w.until(20*time.Second, left) == never {
		t.Error("the calls stay")
	}
}

func TestOnlyTheIllClassMoves(t *testing.T) {
	w := afterOnset(1, 20, 0.3, byClass(well, fails), byClass(fails, well))
	w.run(10 * time.Second)
	if r, d := w.run(time.Minute), w.evidence(); r.badPercent() > 1 || d.Only != federation.Writes || d.Moved < 200 || d.Moved > 400 {
		t.Errorf("%+v; %#v", r, d)
	}
}

func TestAMoveIsTakenBackWhenItsCallsFareWorse(t *testing.T) {
	for seed := range uint64(seeds) {
		w := afterOnset(seed, 20, 0, slow, well)
		if w.run(5 * time.Minute); !left(w.run(5 * time.Second)) {
			t.Fatalf("seed %d: the calls stay", seed)
		}
		w.servers[1] = sometimes(0.3, always(0, degraded.Unauthorized))
		w.run(3 * time.Second)
		if r, d := w.run(10*time.Second), w.evidence(); !home(r) || !d.Veto.TakenBack || d.Symptom != federation.SymptomSlow {
			t.Errorf("seed %d: %+v; %s", seed, r, d)
		}
	}
}

func TestALongIllnessDoesNotBecomeTheUsual(t *testing.T) {
	sluggish := always(700*time.Millisecond, degraded.Served)
	w := afterOnset(1, 20, 0, sluggish, sluggish)
	w.run(time.Hour)
	if w.servers[1] = well; w.until(5*time.Minute, left) == never {
		t.Error("the calls stay")
	}
}

func TestAQuotaMovesNothing(t *testing.T) {
	if r := afterOnset(1, 20, 0, always(0, degraded.Throttled), well).run(time.Minute); !home(r) {
		t.Errorf("%+v", r)
	}
}

func TestAnIllnessThatReturnsIsLeftForLonger(t *testing.T) {
	for seed := range uint64(seeds) {
		for _, down := range []server{fails, hangs, always(0, degraded.Refused)} {
			w, away, changes := afterOnset(seed, 20, 0, well, well), false, 0
			for second := range 200 {
				if w.servers[0] = well; second%25 < 8 {
					w.servers[0] = down
				}
				if moved := w.run(time.Second).movedPercent(); away && moved < 20 || !away && moved > 80 {
					away, changes = !away, changes+1
				}
			}
			if changes == 0 || changes > 3 {
				t.Errorf("seed %d: %d changes of cluster", seed, changes)
			}
		}
	}
}

func TestAGatewayWithoutCallsLearnsFromTheOthers(t *testing.T) {
	busy, idle := newWorld(1, 20, noPolicy, well, well), newWorld(1, 1, noPolicy, well, well)
	for second := range 40 {
		if second == 30 {
			busy.servers[0] = fails
		}
		busy.run(degraded.PoolEvery)
		for i, target := range idle.targets {
			target.Pool(busy.now, busy.targets[i].Counts(busy.now))
			if echo := target.Counts(busy.now); echo != nil {
				t.Fatalf("it reports the others' calls as its own: %v", echo)
			}
		}
	}
	if idle.targets[0].Takes(busy.now, degraded.Own, degraded.Kind{}, 0.5) {
		t.Error("its first call goes to the ill cluster")
	}
}

func TestEndlessKindsAndCountsUseBoundedMemory(t *testing.T) {
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	anyStatus := func(w *world, _ request) (time.Duration, degraded.Outcome) {
		return 0, degraded.OfStatus(w.rng.IntN(1000))
	}
	w, before := newWorld(1, 20, noPolicy, anyStatus, anyStatus), heap()
	w.client = clients(math.MaxUint32, math.MaxUint32, time.Second)
	for range 8 {
		for o := range degraded.Outcome(math.MaxUint8) {
			w.run(time.Second)
			w.targets[0].Pool(w.now, []degraded.Count{{Outcome: o, Took: time.Duration(o) * time.Second, Calls: math.MaxUint32}})
		}
	}
	if after := heap(); after > before+256<<10 {
		t.Errorf("the heap has grown by %d bytes", after-before)
	}
	runtime.KeepAlive(w)
}

func TestAStandbyThatAcceptedNoCallIsSoonTriedAgain(t *testing.T) {
	w := afterOnset(1, 20, 0, fails, always(0, degraded.Declined))
	w.run(30 * time.Second)
	if w.servers[1] = well; w.until(10*time.Second, left) == never {
		t.Error("the calls stay")
	}
}

func TestAStallOfTheGatewayHidesNoFailures(t *testing.T) {
	for seed := range uint64(3 * seeds) {
		w := newWorld(seed, 25, noPolicy, sometimes(0.2, fails), well)
		w.run(time.Duration(seed) * 100 * time.Millisecond)
		servers := w.servers
		w.servers = nil
		for _, s := range servers {
			w.servers = append(w.servers, func(w *world, r request) (time.Duration, degraded.Outcome) {
				took, o := s(w, r)
				return took + 1100*time.Millisecond, o
			})
		}
		w.run(3 * time.Second)
		if w.servers = servers; w.until(50*time.Second, left) == never {
			t.Errorf("seed %d: the calls stay", seed)
		}
	}
}

func TestARefusedMoveHasTheDenominatorOfItsEvidence(t *testing.T) {
	w := afterOnset(1, 20, 0.3, byClass(well, fails), byClass(well, fails))
	w.run(30 * time.Second)
	if d := w.evidence(); d.Only != federation.Writes || d.Veto.Cluster == "" || d.Here > 500 || d.Veto.Share != d.Here {
		t.Errorf("both clusters fail every write: %s", d)
	}
}
