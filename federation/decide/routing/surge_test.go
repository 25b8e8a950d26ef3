package routing_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// ownCallers has two regions with ten pods each, which serve their own callers.
func ownCallers(load federation.Measure) routing.Fleet {
	fleet := simulated(func(in *routing.Inputs) {
		for _, c := range []federation.ClusterName{"us-east", "us-west"} {
			r := in.Health[c][port]
			r.Ready, r.Total, r.Capacity, r.Load = 10, 10, 10, load
			in.Health[c][port] = r
		}
	})
	busy := federation.CallRates{Complete: true, Ports: map[federation.ServicePort]float64{port: 100}}
	fleet.Rates = map[federation.ClusterName]federation.CallRates{"us-east": busy, "us-west": busy, "eu-west": {Complete: true}}
	return fleet
}

func TestTheLostRegionsUsersComeToTheOther(t *testing.T) {
	want := func(fleet routing.Fleet, surge routing.Surge) {
		t.Helper()
		west := impact(t, routing.Simulate(fleet, []routing.Loss{{Region: "us-east"}}, nil), "checkout").Targets[1]
		if diff := cmp.Diff(surge, west.Surge, cmpopts.EquateApprox(1e-6, 0)); diff != "" {
			t.Error(diff)
		}
	}
	declared, measured := ownCallers(federation.Measure{Known: true, PerMille: 800}), ownCallers(federation.Measure{})
	want(declared, routing.Surge{Load: 1.6, LoadKnown: true, PerPod: 2, Pods: 10, PodsNeeded: 16})
	want(measured, routing.Surge{PerPod: 2, Pods: 10, PodsNeeded: 20})
	delete(measured.Rates, "eu-west") // a member whose rates are unknown
	want(measured, routing.Surge{Pods: 10})

	declared.Inputs.Self, measured.Inputs.Self = "us-west", "us-west"
	if got, unknown := routing.PodsNeeded(declared), routing.PodsNeeded(measured); got[checkout] != 16 || len(unknown) > 0 {
		t.Errorf("pods needed: %v, and without a capacity %v", got, unknown)
	}
}
