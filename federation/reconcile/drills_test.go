package reconcile

import (
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
)

func TestDrillsOfClustersThatMayNotAuthorAreNotCoordinated(t *testing.T) {
	r, s := ready(), stored()
	r.in.Spec.Authors = []federation.ClusterName{"us-east"}
	s.Drills = []federation.Drill{{Origin: "us-west", Name: "a"}, {Origin: "us-east", Name: "b"}}
	r.store(s)
	if in := r.DrillInputs(r.in, r.now); len(in.Drills) != 1 || in.Drills[0].Name != "b" {
		t.Errorf("coordinated: %+v", in.Drills)
	}
}

// The coordinator decides without the driver's lock, while rounds update the health cache.
func TestRoundsGoOnWhileADrillIsConsidered(t *testing.T) {
	r, s := ready(), stored()
	s.Drills = []federation.Drill{{Origin: "us-east", Name: "d", Run: "1", DrillSpec: federation.DrillSpec{
		Target: federation.DrillTarget{Region: "us-west"}, Fault: federation.Fault{Kind: federation.FaultBlackHole}, Duration: 20 * time.Second,
	}}}
	r.store(s)
	r.step()
	in := r.DrillInputs(r.in, 0)
	if in.World.Inputs.Self != "us-east" || in.World.Inputs.Health == nil {
		t.Fatalf("the pre-flight knows %+v", in.World.Inputs)
	}
	var rounds sync.WaitGroup
	rounds.Go(func() {
		for range 200 {
			r.step()
		}
	})
	for range 200 {
		drill.Step(in, 0, drill.State{})
		maps.Copy(map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{}, in.World.Inputs.Health)
	}
	rounds.Wait()
}

func TestFaultsOfTheRunUnderWayAreReportedFailuresFirstAndEachOutcomeOnce(t *testing.T) {
	r, s := ready(), stored()
	s.DrillRuns = map[string]federation.DrillRun{"d": {Name: "d", Run: "2", Phase: federation.DrillInjected}}
	r.store(s)
	failed := federation.FaultStatus{Drill: "d", Run: "2", Failure: "refused"}
	injected := func(gateway, run string) federation.FaultStatus {
		return federation.FaultStatus{Drill: "d", Run: run, Gateway: gateway, Means: federation.MeansMinTTL}
	}
	r.in.Drills.Faults = []federation.FaultStatus{failed}
	for gateway, run := range map[string]string{"gw-0": "1", "gw-1": "2", "gw-2": "2"} {
		r.report(table.GatewayReport{Instance: gateway, Faults: []federation.FaultStatus{injected(gateway, run)}})
	}
	if d := cmp.Diff([]federation.FaultStatus{failed, injected("gw-1", "2")}, r.step().Presence.Faults); d != "" {
		t.Error(d)
	}
}
