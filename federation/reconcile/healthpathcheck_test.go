package reconcile

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// checked is us-east's view of two reachable clusters with health paths, of whose endpoints so many thousandths fail the check.
func checked(east, west uint16) routing.Inputs {
	s := stored()
	in := routing.Inputs{
		Self: "us-east", Members: s.Members, Exports: s.Exports, Verdicts: map[federation.ClusterName]federation.Verdict{},
		Health: map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{},
	}
	for i, failing := range []uint16{east, west} {
		x := &s.Exports[checkout][i]
		x.Labels, in.Verdicts[x.Cluster] = map[string]string{healthPathLabel: "true"}, federation.Verdict{Kind: federation.Reachable}
		record := federation.HealthRecord{Ready: 4, Total: 4, Failing: federation.Measure{Known: true, PerMille: failing}}
		in.Health[x.Cluster] = map[federation.ServicePort]federation.HeldRecord{port: {HealthRecord: record}}
	}
	return in
}

func healthPathOf(in routing.Inputs) table.ServiceHealth {
	var t routes
	t.router.Update(in, routing.News{All: true}, time.Second)
	t.inputs = in
	return t.nextTable(ready().round(), nil, &offer{healthPaths: []federation.ServiceName{checkout}, zones: &zoning{}}, &fences{}, &gatewayEvidence{}).ServiceHealth[checkout]
}

func TestAFailingCheckFailsTheHealthPathOnlyIfAnotherClusterTakesOver(t *testing.T) {
	westRecord := func(edit func(*federation.HeldRecord)) func(*routing.Inputs) {
		return func(in *routing.Inputs) {
			record := in.Health["us-west"][port]
			edit(&record)
			in.Health["us-west"][port] = record
		}
	}
	policy := func(rules federation.Rules) func(*routing.Inputs) {
		return func(in *routing.Inputs) {
			in.Policies = []*federation.Policy{{Order: 1, PolicyVersion: federation.PolicyVersion{Targets: []federation.ServiceName{checkout}, Rules: rules}}}
		}
	}
	if got := healthPathOf(checked(1000, 0)); got != (table.ServiceHealth{Reason: "Degraded"}) {
		t.Errorf("beside a healthy cluster: %+v", got)
	}
	for name, edit := range map[string]func(*routing.Inputs){
		"the other has no check":       westRecord(func(r *federation.HeldRecord) { r.Failing = federation.Measure{} }),
		"the other has no ready pod":   westRecord(func(r *federation.HeldRecord) { r.Ready = 0 }),
		"the other's record is old":    westRecord(func(r *federation.HeldRecord) { r.Age = time.Minute }),
		"the other is down":            func(in *routing.Inputs) { in.Verdicts["us-west"] = federation.Verdict{Kind: federation.ClusterDown} },
		"the other has no health path": func(in *routing.Inputs) { in.Exports[checkout][1].Labels = nil },
		"the policy only reports":      policy(federation.Rules{Degraded: federation.DegradedReport}),
		"the mode is Manual":           policy(federation.Rules{Mode: federation.ModeManual}),
	} {
		in := checked(1000, 0)
		edit(&in)
		if got := healthPathOf(in); got != (table.ServiceHealth{Healthy: true, Reason: "Degraded"}) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestChecksAndADrainNeverTakeTheLastHealthyPath(t *testing.T) {
	results := []uint16{0, 250, 500, 750, 1000}
	for _, drains := range [][]federation.Drain{nil, {{Cluster: "us-east"}}} {
		for _, east := range results {
			for _, west := range results {
				in := checked(east, west)
				in.Drains = drains
				ofEast := healthPathOf(in)
				in.Self = "us-west"
				if ofWest := healthPathOf(in); !ofEast.Healthy && !ofWest.Healthy || (ofWest == serving) != (west <= 500) {
					t.Errorf("%d and %d failing, with the drains %v: %v and %v", east, west, drains, ofEast, ofWest)
				}
			}
		}
	}
}

func TestTheActiveClustersHealthPathSurvivesItsCheck(t *testing.T) {
	f := fences{services: map[federation.ServiceName]*fenced{checkout: {}}}
	f.services[checkout].out.Fenced, f.services[checkout].out.Lease = true, time.Minute
	next := table.Table{
		Served:        map[federation.ServicePort]table.Served{port: {Port: port}},
		ServiceHealth: map[federation.ServiceName]table.ServiceHealth{checkout: degradedLeft},
	}
	if f.restrict(&next); next.ServiceHealth[checkout] != degradedServing {
		t.Errorf("got %+v", next.ServiceHealth[checkout])
	}
}
