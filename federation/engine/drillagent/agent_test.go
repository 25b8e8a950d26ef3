package drillagent

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
)

// relay is the agent of us-west, one of two clusters, and what it has done.
type relay struct {
	*Agent
	in      Inputs
	told    []federation.Order
	orders  int
	severed time.Duration // what the last cut was to last; 0 is mended
	cuts    int
	whole   bool // nothing can be cut
}

func newRelay() *relay {
	r := &relay{}
	r.Agent = New(Deps{
		Order: func(o []federation.Order) { r.told, r.orders = o, r.orders+1 },
		Sever: func(_ federation.ControlPlane, _ federation.Fault, lasts time.Duration) bool {
			r.severed, r.cuts = lasts, r.cuts+1
			return !r.whole
		},
	})
	r.in = Inputs{Self: "us-west", MayAuthor: func(federation.ClusterName) bool { return true }, Members: map[federation.ClusterName]federation.Member{
		"us-west": {Name: "us-west", Region: "us-west"}, "us-east": {Name: "us-east", Region: "us-east"},
	}}
	return r
}

func (r *relay) see(at time.Duration, run federation.DrillRun) {
	r.in.Runs = map[string]federation.DrillRun{run.Name: run}
	r.Update(r.in, at)
}

func injected(beat uint64, target federation.DrillTarget) federation.DrillRun {
	return federation.DrillRun{Name: "d", Run: "1", Phase: federation.DrillInjected, Beat: beat, DrillSpec: federation.DrillSpec{
		Target: target, Fault: federation.Fault{Kind: federation.FaultBlackHole}, Duration: 20 * time.Second,
	}}
}

func TestOrdersGoOnOnlyWithSignsOfLife(t *testing.T) {
	r, east := newRelay(), federation.DrillTarget{Region: "us-east"}
	r.see(time.Second, injected(7, east)) // it may have been left by a coordinator that is dead
	if r.orders != 0 {
		t.Fatal("an operator that has just begun passes on what it finds")
	}
	r.see(2*time.Second, injected(8, east))
	if len(r.told) != 1 || !r.told[0].Inject || r.told[0].TTL != drill.Holds {
		t.Fatalf("told %+v", r.told)
	}
	r.see(3*time.Second, injected(8, east))
	if r.orders != 1 {
		t.Error("the same sign of life is passed on twice")
	}
	r.see(2*time.Second+drill.Holds, injected(8, east))
	if r.orders != 2 || len(r.told) != 0 {
		t.Errorf("after the coordinator's silence %d orders, the last %+v", r.orders, r.told)
	}
	r.see(8*time.Second, injected(9, east))
	ended := injected(10, east)
	ended.Phase = federation.DrillAborted
	if r.see(9*time.Second, ended); len(r.told) != 0 {
		t.Errorf("the end is not passed on: %+v", r.told)
	}
}

func TestDrillsOfThoseWhoMayNotAuthorAreNotObeyed(t *testing.T) {
	r, east := newRelay(), federation.DrillTarget{Region: "us-east"}
	r.in.MayAuthor = func(c federation.ClusterName) bool { return c == "us-east" }
	run := func(beat uint64) federation.DrillRun {
		x := injected(beat, east)
		x.Owner = "us-west"
		return x
	}
	r.see(time.Second, run(1))
	if r.see(2*time.Second, run(2)); len(r.told) != 0 {
		t.Errorf("the gateways are told %+v", r.told)
	}
}

func TestAPartOfTheControlPlaneIsGivenBack(t *testing.T) {
	for part, lasts := range map[federation.ControlPlane]time.Duration{
		federation.PartGossip: drill.Holds, federation.PartPolicyStore: 20 * time.Second, // no sign of life comes through
	} {
		r, own := newRelay(), federation.DrillTarget{Cluster: "us-west", ControlPlane: part}
		r.see(time.Second, injected(1, own))
		if r.see(2*time.Second, injected(2, own)); r.severed != lasts {
			t.Errorf("%s is cut for %s, want %s", part, r.severed, lasts)
		}
		over := injected(3, own)
		over.Phase = federation.DrillRestoring
		if r.see(3*time.Second, over); r.severed != 0 || r.cuts != 2 {
			t.Errorf("%s is not given back: %s after %d cuts", part, r.severed, r.cuts)
		}
	}
}

