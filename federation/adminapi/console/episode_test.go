package console

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func wantHealth(t *testing.T, r *rig, title, detail string) {
	t.Helper()
	if got := get[overview](t, r, "/api/overview").Answers[0]; got.Title != title || got.Detail != detail {
		t.Errorf("got %+v, want %q, %q", got, title, detail)
	}
}

func TestADrainedRegionTellsSinceWhenByWhomAndWhy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig()
		time.Sleep(2 * time.Minute)
		began := time.Now()
		drain := func(v *reconcile.View) {
			drainEast(v)
			v.Drains[0].By, v.Drains[0].Drain.Why, v.Drains[0].Since = "alice", "Kernel upgrade", began
		}
		r.change(drain)
		time.Sleep(25 * time.Second)
		wantHealth(t, r, "east: drained", "For 25 s: requested in eu by alice: Kernel upgrade")

		r.change(func(v *reconcile.View) { v.Leading = false })
		r.change(func(v *reconcile.View) { v.Leading = true })
		if e := wantTitles(t, r, "Drain of region east began")[0]; !e.At.Equal(began) || e.Earlier {
			t.Errorf("under a new leader: %+v, want the start at %s", e, began)
		}
	})
}

func TestAnOutageKeepsItsStartUnderANewLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig()
		time.Sleep(time.Minute)
		began := time.Now()
		r.round("west")
		time.Sleep(10 * time.Minute)
		wantHealth(t, r, "west is unreachable", "For 10 min: nobody reaches it")

		r.change(func(v *reconcile.View) { v.Leading = false })
		r.change(func(v *reconcile.View) {
			gateway := reconcile.GatewayView{Connected: true}
			gateway.Paths = []table.PathReport{{Cluster: "west", State: table.PathDown, Silence: time.Since(began)}}
			v.Leading, v.Gateways = true, []reconcile.GatewayView{gateway}
		})
		wantHealth(t, r, "west is unreachable", "For at least 10 min: nobody reaches it")
		if e := wantTitles(t, r, "west: cluster down")[0]; !e.At.Equal(began) || !e.Earlier {
			t.Errorf("%+v, want a start before %s", e, began)
		}
	})
}

// drillPhase has the drill "weekly" against the region east enter a phase, a second later.
func (r *rig) drillPhase(phase federation.DrillPhase) {
	time.Sleep(time.Second)
	r.change(func(v *reconcile.View) {
		run, known := v.DrillRuns["weekly"]
		if !known {
			run = federation.DrillRun{Run: "1", Began: time.Now(), DrillSpec: federation.DrillSpec{Target: federation.DrillTarget{Region: "east"}}}
		}
		run.Phase = phase
		v.DrillRuns = map[string]federation.DrillRun{"weekly": run}
	})
	time.Sleep(time.Second)
}

func TestADrillsEventsAreInOrderAndNameIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig()
		time.Sleep(time.Minute)
		r.drillPhase(federation.DrillBaseline)
		r.drillPhase(federation.DrillInjected)
		r.degrade(federation.Degradation{Symptom: federation.SymptomAbandoned, Here: 410})
		r.degrade(federation.Degradation{}, reconcile.FailoverEvent{ID: 1, At: time.Now(), From: "east-1", To: "west", Cause: "LinkDown", Drill: "weekly"})
		time.Sleep(time.Second)
		r.round("east")
		r.drillPhase(federation.DrillRestoring)
		r.round()
		r.degrade(federation.Degradation{}, reconcile.FailoverEvent{ID: 2, At: time.Now(), From: "west", To: "east-1", Cause: causePreferred})
		r.drillPhase(federation.DrillPassed)
		r.round("east") // a real outage
		wantTitles(t, r, "Drill weekly began",
			"east-1: degraded (drill weekly)", "east-1: no longer degraded (drill weekly)", "Traffic moved from east-1 to west (drill weekly)",
			"2 clusters in east: cluster down (drill weekly)", "2 clusters in east: reachable again (drill weekly)", "Traffic moved from west to east-1 (drill weekly)",
			"Drill weekly passed", "2 clusters in east: cluster down")
	})
}

func TestAMoveInADrillsAftermathNamesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig()
		r.drillPhase(federation.DrillInjected)
		r.drillPhase(federation.DrillPassed)
		r.degrade(federation.Degradation{Symptom: federation.SymptomFailed, Here: 1000, Other: "west", Moved: 950},
			reconcile.FailoverEvent{ID: 1, At: time.Now(), From: "east-1", To: "west", Cause: "Degraded", Ports: []federation.ServicePort{checkout}})
		wantTitles(t, r, "Drill weekly began", "Drill weekly passed", "east-1: degraded (drill weekly)", "Traffic moved from east-1 to west (drill weekly)")
	})
}

func TestAnOutageThatOutlastsADrillIsReal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig()
		time.Sleep(time.Minute)
		r.drillPhase(federation.DrillInjected)
		r.round("east")
		r.drillPhase(federation.DrillFailed)
		time.Sleep(aftermath)
		r.round("east")
		events := wantTitles(t, r, "Drill weekly began", "2 clusters in east: cluster down (drill weekly)", "Drill weekly failed", "2 clusters in east: cluster down")
		if events[1].Tone != toneInfo || events[3].Tone != toneBad {
			t.Errorf("%+v", events)
		}
	})
}
