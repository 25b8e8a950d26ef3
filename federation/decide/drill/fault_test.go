package drill

import (
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

func (r *rig) obstruct(cluster federation.ClusterName, obstacles ...federation.FaultObstacle) {
	p := r.in.Presence[cluster]
	p.Obstacles = obstacles
	r.in.Presence[cluster] = p
}

func (r *rig) report(cluster federation.ClusterName, statuses ...federation.FaultStatus) {
	p := r.in.Presence[cluster]
	p.Faults = statuses
	r.in.Presence[cluster] = p
}

// wantNoTimes fails if the run of "d" has any time, or no readings at all.
func (r *rig) wantNoTimes() {
	r.t.Helper()
	readings := r.in.Runs["d"].Readings
	if len(readings) == 0 || Sum(readings).Recovery != 0 {
		r.t.Errorf("the run has the readings %+v", readings)
	}
}

func TestADrillIsRefusedWhereItsFaultCannotBeMade(t *testing.T) {
	gateway := federation.FaultObstacle{Gateway: "gw-2", Kind: federation.FaultBlackHole, Cause: "no means"}
	operator := federation.FaultObstacle{Part: federation.PartGossip, Kind: federation.FaultBlackHole, Cause: "no means"}
	region := federation.DrillTarget{Region: "region-b"}
	for name, c := range map[string]struct {
		in       federation.ClusterName
		obstacle federation.FaultObstacle
		target   federation.DrillTarget
		kind     federation.FaultKind
		refusal  string // empty: it begins
	}{
		"a client's gateway":       {"a", gateway, region, federation.FaultBlackHole, "gateway gw-2 of a cannot inject the fault BlackHole: no means"},
		"the target's gateway":     {"b", gateway, region, federation.FaultBlackHole, "gateway gw-2 of b cannot"},
		"the target's operator":    {"b", operator, federation.DrillTarget{Cluster: "b", ControlPlane: federation.PartGossip}, federation.FaultBlackHole, "the operator of b cannot"},
		"another fault":            {"a", gateway, region, federation.FaultRefuse, ""},
		"another replica":          {"b", gateway, federation.DrillTarget{Cluster: "b", Gateway: "gw-1"}, federation.FaultBlackHole, ""},
		"a cluster off the link":   {"c", gateway, federation.DrillTarget{From: "a", To: "b"}, federation.FaultBlackHole, ""},
		"one service":              {"a", gateway, federation.DrillTarget{Cluster: "b", Service: cart.Service}, federation.FaultBlackHole, ""},
		"gateways, control plane":  {"b", gateway, federation.DrillTarget{Cluster: "b", ControlPlane: federation.PartGossip}, federation.FaultBlackHole, ""},
		"another part":             {"b", operator, federation.DrillTarget{Cluster: "b", ControlPlane: federation.PartAPIServer}, federation.FaultBlackHole, ""},
		"another cluster operator": {"c", operator, federation.DrillTarget{Cluster: "b", ControlPlane: federation.PartGossip}, federation.FaultBlackHole, ""},
		"operator, traffic":        {"b", operator, region, federation.FaultBlackHole, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.obstruct(c.in, c.obstacle)
			r.ask("d", "a", func(d *federation.Drill) {
				d.DrillSpec.Target, d.DrillSpec.Fault.Kind, d.DrillSpec.Force = c.target, c.kind, true
			})
			r.step()
			if c.refusal == "" {
				r.want("d", federation.DrillBaseline, ReasonBeginsAfter)
				return
			}
			r.want("d", federation.DrillRefused, ReasonFaultUnavailable)
			if got := r.in.Runs["d"].Message; !strings.HasPrefix(got, c.refusal) {
				t.Errorf("it says %q", got)
			}
		})
	}
}

func TestAnObstacleThatAppearsBeforeTheFaultRefusesTheDrill(t *testing.T) {
	r := newRig(t)
	r.ask("d", "a", nil)
	r.tick(2)
	r.obstruct("c", federation.FaultObstacle{Gateway: "gw-1", Kind: federation.FaultBlackHole})
	r.tick(1)
	r.want("d", federation.DrillRefused, ReasonFaultUnavailable)
}

