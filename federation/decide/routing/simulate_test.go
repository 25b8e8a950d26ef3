package routing_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// simulated is the world with checkout in the US and cart in us-east alone.
func simulated(change func(*routing.Inputs)) routing.Fleet {
	in := world()
	cart := federation.ServiceName{Namespace: "shop", Name: "cart"}
	x := export("us-east", 9)
	x.Service = cart
	in.Exports[cart] = []federation.Export{x}
	in.Egress = nil
	if change != nil {
		change(&in)
	}
	return routing.Fleet{Inputs: in, Legs: []federation.Leg{{From: "us-west", To: "us-east", Up: true, RTT: 60 * time.Millisecond}}}
}

func impact(t *testing.T, s routing.Simulation, name string) routing.Impact {
	t.Helper()
	i := slices.IndexFunc(s.Services, func(i routing.Impact) bool { return i.Port.Service.Name == name })
	if i < 0 {
		t.Fatalf("nothing is said of %s: %+v", name, s)
	}
	return s.Services[i]
}

func TestSimulateShowsWhereEverythingGoesAndWhatGoesDark(t *testing.T) {
	s := routing.Simulate(simulated(nil), []routing.Loss{{Region: "us-east"}}, nil)
	if got := impact(t, s, "cart"); len(got.Broken) != 2 || got.Unserved != 1 || !s.Broken() {
		t.Errorf("cart has no other home: %+v", got)
	}
	got := impact(t, s, "checkout")
	want := []routing.Reroute{
		{Cluster: "eu-west", Before: routing.Shares{"us-east": 1000}, After: routing.Shares{"us-west": 1000}},
		{Cluster: "us-west", Before: routing.Shares{"us-west": 1000}, After: routing.Shares{"us-west": 1000}},
	}
	if d := cmp.Diff(want, got.Callers); d != "" || len(got.Broken) != 0 {
		t.Errorf("broken %v\n%s", got.Broken, d)
	}
}

func TestSimulateTellsCallersThatAreDarkAlreadyFromThoseThatALossBreaks(t *testing.T) {
	s := routing.Simulate(simulated(func(in *routing.Inputs) {
		cart := federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "cart"}, Port: 80}
		in.Health["us-east"][cart] = federation.HeldRecord{HealthRecord: federation.HealthRecord{Total: 2}}
	}), []routing.Loss{{Region: "us-east"}}, nil)
	got := impact(t, s, "cart")
	if !slices.Equal(got.DarkAlready, []federation.ClusterName{"eu-west", "us-west"}) || len(got.Callers)+len(got.Broken) > 0 {
		t.Errorf("cart has no ready pod before the loss: %+v", got)
	}
	if got := impact(t, s, "checkout"); len(got.DarkAlready) > 0 {
		t.Errorf("checkout is served: %+v", got)
	}
}

func TestSimulateNamesTheResidencyThatLeavesAServiceDark(t *testing.T) {
	s := routing.Simulate(simulated(func(in *routing.Inputs) {
		in.Locations = map[federation.ClusterName]federation.Location{"us-east": {Region: "us-east"}, "eu-west": {Region: "eu-west"}}
		p := &federation.Policy{PolicyVersion: asks(), ID: federation.PolicyID{Name: "home"}}
		p.Residency.DeniedRegions = []federation.Region{"mars"}
		in.Policies = []*federation.Policy{p}
	}), []routing.Loss{{Cluster: "us-east"}}, nil)
	eu := impact(t, s, "checkout").Callers[0]
	if !eu.Dark || len(eu.Forbidden) != 1 || eu.Forbidden[0].Cluster != "us-west" || eu.Forbidden[0].Rule != "location not attested" {
		t.Errorf("%+v", eu)
	}
}

