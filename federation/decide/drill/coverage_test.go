package drill

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// callers joins further clusters, and lets b and c export that many ports of cart.
func (r *rig) callers(ports uint16, names ...federation.ClusterName) {
	for _, name := range names {
		r.in.Members[name] = federation.Member{Name: name, Region: federation.Region("region-" + name), Gateways: r.in.Members["a"].Gateways}
		r.in.Presence[name], r.in.Verdicts[name] = federation.Presence{Cluster: name}, federation.Verdict{Kind: federation.Reachable}
	}
	for i := range r.in.World.Inputs.Exports[cart.Service] {
		e := &r.in.World.Inputs.Exports[cart.Service][i]
		for n := uint16(1); n < ports; n++ {
			e.Ports = append(e.Ports, federation.ExportedPort{Port: cart.Port + n, Protocol: federation.TCP})
		}
	}
}

// play runs the drill "d" to its end. Each calling cluster reports that many ports, and edit may change its presence.
func (r *rig) play(ports uint16, edit func(*federation.Presence, federation.DrillRun)) federation.DrillRun {
	for r.step(); r.in.Runs["d"].Phase.Active(); r.step() {
		r.now, r.in.Wall = r.now+time.Second, r.in.Wall.Add(time.Second)
		run := r.in.Runs["d"]
		for name := range r.in.Presence {
			p := federation.Presence{Cluster: name}
			if o, concerned := Orders(name, run, r.in.Members); concerned && o.Measure {
				for n := range ports {
					one := r.reading(name, run)
					one.Service.Port += n
					p.Drills = append(p.Drills, one)
				}
				edit(&p, run)
			}
			r.in.Presence[name] = p
		}
	}
	return r.in.Runs["d"]
}

// archived begins another run of "d", and returns what the history keeps of the last one.
func (r *rig) archived() federation.DrillResult {
	r.in.Drills[0].Run += "+"
	r.step()
	return r.in.Runs["d"].History[0]
}

func forced(d *federation.Drill) { d.DrillSpec.Force = true }

func allReport(*federation.Presence, federation.DrillRun) {}

func silence(cluster federation.ClusterName) func(*federation.Presence, federation.DrillRun) {
	return func(p *federation.Presence, _ federation.DrillRun) {
		if p.Cluster == cluster {
			p.Drills = nil
		}
	}
}

func TestACallingClusterThatNeverReportsIsNotMeasured(t *testing.T) {
	for _, checksOnly := range []bool{false, true} {
		for _, connected := range []bool{false, true} {
			r := newRig(t)
			r.callers(1, "eu-west")
			if !connected {
				delete(r.in.Presence, "eu-west")
			}
			r.reads["a"] = federation.DrillReading{From: "b", To: "c", Steady: time.Second, Connections: 10, Checks: []federation.StandbyCheck{{Cluster: "c", Sent: 8}}}
			r.ask("d", "a", func(d *federation.Drill) { d.DrillSpec.ChecksOnly = checksOnly })
			run := r.play(1, silence("eu-west"))
			if run.Phase != federation.DrillFailed || run.Reason != ReasonNotMeasured || !strings.Contains(run.Message, "eu-west") || len(run.Proofs) > 0 {
				t.Errorf("checks only %t, connected %t: %s %s: %s, with %d proofs", checksOnly, connected, run.Phase, run.Reason, run.Message, len(run.Proofs))
			}
		}
	}
}

func TestARunWithoutTheClusterThatFoundAFailureDoesNotClearIt(t *testing.T) {
	r := newRig(t)
	checked := func(failed uint32) federation.DrillReading {
		return federation.DrillReading{From: "b", To: "c", Steady: time.Second, Connections: 10, Checks: []federation.StandbyCheck{{Cluster: "c", Sent: 8, Failed: failed}}}
	}
	r.reads["a"], r.reads["c"] = checked(8), checked(0)
	r.ask("d", "a", forced)
	r.play(1, allReport)
	r.want("d", federation.DrillFailed, ReasonStandbyFails)
	r.archived()
	if run := r.play(1, silence("a")); len(run.Findings) == 0 || run.Findings[0].Failure == "" || run.Proofs[0].Passed {
		t.Errorf("%s: the findings are %+v, and the proofs %+v", run.Reason, run.Findings, run.Proofs)
	}
}

func TestPortsThatAnOlderClusterLeavesOutHaveNotPassed(t *testing.T) {
	r := newRig(t)
	r.callers(federation.BasicDrillPorts + 1)
	r.ask("d", "a", forced)
	run := r.play(federation.BasicDrillPorts, allReport)
	if run.Reason != ReasonNotMeasured || !strings.Contains(run.Message, "16 of 17") {
		t.Errorf("%s: %s", run.Reason, run.Message)
	}
	if len(run.Proofs) != federation.BasicDrillPorts || !run.Proofs[0].Passed || run.Readings[0].Steady == 0 {
		t.Errorf("the ports that were measured have %d proofs, and the reading %+v", len(run.Proofs), run.Readings[0])
	}
}