func TestAFaultThatFailsEndsTheDrillAtOnceAndLeavesNoTime(t *testing.T) {
	r := newRig(t)
	r.ask("d", "a", nil)
	r.report("a", federation.FaultStatus{Drill: "d", Run: "1", Gateway: "gw-1", Means: federation.MeansMinTTL})
	r.report("c", federation.FaultStatus{Drill: "d", Run: "0", Failure: "of another run"}, federation.FaultStatus{Drill: "d", Run: "1", Means: federation.MeansHeldBytes})
	r.tick(8)
	r.want("d", federation.DrillInjected, ReasonInjected)
	if run := r.in.Runs["d"]; Sum(run.Readings).Recovery == 0 || len(run.Means) != 2 {
		t.Fatalf("while the fault is in force: %+v", run)
	}
	r.report("b", federation.FaultStatus{Drill: "d", Run: "1", Gateway: "gw-2", Failure: "MinTTL: operation not permitted"})
	r.tick(1)
	r.want("d", federation.DrillAborted, ReasonFaultFailed)
	if got := r.in.Runs["d"].Message; !strings.Contains(got, "gateway gw-2 of b: MinTTL: operation not permitted") {
		t.Errorf("it says %q", got)
	}
	r.wantNoTimes()
	r.in.Drills[0].Run = "2"
	r.tick(1)
	if history := r.in.Runs["d"].History; len(history) != 1 || history[0].Recovery != 0 {
		t.Errorf("the history is %+v", history)
	}
}

// A reading that is not Injected may have all its times.
func TestAReadingWithoutItsFaultShowsNoTimeAndEndsTheDrill(t *testing.T) {
	r := newRig(t)
	r.ask("d", "a", nil)
	r.tick(4)
	r.want("d", federation.DrillInjected, ReasonInjected)
	for name := range r.in.Presence {
		r.in.Presence[name] = federation.Presence{Drills: []federation.DrillReading{
			{Drill: "d", Run: "1", Service: cart, From: "b", To: "c", Steady: 783 * time.Millisecond, Connections: 100},
		}}
	}
	for range federation.FaultTTL / Every {
		r.want("d", federation.DrillInjected, ReasonInjected)
		r.now += Every
		r.step()
		r.wantNoTimes()
	}
	r.want("d", federation.DrillAborted, ReasonFaultFailed)
}

func TestAFaultWithoutEffectEndsTheDrill(t *testing.T) {
	r := newRig(t)
	r.ask("d", "a", nil)
	r.tick(4)
	r.reads["a"] = federation.DrillReading{From: "b", To: "b", Steady: time.Millisecond, Connections: 100}
	r.tick(1)
	r.want("d", federation.DrillAborted, ReasonFaultFailed)
	r.wantNoTimes()
}

func TestAFaultThatNobodyHasReportedDoesNotPass(t *testing.T) {
	for _, target := range []federation.DrillTarget{{From: "a", To: "b"}, {Cluster: "b", ControlPlane: federation.PartGossip}} {
		r := newRig(t)
		r.ask("d", "a", func(d *federation.Drill) { d.DrillSpec.Target, d.DrillSpec.Force = target, true })
		r.tick(40)
		r.want("d", federation.DrillFailed, ReasonNotMeasured)
		r.wantNoTimes()
	}
}

func TestProvenHidesWhatAnEarlierVersionHasStored(t *testing.T) {
	const figure = 783 * time.Millisecond
	stored := federation.DrillRun{
		Phase: federation.DrillFailed, Reason: ReasonNotMeasured, Readings: []federation.DrillReading{{Injected: true, Steady: figure, Connections: 5}},
		History: []federation.DrillResult{{Reason: ReasonNotMeasured, Recovery: figure}, {Reason: ReasonRecovery, Recovery: figure}},
	}
	got := Proven(stored)
	if got.Readings[0].Steady != 0 || got.Readings[0].Connections != 5 || got.History[0].Recovery != 0 || got.History[1].Recovery != figure {
		t.Errorf("it is shown as %+v", got)
	}
	if stored.Readings[0].Steady != figure || stored.History[0].Recovery != figure {
		t.Error("the stored run was changed")
	}
}