// Its clients would be found to have noticed nothing.
func TestAPartThatCannotBeCutIsToldToBeWhole(t *testing.T) {
	for _, whole := range []bool{false, true} {
		r, own := newRelay(), federation.DrillTarget{Cluster: "us-west", ControlPlane: federation.PartPolicyStore}
		r.whole = whole
		r.see(time.Second, injected(1, own))
		for beat := uint64(2); beat < 4; beat++ {
			if r.see(time.Duration(beat)*time.Second, injected(beat, own)); len(r.told) != 1 || r.told[0].Inject == whole {
				t.Errorf("whole is %t, and the gateways are told %+v", whole, r.told)
			}
		}
	}
}

func TestWhoHasLostThePolicyStoreIsMeasuredToTheEndOfIt(t *testing.T) {
	r, own := newRelay(), federation.DrillTarget{Cluster: "us-west", ControlPlane: federation.PartPolicyStore}
	r.see(time.Second, injected(1, own))
	last := injected(2, own)
	for at := 2 * time.Second; at < 2*time.Second+last.DrillSpec.Duration; at += time.Second {
		if r.see(at, last); len(r.told) != 1 || r.told[0].TTL < time.Second || r.told[0].Fault != (federation.Fault{}) {
			t.Fatalf("after %s the gateways are told %+v", at, r.told)
		}
	}
	if r.see(3*time.Second+last.DrillSpec.Duration+drill.Holds, last); len(r.told) != 0 {
		t.Errorf("it never ends: %+v", r.told)
	}
}

// A coordinator that cannot write the end goes on giving signs of life.
func TestACutLastsNoLongerThanItsDrill(t *testing.T) {
	for _, part := range []federation.ControlPlane{federation.PartGossip, federation.PartAPIServer, federation.PartPolicyStore} {
		r, began, ends := newRelay(), time.Duration(0), time.Duration(0)
		for beat := range uint64(40) {
			at, cuts := time.Duration(beat+1)*time.Second, r.cuts
			r.see(at, injected(beat, federation.DrillTarget{Cluster: "us-west", ControlPlane: part}))
			if r.cuts == cuts {
				continue
			}
			if began == 0 {
				began = at
			}
			ends = at + r.severed
		}
		if ends-began != 20*time.Second {
			t.Errorf("%s is cut for %s, and its drill lasts 20s", part, ends-began)
		}
	}
}

func TestTheOperatorTellsHowItsCutHasFaredUntilTheRunEnds(t *testing.T) {
	r, own := newRelay(), federation.DrillTarget{Cluster: "us-west", ControlPlane: federation.PartGossip}
	var failure error
	r.deps.SeverMeans = func(federation.ControlPlane, federation.FaultKind) (federation.FaultMeans, error) {
		return federation.MeansMinTTL, failure
	}
	r.see(time.Second, injected(1, own))
	r.see(2*time.Second, injected(2, own))
	want := []federation.FaultStatus{{Drill: "d", Run: "1", Means: federation.MeansMinTTL}}
	if d := cmp.Diff(want, r.Faults()); d != "" || r.severed == 0 || len(r.Obstacles()) > 0 {
		t.Fatalf("cut for %s, obstacles %v: %s", r.severed, r.Obstacles(), d)
	}

	failure, want[0].Failure = errors.New("refused"), "refused"
	r.see(3*time.Second, injected(3, own))
	if len(r.Obstacles()) == 0 {
		t.Error("no obstacle is told")
	}
	failure = nil
	r.see(4*time.Second, injected(4, own))
	if d := cmp.Diff(want, r.Faults()); d != "" || r.severed != 0 {
		t.Errorf("after a failure it is cut for %s: %s", r.severed, d)
	}

	ended := injected(5, own)
	ended.Phase = federation.DrillAborted
	if r.see(5*time.Second, ended); len(r.Faults()) > 0 {
		t.Errorf("after the run it tells %v", r.Faults())
	}
}