func TestACheckOfTheDrillThatWasNotSentHasNotPassed(t *testing.T) {
	for want, result := range map[string]federation.StandbyCheck{
		ReasonObjectivesMet: {Cluster: "c", Sent: 8}, ReasonNotMeasured: {Cluster: "c", Finding: "access rules refuse it"},
	} {
		r := newRig(t)
		r.reads["a"] = federation.DrillReading{From: "b", To: "c", Steady: time.Second, Connections: 10, Checks: []federation.StandbyCheck{result}}
		r.ask("d", "a", func(d *federation.Drill) {
			d.DrillSpec.Checks = []federation.DrillCheck{{Service: cart.Service, Method: federation.MethodGRPC}}
		})
		if run := r.play(1, allReport); run.Reason != want {
			t.Errorf("%+v: %s: %s", result, run.Reason, run.Message)
		}
	}
}

func TestAReadingWithoutItsEndHidesNoMissedObjective(t *testing.T) {
	spec := federation.DrillSpec{Objectives: federation.DrillObjectives{Recovery: time.Second}}
	readings := []federation.DrillReading{{Injected: true, Connections: 10}, {Injected: true, Lifted: true, Connections: 10, Steady: time.Minute}}
	if _, reason, message := Judge(spec, nil, readings); reason != ReasonRecovery {
		t.Errorf("%s: %s", reason, message)
	}
}

func TestTheRecoveryIsThatOfAllReadings(t *testing.T) {
	r := newRig(t)
	r.callers(16, "d", "e", "f")
	r.ask("d", "a", forced)
	run := r.play(16, func(p *federation.Presence, _ federation.DrillRun) {
		if p.Cluster == "f" {
			p.Drills[15].Steady = 9 * time.Second
		}
	})
	r.want("d", federation.DrillPassed, ReasonObjectivesMet)
	if !slices.ContainsFunc(run.Readings, func(one federation.DrillReading) bool { return one.Steady == 9*time.Second }) {
		t.Error("the report lacks the slowest reading")
	}
	if got := r.archived(); got.Recovery != 9*time.Second || got.Connections != 5*16*1000 {
		t.Errorf("the history has %+v", got)
	}
}

func TestAClusterThatDoesNotRecoverLeavesNoRecoveryTime(t *testing.T) {
	r := newRig(t)
	r.callers(1, "eu-west")
	r.reads["eu-west"] = federation.DrillReading{From: "b", To: "c", Connections: 1000, Slow: 1000}
	r.ask("d", "a", func(d *federation.Drill) {
		d.DrillSpec.Objectives = federation.DrillObjectives{Recovery: 2 * time.Second, Latency: 100 * time.Millisecond}
	})
	r.play(1, allReport)
	r.want("d", federation.DrillFailed, ReasonNotSteady)
	if got := r.archived(); got.Recovery != 0 || got.NotRecovered != "eu-west" {
		t.Errorf("the history has %+v", got)
	}
}

func TestAClusterIsHeldToThePortsThatItSaysItImports(t *testing.T) {
	for _, c := range []struct {
		imported, reported int
		want               string
	}{{0, 0, ReasonObjectivesMet}, {1, 1, ReasonObjectivesMet}, {1, 0, ReasonNotMeasured}, {3, 2, ReasonNotMeasured}} {
		r := newRig(t)
		r.callers(3, "eu-west")
		r.ask("d", "a", forced)
		run := r.play(3, func(p *federation.Presence, run federation.DrillRun) {
			if p.Cluster == "eu-west" {
				p.Drills, p.DrillScopes = p.Drills[:c.reported], []federation.DrillScope{{Drill: run.Name, Run: run.Run, Ports: c.imported}}
			}
		})
		if run.Reason != c.want {
			t.Errorf("%+v: %s: %s", c, run.Reason, run.Message)
		}
		if c.want == ReasonObjectivesMet && r.now > 30*time.Second {
			t.Errorf("%+v: the run has waited for reports, and taken %s", c, r.now)
		}
	}
}

func TestAClusterThatLosesItsStoreInTheDrillNeedNotReportMeanwhile(t *testing.T) {
	r := newRig(t)
	r.ask("d", "a", func(d *federation.Drill) {
		d.DrillSpec.Target = federation.DrillTarget{Cluster: "b", ControlPlane: federation.PartPolicyStore}
	})
	r.play(1, func(p *federation.Presence, run federation.DrillRun) {
		if p.Cluster == "b" && run.Phase == federation.DrillInjected {
			p.Drills = nil
		}
		p.Faults = []federation.FaultStatus{{Drill: run.Name, Run: run.Run, Means: federation.MeansMinTTL}}
	})
	r.want("d", federation.DrillPassed, ReasonObjectivesMet)
}
