package console

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// degrade shows checkout as the engine does when gateways have that evidence against east-1, its only nearby exporter.
func (r *rig) degrade(evidence federation.Degradation, failovers ...reconcile.FailoverEvent) {
	east := routing.Candidate{Cluster: "east-1", Region: "east", In: true, Reason: routing.ReasonHealthy, Want: 1000, Share: 1000 - evidence.Moved}
	if !evidence.IsZero() {
		east.Reason, east.Degraded, east.Left = routing.ReasonDegraded, evidence, evidence.Moved >= 500
	}
	west := routing.Candidate{Cluster: "west", Region: "west", In: true, Tier: 1, Reason: routing.ReasonHealthy, Share: evidence.Moved}
	r.change(func(v *reconcile.View) {
		v.Decisions = map[federation.ServicePort]routing.Decision{checkout: {Port: checkout, Candidates: []routing.Candidate{east, west}}}
		v.Failovers = slices.Concat(v.Failovers, failovers)
	})
}

func TestADegradedClusterIsShownWithItsEvidence(t *testing.T) {
	const compared = "41 % of calls got no answer in east-1, 0 % in west"
	r := newRig()
	want := func(state routeState, evidence string) {
		t.Helper()
		o := get[overview](t, r, "/api/overview")
		if p := o.Services.Urgent[0]; p.State != state || !slices.Equal(p.Degraded, []string{"east-1: " + evidence}) {
			t.Errorf("the port is %+v", p)
		}
		if east := o.Regions[0].Clusters; east[0].Degraded != "shop/checkout:80: "+evidence || east[1].Degraded != "" {
			t.Errorf("the clusters are %+v", east)
		}
	}
	r.degrade(federation.Degradation{Symptom: federation.SymptomAbandoned, Here: 410})
	want(routeDegraded, "41 % of calls got no answer in east-1, and no other cluster is known to do better")
	r.degrade(federation.Degradation{Symptom: federation.SymptomAbandoned, Here: 410, Other: "west", Moved: 950},
		reconcile.FailoverEvent{ID: 1, At: time.Now(), From: "east-1", To: "west", Cause: "Degraded", Ports: []federation.ServicePort{checkout}})
	want(routeMoved, compared)
	if s := get[overview](t, r, "/api/overview").Services; !slices.Equal(s.MovedFrom, []departure{{"east", "degraded"}}) {
		t.Errorf("moved from %v", s.MovedFrom)
	}
	r.degrade(federation.Degradation{})
	if p := get[overview](t, r, "/api/overview").Services.Urgent[0]; p.State != routeOK || p.Degraded != nil {
		t.Errorf("after the cure: %+v", p)
	}
	events := wantTitles(t, r, "east-1: degraded", "Traffic moved from east-1 to west", "east-1: no longer degraded")
	if !slices.Equal(events[0].Services, []string{"shop/checkout"}) || events[1].Detail != "east-1: degraded ("+compared+")" {
		t.Errorf("the events are %+v", events)
	}
}
