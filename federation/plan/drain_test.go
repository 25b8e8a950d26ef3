package plan_test

import (
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/plan"
)

func TestADrainIsPlannedAndOneThatLeavesNoHomeIsNamed(t *testing.T) {
	east := federation.Drain{ID: federation.PolicyID{Origin: "us-east", Name: "night"}, Region: "us-east"}
	p := mustMake(t, world(), plan.Change{Drain: []federation.Drain{east}})
	if !p.Changes() || len(p.Homeless()) != 0 {
		t.Errorf("one of three: %+v", p)
	}
	w := world()
	w.Inputs.Drains = []federation.Drain{{Region: "us-west"}, {Region: "eu-west"}}
	if p = mustMake(t, w, plan.Change{Drain: []federation.Drain{east}}); !slices.Equal(p.Homeless(), []federation.ServiceName{checkout}) {
		t.Errorf("the last of three: %v", p.Homeless())
	}
	if _, err := plan.Make(world(), plan.Change{Drain: []federation.Drain{{}}}); err == nil {
		t.Error("a drain of nothing is planned")
	}
}

func TestADrainThatLeavesOnlyFailingClustersNamesThem(t *testing.T) {
	w := world()
	for c, failing := range map[federation.ClusterName]uint16{"us-east": 1000, "eu-west": 1000, "us-west": 0} {
		r := w.Inputs.Health[c][port]
		r.Failing = federation.Measure{Known: true, PerMille: failing}
		w.Inputs.Health[c][port] = r
	}
	for drained, want := range map[federation.ClusterName]string{"us-east": "", "us-west": "shop/checkout fails its health check in eu-west, us-east"} {
		p := mustMake(t, w, plan.Change{Drain: []federation.Drain{{ID: federation.PolicyID{Origin: "us-east", Name: "night"}, Cluster: drained}}})
		if got := p.FailingHomes(); got != want || (len(p.Homeless()) == 0) != (want == "") {
			t.Errorf("a drain of %s: %q, and %v are homeless", drained, got, p.Homeless())
		}
	}
}
