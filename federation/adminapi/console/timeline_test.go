package console

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// wantTitles compares the timeline with titles, the oldest first, and returns it in that order.
func wantTitles(t *testing.T, r *rig, want ...string) []event {
	t.Helper()
	events := get[[]event](t, r, "/api/timeline")
	slices.Reverse(events)
	var got []string
	for _, e := range events {
		got = append(got, e.Title)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatal(diff)
	}
	return events
}

func drainEast(v *reconcile.View) {
	v.Drains = []reconcile.HeldDrain{{Holds: true, Drain: federation.Drain{ID: federation.PolicyID{Origin: "eu", Name: "east"}, Region: "east"}}}
}

func TestOneIncidentIsOneEventWithItsEvidence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig()
		r.round("east")
		time.Sleep(time.Second)
		r.change(func(v *reconcile.View) {
			v.Failovers = []reconcile.FailoverEvent{
				{ID: 1, At: time.Now(), From: "east-1", To: "west", Cause: "ClusterDown", Ports: []federation.ServicePort{checkout}},
				{ID: 2, At: time.Now(), From: "east-2", To: "west", Cause: "ClusterDown", Ports: []federation.ServicePort{checkout}, Recovery: time.Second},
			}
		})
		time.Sleep(time.Minute)
		r.round()
		e := wantTitles(t, r, "2 clusters in east: cluster down", "Traffic moved from east to west", "2 clusters in east: reachable again")[1]
		if e.Detail != "east-1: cluster down (nobody reaches it)" || e.RecoveryMS != 1000 || !slices.Equal(e.Services, []string{"shop/checkout"}) {
			t.Errorf("the failover: %+v", e)
		}
	})
}

func TestAMoveForADrainSaysSoAndComesAfterIt(t *testing.T) {
	r := newRig()
	r.in.Drains = []federation.Drain{{ID: federation.PolicyID{Origin: "eu", Name: "east"}, Region: "east"}}
	r.round()
	r.change(func(v *reconcile.View) {
		drainEast(v)
		v.Failovers = []reconcile.FailoverEvent{{ID: 1, At: time.Now().Add(-time.Second), From: "east-1", To: "west", Cause: "Drained", Ports: []federation.ServicePort{checkout}}}
	})
	if e := wantTitles(t, r, "Drain of region east began", "Traffic moved from east-1 to west")[1]; e.Detail != "east-1: drained" {
		t.Errorf("%+v", e)
	}
}

func TestDrainsAndRolloutsAreNotedWhenTheyChange(t *testing.T) {
	r := newRig()
	policy := func(s rollout.Standing) func(*reconcile.View) {
		p := &reconcile.HeldPolicy{Policy: federation.Policy{ID: federation.PolicyID{Origin: "eu", Namespace: "shop", Name: "checkout"}}, Standing: s}
		return func(v *reconcile.View) { v.Policies = []*reconcile.HeldPolicy{p} }
	}
	for _, edit := range []func(*reconcile.View){
		drainEast, drainEast, func(v *reconcile.View) { v.Drains = nil },
		policy(rollout.Standing{Phase: federation.RolloutProgressing, Wave: 1, Waves: 2}),
		policy(rollout.Standing{Phase: federation.RolloutProgressing, Wave: 1, Waves: 2, Updated: 1}),
		policy(rollout.Standing{Phase: federation.RolloutRolledBack}),
	} {
		r.change(edit)
	}
	wantTitles(t, r, "Drain of region east began", "Drain of region east ended", "Policy shop/checkout is in wave 1 of 2", "Policy shop/checkout was rolled back")
}

func TestANewLeaderDoesNotDateWhatItFinds(t *testing.T) {
	r := newRig()
	r.round("west")
	r.round()
	r.change(func(v *reconcile.View) { v.Leading = false })
	r.change(func(v *reconcile.View) { v.Leading = true; drainEast(v) })
	if e := wantTitles(t, r, "Drain of region east began")[0]; !e.Earlier {
		t.Errorf("%+v is not marked as earlier", e)
	}
}

func TestTheTimelineIsBounded(t *testing.T) {
	r := newRig()
	for range maxEvents {
		r.change(drainEast)
		r.change(func(v *reconcile.View) { v.Drains = nil })
	}
	if n := len(r.timeline.events); n != maxEvents {
		t.Errorf("%d events are kept, want %d", n, maxEvents)
	}
}

func TestAReportHasTheCallersAnswersInTheOrderOfTime(t *testing.T) {
	report := reportOf(federation.DrillRun{Readings: []federation.DrillReading{{
		Answers: []federation.DrillAnswers{{Phase: federation.DrillRestoring}, {Phase: federation.DrillBaseline}, {Phase: federation.DrillInjected, Counts: federation.AnswerCounts{7}}},
		Checks:  []federation.StandbyCheck{{Sent: 3, Failed: 3, Finding: "status 500"}, {Finding: "it has no check"}},
	}}})
	var got []string
	for _, row := range slices.Concat(report.Answers, report.Checks) {
		got = append(got, row.Label.Text+"/"+row.Detail)
	}
	want := []string{"Before the fault/", "During the fault/2xx: 7", "After the fault/", "Failed/3 of 3 failed: status 500", "Not checked/it has no check"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestDrillsShowEachRunOnceAndNoUnprovenTime(t *testing.T) {
	r, now := newRig(), time.Now()
	r.change(func(v *reconcile.View) {
		v.DrillRuns = map[string]federation.DrillRun{"east": {
			Run: "b", Began: now, Phase: federation.DrillFailed,
			Readings: []federation.DrillReading{{Injected: true, Steady: time.Second}, {Steady: time.Minute}},
			History:  []federation.DrillResult{{Run: "b", Began: now, Phase: federation.DrillFailed}, {Run: "a", Began: now.Add(-time.Hour), Phase: federation.DrillPassed}},
		}}
	})
	wantTitles(t, r, "Drill east passed", "Drill east failed")
	if got := get[*drillReport](t, r, "/api/drills/east").Sum.Recovery; got != 0 {
		t.Errorf("recovery %s, although one gateway did not have the fault", got)
	}
	if got := get[*drillReport](t, r, "/api/drills/other"); got != nil {
		t.Errorf("a drill that has not run: %+v", got)
	}
}