func TestSimulateFindsWhoIsOverCapacityAndBreaksAnObjective(t *testing.T) {
	fleet := simulated(func(in *routing.Inputs) {
		p := &federation.Policy{PolicyVersion: asks()}
		p.Objectives = federation.Objectives{Availability: 990_000, LatencyP99: 100 * time.Millisecond}
		in.Policies = []*federation.Policy{p}
		for _, c := range []federation.ClusterName{"us-east", "us-west"} {
			r := in.Health[c][port]
			r.Capacity, r.Load = 10, federation.Measure{Known: true, PerMille: 800}
			in.Health[c][port] = r
		}
	})
	got := impact(t, routing.Simulate(fleet, []routing.Loss{{Region: "us-east"}}, nil), "checkout")
	if len(got.Broken) != 2 || !strings.Contains(got.Broken[0], "availability") || !strings.Contains(got.Broken[1], "eu-west calls us-west, 146ms away") {
		t.Errorf("%q", got.Broken)
	}
	given := routing.Calls{checkout: {"eu-west": 1, "us-west": 1}}
	got = impact(t, routing.Simulate(fleet, []routing.Loss{{Region: "us-east"}}, given), "checkout")
	if west := got.Targets[1]; west.Cluster != "us-west" || !west.Known || west.Before != 0.1 || west.After != 0.2 {
		t.Errorf("with calls as given: %+v", got.Targets)
	}
}

// A region that is down already is no home for those of the next one.
func TestSimulateTakesNoDeadRegionForAHome(t *testing.T) {
	fleet := simulated(func(in *routing.Inputs) { in.Verdicts["us-west"] = federation.Verdict{Kind: federation.ClusterDown} })
	got := impact(t, routing.Simulate(fleet, []routing.Loss{{Region: "us-east"}}, nil), "checkout")
	if eu := got.Callers[0]; eu.Cluster != "eu-west" || !eu.Dark || len(got.Broken) == 0 {
		t.Errorf("%+v", got)
	}
}

func TestSimulateSaysWhoseCapacityNobodyKnows(t *testing.T) {
	fleet := simulated(func(in *routing.Inputs) {
		p := &federation.Policy{PolicyVersion: asks()}
		p.Objectives.Availability = 990_000
		in.Policies = []*federation.Policy{p}
	})
	s := routing.Simulate(fleet, []routing.Loss{{Region: "us-east"}}, nil)
	if got := impact(t, s, "checkout"); !s.Unjudged() || !slices.Equal(got.Unjudged, []federation.ClusterName{"us-west"}) {
		t.Errorf("%+v", got)
	}
}

// What is lost looks for room as in the living system, with the load as measured or as given.
func TestSimulateRespectsHeadroomAndPriorities(t *testing.T) {
	fleet := func(west uint16) routing.Fleet {
		f := loaded(800, west, 0, func(r *federation.Rules) { r.Priority = federation.PriorityLow })
		return routing.Fleet{Inputs: f.in}
	}
	lost := []routing.Loss{{Region: "us-east"}}
	eu := func(f routing.Fleet, calls routing.Calls) routing.Reroute {
		callers := impact(t, routing.Simulate(f, lost, calls), "checkout").Callers
		return callers[slices.IndexFunc(callers, func(r routing.Reroute) bool { return r.Cluster == "eu-west" })]
	}
	if got := eu(fleet(900), nil); got.After["us-west"] > 125 || got.After["asia"] < 875 || got.Shed != 0 {
		t.Errorf("as measured: %+v", got)
	}
	if got := eu(fleet(900), routing.Calls{checkout: {"eu-west": 5}}); got.After["us-west"] != 1000 || got.Shed != 0 {
		t.Errorf("five endpoints fit into us-west, which nobody else calls: %+v", got)
	}
	if got := eu(fleet(900), routing.Calls{checkout: {"eu-west": 40}}); got.Shed < 400 || got.Shed > 600 {
		t.Errorf("forty do not fit into the twenty that are left, and the class is Low: %+v", got)
	}
}

func TestLossesAreReadAndWritten(t *testing.T) {
	for _, text := range []string{"region=us-east", "cluster=a", "cluster=a,service=shop/checkout"} {
		if l, err := routing.ParseLoss(text); err != nil || l.String() != text {
			t.Errorf("%s: %s, %v", text, l, err)
		}
	}
	for _, text := range []string{"", "us-east", "region=", "region=a,cluster=b", "service=shop/checkout", "rack=a", "region=a,service=x"} {
		if l, err := routing.ParseLoss(text); err == nil {
			t.Errorf("%q is read as %s", text, l)
		}
	}
}
