package drill

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// summarize replaces a presence's readings with what an operator publishes of them.
func (r *rig) summarize(p *federation.Presence) {
	scopes := []federation.DrillScope{{Drill: "d", Run: r.in.Runs["d"].Run, Ports: len(p.Drills)}}
	p.Drills, p.DrillScopes = Report(p.Drills, scopes, r.in.Runs, r.in.Members)
}

// playMany runs the drill with 200 ports whose standby passes its checks. edit may change the readings of cluster a.
func (r *rig) playMany(edit func([]federation.DrillReading)) federation.DrillRun {
	return r.play(200, func(p *federation.Presence, _ federation.DrillRun) {
		for i := range p.Drills {
			p.Drills[i].Checks = []federation.StandbyCheck{{Cluster: "c", Sent: 8}}
		}
		if p.Cluster == "a" {
			edit(p.Drills)
		}
		r.summarize(p)
	})
}

func manyPorts(t *testing.T) *rig {
	r := newRig(t)
	r.callers(200)
	r.ask("d", "a", func(d *federation.Drill) { d.DrillSpec.Force, d.DrillSpec.Objectives.Recovery = true, 2*time.Second })
	return r
}

func TestALateRecoveryAmongManyPortsFailsTheRunUntilALaterRunMeasuresThePort(t *testing.T) {
	r := manyPorts(t)
	run := r.playMany(func(all []federation.DrillReading) { all[170].Steady *= 10 })
	r.want("d", federation.DrillFailed, ReasonRecovery)
	if got := Total(run); got.Recovery != 8*time.Second || got.Connections != 2*200*1000 {
		t.Errorf("the total is %+v", got)
	}
	if len(run.Proofs) != 1 || run.Proofs[0].Passed || run.Proofs[0].Service.Port != cart.Port+170 {
		t.Errorf("the proofs are %+v", run.Proofs)
	}
	r.archived()
	run = r.playMany(func([]federation.DrillReading) {})
	r.want("d", federation.DrillPassed, ReasonObjectivesMet)
	if slices.ContainsFunc(run.Proofs, func(p federation.DrillProof) bool { return !p.Passed }) || !strings.Contains(run.Message, "0 of 400000") {
		t.Errorf("%s: the proofs are %+v", run.Message, run.Proofs)
	}
}

func TestNoEarlierPassOutlastsAFailureThatWasOnlyCounted(t *testing.T) {
	r := manyPorts(t)
	if run := r.playMany(func([]federation.DrillReading) {}); len(run.Proofs) == 0 || len(run.Findings) == 0 {
		t.Fatalf("%s: nothing is proved", run.Message)
	}
	r.archived()
	run := r.playMany(func(all []federation.DrillReading) {
		for i := range all {
			all[i].Steady *= 10
			all[i].Failed = min(all[i].Connections, uint32(i/100)) // the last ports are the worst
			all[i].Checks[0].Failed = min(all[i].Connections, 8)
		}
	})
	if slices.ContainsFunc(run.Proofs, func(p federation.DrillProof) bool { return p.Passed }) ||
		slices.ContainsFunc(run.Findings, func(f federation.Finding) bool { return f.Failure == "" }) {
		t.Errorf("%s: the proofs are %+v, and the findings %+v", run.Reason, run.Proofs, run.Findings)
	}
}

func TestAFailureWhoseReadingTheStoreHasDroppedIsNoPass(t *testing.T) {
	for name, flaw := range map[string]func(*federation.DrillReading){
		"late": func(one *federation.DrillReading) { one.Steady *= 10 }, "cut short": func(one *federation.DrillReading) { one.Lifted = false },
	} {
		r := manyPorts(t)
		run := r.play(200, func(p *federation.Presence, _ federation.DrillRun) {
			flaw(&p.Drills[170])
			if r.summarize(p); p.Cluster == "a" {
				p.Drills = nil
			} else {
				p.Drills = p.Drills[reportedPorts-1:]
			}
		})
		if run.Phase != federation.DrillFailed || len(run.Proofs) > 0 {
			t.Errorf("%s: %s: %s, with %d proofs", name, run.Phase, run.Message, len(run.Proofs))
		}
	}
}

func TestTooManyPortsAreRefusedBeforeTheFault(t *testing.T) {
	r := manyPorts(t)
	run := r.play(1, func(p *federation.Presence, run federation.DrillRun) {
		if run.Phase != federation.DrillBaseline {
			t.Fatalf("the run has reached %s", run.Phase)
		}
		p.DrillScopes = []federation.DrillScope{{Drill: run.Name, Run: run.Run, Ports: federation.MaxDrillPorts + 1}}
	})
	if run.Phase != federation.DrillRefused || !strings.Contains(run.Message, "1001 TCP ports") {
		t.Errorf("%s: %s", run.Phase, run.Message)
	}
}

func TestTheFaultWaitsForTheChecksOfManyPorts(t *testing.T) {
	r := manyPorts(t)
	r.playMany(func(all []federation.DrillReading) {
		if all[170].Checks[0].Pending = r.now < 2*baselineMax; all[170].Checks[0].Pending && all[170].Injected {
			t.Fatalf("the fault has begun after %s", r.now)
		}
	})
	r.want("d", federation.DrillPassed, ReasonObjectivesMet)
}

func TestAnOlderCoordinatorIsNotSentManyPorts(t *testing.T) {
	r := manyPorts(t)
	r.step()
	run := r.in.Runs["d"]
	if o, _ := Orders("a", run, r.in.Members); !o.AllPorts {
		t.Error("a run of this release measures only some ports")
	}
	run.Total = federation.DrillTotal{}
	if o, _ := Orders("a", run, r.in.Members); o.AllPorts {
		t.Error("a run without a total measures all ports")
	}
}
