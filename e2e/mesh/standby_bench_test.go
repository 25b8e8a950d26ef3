//go:build bench

package mesh_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/explain"
)

var (
	drillSeed  = flag.Uint64("drill-seed", 1, "the seed of the cases of TestBenchDrills")
	drillCases = flag.Int("drill-cases", 44, "how many drills TestBenchDrills runs, at most 100")
)

func TestBenchDrills(t *testing.T) {
	s := newScene(t)
	t.Run("verdicts", s.benchVerdicts)
	t.Run("moves", s.benchMoves)
	t.Run("load", s.benchLoad)
}

// standbyFlaw is what is wrong with a standby, and whether real calls or a check can show it.
type standbyFlaw struct {
	name             string
	handler          http.HandlerFunc
	byCalls, byCheck bool
}

func standbyFlaws(perSecond float64) []standbyFlaw {
	var worker sync.Mutex
	tooSmall := func(w http.ResponseWriter, r *http.Request) { // for about half of the calls
		switch {
		case r.URL.Path == "/ready":
			inStock(w, r)
		case worker.TryLock():
			defer worker.Unlock()
			taking(time.Duration(1.5*float64(time.Second)/perSecond))(w, r)
		default:
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}
	well := standbyFlaw{name: "well", handler: inStock}
	return []standbyFlaw{
		well, {"401", answering(http.StatusUnauthorized), true, true},
		well, {"404", answering(http.StatusNotFound), true, true},
		well, {"500", answering(http.StatusInternalServerError), true, true},
		well, {"wrong body", answering(http.StatusOK), false, true},
		well, {"hangs", taking(time.Minute), true, true},
		{"too small", tooSmall, true, false},
	}
}

// benchVerdicts plays each flaw with and without callers and checks, four drills at a time.
func (s *scene) benchVerdicts(t *testing.T) {
	var next, sound, falseFailures, visible, falsePasses atomic.Int64
	play := func(t *testing.T, n int) {
		random := rand.New(rand.NewPCG(*drillSeed, uint64(n))) //nolint:gosec // seeded
		perSecond, missing, callers, checks := 4+16*random.Float64(), 0.3*random.Float64(), n%2 == 0, n%4 >= 2
		flaws := standbyFlaws(perSecond)
		flaw, w := flaws[n%len(flaws)], s.exportWeb(t, eastFirst)
		spec := w.target() + "fault: {type: " + []string{"BlackHole", "Refuse"}[random.IntN(2)] + "}, "
		if w.west.set(flaw.handler); callers {
			w.call(t, "eu-west", perSecond, missing)
		}
		if checks {
			spec += w.check()
		}
		t.Logf("%s: %s, callers %t, checks %t", w.name, flaw.name, callers, checks)
		d := s.runDrill(t, w.name, spec)
		s.kubectl(t, "eu-west", "delete", "failoverdrill", w.name)
		switch passed := d.Phase == "Passed"; {
		case flaw.name == "well":
			if sound.Add(1); !passed {
				falseFailures.Add(1)
			}
		case callers && flaw.byCalls || checks && flaw.byCheck:
			if visible.Add(1); passed {
				falsePasses.Add(1)
			} else if !strings.Contains(d.Message, "us-west") {
				t.Error("the verdict does not name the standby")
			}
		case passed && !callers && !checks && !strings.Contains(d.Message, "evidence: only connections"):
			t.Error("the verdict claims evidence that it lacks")
		}
	}
	var lanes sync.WaitGroup
	for range 4 {
		lanes.Go(func() {
			for n := int(next.Add(1)); n <= *drillCases; n = int(next.Add(1)) {
				t.Run(fmt.Sprint(n), func(t *testing.T) { play(t, n) })
			}
		})
	}
	lanes.Wait()
	percent := 100 * float64(falseFailures.Load()) / float64(sound.Load())
	fmt.Printf("drill_sound_standbys %d cases\ndrill_visible_flaws %d cases\n", sound.Load(), visible.Load())
	fmt.Printf("drill_false_passes %d cases\ndrill_false_failure_percent %.1f %%\n", falsePasses.Load(), percent)
	if falsePasses.Load() > 0 || percent > 5 {
		t.Error("a goal is missed: no false pass, and at most 5 % false failures")
	}
}

// benchLoad compares what simulate predicts for us-west with what its pods count once us-east is cut off and its users have moved.
func (s *scene) benchLoad(t *testing.T) {
	const capacity, window = 100, 25 * time.Second
	type workload struct {
		*webService
		eastRate float64
		stopEast func()
	}
	random := rand.New(rand.NewPCG(*drillSeed, 0)) //nolint:gosec // seeded
	var all []workload
	for n, rules := range []string{"", "", eastFirst} {
		w := workload{webService: s.exportWeb(t, rules, fmt.Sprintf("federation.causeway.dev/endpoint-connections: '%d'", capacity)), eastRate: 8 + 12*random.Float64()}
		w.east.set(taking(1500 * time.Millisecond))
		w.west.set(taking(1500 * time.Millisecond))
		w.stopEast = w.call(t, "us-east", w.eastRate, 0)
		if w.call(t, "us-west", 8+12*random.Float64(), 0); n > 0 {
			w.call(t, "eu-west", 8+12*random.Float64(), 0)
		}
		all = append(all, w)
	}
	measure := func() { // the load is the measurement, so there is no condition to wait for
		for _, w := range all {
			w.east.calls.Store(0)
			w.west.calls.Store(0)
			w.west.busy.Store(0)
		}
		<-time.After(window)
	}
	measure()
	var busiest []int64
	for _, w := range all {
		busiest = append(busiest, max(w.east.calls.Load(), w.west.calls.Load()))
	}
	out, _ := s.ctl(t, "eu-west", "simulate", "--lose", "region=us-east", "-o", "json")
	var predicted []explain.Simulation
	noError(t, json.NewDecoder(strings.NewReader(out)).Decode(&predicted))

	noError(t, s.world.WAN.Isolate("us-east", true))
	defer func() { noError(t, s.world.WAN.Isolate("us-east", false)) }()
	for _, w := range all {
		w.stopEast()
		w.call(t, "us-west", w.eastRate, 0)
	}
	measure()
	worst := 0.0
	for n, w := range all {
		services := predicted[0].Services
		west := services[slices.IndexFunc(services, func(i explain.Impact) bool { return i.Service == w.id })].Targets[1]
		if west.Cluster != "us-west" || west.WithUsers == nil {
			t.Fatalf("%s has no prediction: %s", w.name, out)
		}
		load, perPod := float64(w.west.busy.Load())/float64(window)/capacity, float64(w.west.calls.Load())/float64(busiest[n])
		t.Logf("%s: load %.3f, predicted %.3f; calls per pod %.2f times, predicted %.2f", w.name, load, *west.WithUsers, perPod, west.PerPod)
		worst = max(worst, math.Abs(*west.WithUsers/load-1), math.Abs(west.PerPod/perPod-1))
	}
	if fmt.Printf("simulate_load_error_percent %.1f %%\n", 100*worst); worst > 0.1 {
		t.Error("a goal is missed: an error of at most 10 %")
	}
}
