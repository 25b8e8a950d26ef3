package plan_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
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

func TestADrainThatLeavesOnlyADeadLinkNamesIt(t *testing.T) {
	const named = "us-west does not reach eu-west, so its callers of shop/checkout would have no eligible endpoints"
	for name, c := range map[string]struct {
		exporters   int
		onPartition federation.PartitionPolicy
		want        string
	}{
		"the other exporter is a last resort": {exporters: 2, want: named},
		"the other exporter is kept":          {exporters: 2, onPartition: federation.PartitionKeep, want: named},
		"the other exporter is withdrawn":     {exporters: 2, onPartition: federation.PartitionWithdraw, want: named},
		"the caller exports it too":           {exporters: 3},
	} {
		w := world()
		w.Inputs.Exports[checkout] = w.Inputs.Exports[checkout][:c.exporters]
		w.Legs = []federation.Leg{{From: "us-west", To: "eu-west", Down: true}}
		policy := &federation.Policy{ID: federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: "checkout"}}
		policy.Targets, policy.OnPartition = []federation.ServiceName{checkout}, c.onPartition
		w.InForce = func(federation.Member) []*federation.Policy { return []*federation.Policy{policy} }
		p := mustMake(t, w, plan.Change{Drain: []federation.Drain{{ID: federation.PolicyID{Origin: "us-east", Name: "night"}, Cluster: "us-east"}}})
		if got, _, _ := strings.Cut(p.CutOffHomes(), ": "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if d := p.Decide(federation.MoveDrain, false); (d.Action == federation.MoveRefuse) != (c.want != "") || !strings.HasPrefix(d.Why, c.want) {
			t.Errorf("%s: %+v", name, d)
		}
	}
}

func TestADrainMayLeaveOnlyARelayedCluster(t *testing.T) {
	for name, c := range map[string]struct {
		relays   []federation.ClusterName
		failing  uint16
		homeless bool
	}{
		"healthy":  {relays: []federation.ClusterName{"us-west"}},
		"failing":  {relays: []federation.ClusterName{"us-west"}, failing: 1000, homeless: true},
		"no relay": {homeless: true},
	} {
		w := world()
		w.Inputs.Exports[checkout] = w.Inputs.Exports[checkout][:2] // us-west only relays
		w.Inputs.Verdicts["eu-west"] = federation.Verdict{Kind: federation.LinkDown}
		w.Inputs.Relays = map[federation.ClusterName][]federation.ClusterName{"eu-west": c.relays}
		w.Legs = []federation.Leg{{From: "us-west", To: "eu-west", Up: true}}
		r := w.Inputs.Health["eu-west"][port]
		r.Failing = federation.Measure{Known: true, PerMille: c.failing}
		w.Inputs.Health["eu-west"][port] = r
		p := mustMake(t, w, plan.Change{Drain: []federation.Drain{{ID: federation.PolicyID{Origin: "us-east", Name: "night"}, Cluster: "us-east"}}})
		if (len(p.Homeless()) > 0) != c.homeless || !c.homeless && !slices.Equal(p.Services[0].Evacuated(), []federation.Region{"us-east"}) {
			t.Errorf("%s: %v have no eligible endpoints, and the shares are %v", name, p.Homeless(), p.Services[0].After)
		}
	}
}
