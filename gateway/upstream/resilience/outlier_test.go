package resilience

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func (t *Target) standing() Standing {
	t.mu.Lock()
	defer t.mu.Unlock()
	return Standing(t.health.State())
}

func TestAStreakOfFailuresHoldsOneServiceOfOneCluster(t *testing.T) {
	b, _ := bookOf(t, nil)
	bad := b.Target(Key{checkout, "a"})
	for i := range 5 {
		if s := bad.standing(); s != Trusted {
			t.Fatalf("it is %s after %d failures", s, i)
		}
		connect(t, bad, Services)
	}
	if s := bad.standing(); s != Held || bad.Takes(degraded.Own, degraded.Kind{}, 0) {
		t.Errorf("it is %s after five failures", s)
	}
	for _, k := range []Key{{cart, "a"}, {checkout, "b"}} {
		if !b.Target(k).Takes(degraded.Own, degraded.Kind{}, 0.99) {
			t.Errorf("%v pays for it", k)
		}
	}
}

func TestFailuresOfGatewaysAndClientsHoldNoService(t *testing.T) {
	b, _ := bookOf(t, nil)
	target := b.Target(Key{checkout, "a"})
	for range 100 {
		connect(t, target, Nobodys)
	}
	if s := target.standing(); s != Trusted {
		t.Errorf("it is %s", s)
	}
}

// A call that was accepted cannot go elsewhere, so its failure holds a target only if another one does better.
func TestFailuresHoldATargetOnlyIfAnotherDoesBetter(t *testing.T) {
	calls := map[string]func(*Target, Verdict){
		"connections": func(target *Target, v Verdict) {
			a, err := target.Begin(Call{})
			if err != nil {
				t.Fatal(err)
			}
			a.Accepted()
			a.Ended(v)
		},
		"requests": func(target *Target, v Verdict) {
			r, err := target.BeginRequest(Call{}, false)
			if err != nil {
				t.Fatal(err)
			}
			r.Answered(v)
			r.Done()
		},
	}
	for name, call := range calls {
		for _, c := range []struct {
			other Verdict
			route table.Route
			held  bool
		}{
			{other: NoFailure, held: true},
			{other: Services},
			{other: NoFailure, route: table.Route{Affinity: true}},
			{other: NoFailure, route: table.Route{Degraded: federation.DegradedPolicy{Off: true}}},
		} {
			b, clock := bookOf(t, nil)
			b.SetRoutes(map[federation.ServicePort]table.Route{checkout: c.route})
			first, second := b.Target(Key{checkout, "a"}), b.Target(Key{checkout, "b"})
			for i := range 40 {
				if clock.now += time.Millisecond; first.Takes(degraded.Own, degraded.Kind{}, float64(i%2)*0.9) {
					call(first, Services)
				} else {
					call(second, c.other)
				}
			}
			if held := first.standing() == Held; held != c.held || !first.Ill() {
				t.Errorf("%s, %+v: it is %s, and ill is %t", name, c, first.standing(), first.Ill())
			}
			if got := b.Degraded(); len(got) == 0 || got[0].Cluster != "a" || (got[0].Other == "b") != c.held {
				t.Errorf("%s, %+v: the report is %+v", name, c, got)
			}
		}
	}
}

func TestRefusalsOfHalfTheAttemptsHoldATarget(t *testing.T) {
	b, _ := bookOf(t, nil)
	target := b.Target(Key{checkout, "a"})
	for i := range 20 {
		connect(t, target, []Verdict{NoFailure, Services}[i%2])
	}
	if s := target.standing(); s != Held {
		t.Errorf("it is %s", s)
	}
}

// A target that has come back is given its share little by little.
func TestSlowStart(t *testing.T) {
	b, clock := bookOf(t, nil)
	target := b.Target(Key{checkout, "a"})
	for range 5 {
		connect(t, target, Services)
	}
	rng := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // no secret
	share := map[int]int{}             // by second since the failures
	begin := clock.now
	for ; clock.now-begin < 20*time.Second; clock.now += 10 * time.Millisecond {
		if target.Takes(degraded.Own, degraded.Kind{}, rng.Float64()) {
			share[int((clock.now-begin)/time.Second)]++
			connect(t, target, NoFailure)
		}
	}
	t.Log("of 100 clients a second the target was the first of:", share)
	if share[0] != 0 {
		t.Errorf("%d went there while it was held", share[0])
	}
	for s := 1; s < 6; s++ {
		if share[s] == 0 || share[s] > 10 {
			t.Errorf("%d trials in second %d, want some and few", share[s], s)
		}
	}
	if share[7] > 40 || share[11] < 30 || share[11] > 80 || share[17] != 100 {
		t.Errorf("no ramp from a tenth to all within ten seconds: %v", share)
	}
}

// docs/design/guarantees.md, row 27: a target that flaps at 0.5 to 10 Hz changes routes at most once in ten
// seconds, and costs its neighbours nothing.
func TestFault27FlappingEndpoint(t *testing.T) {
	for _, hz := range []float64{0.5, 1, 2, 3.3, 5, 10} {
		for seed := range uint64(5) {
			b, clock := bookOf(t, nil)
			flaps, other := b.Target(Key{checkout, "a"}), b.Target(Key{cart, "a"})
			rng := rand.New(rand.NewPCG(seed, uint64(hz*10))) //nolint:gosec // no secret
			half := time.Duration(float64(time.Second) / hz)  // each state lasts this long
			var changes []time.Duration
			away := false
			begin := clock.now
			for ; clock.now-begin < 2*time.Minute; clock.now += 10 * time.Millisecond {
				if flaps.Takes(degraded.Own, degraded.Kind{}, rng.Float64()) {
					connect(t, flaps, []Verdict{NoFailure, Services}[(clock.now-begin)/half%2])
				}
				if !other.Takes(degraded.Own, degraded.Kind{}, rng.Float64()) {
					t.Fatalf("%g Hz: another service of the cluster is held back", hz)
				}
				connect(t, other, NoFailure)
				if s := flaps.standing(); away != (s == Held || s == OnTrial) {
					away = !away
					changes = append(changes, clock.now-begin)
				}
			}
			if len(changes) == 0 {
				t.Errorf("%g Hz, seed %d: it was never held back", hz, seed)
			}
			for i := range changes {
				if i > 0 && changes[i]-changes[i-1] < 10*time.Second {
					t.Errorf("%g Hz, seed %d: the route has changed after %v", hz, seed, changes)
				}
			}
		}
	}
}
