package plan_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// zoned is the world in which only us-east serves checkout: with three pods in zone a and one in b, half used, and a gateway in each.
func zoned() plan.World {
	w := world()
	in := &w.Inputs
	in.Exports[checkout] = in.Exports[checkout][1:2]
	in.Members["us-east"] = federation.Member{Name: "us-east", Region: "us-east", Gateways: []federation.GatewayAddress{{Instance: "gw-0", Zone: "a"}, {Instance: "gw-1", Zone: "b"}}}
	in.Health["us-east"][port] = federation.HeldRecord{HealthRecord: federation.HealthRecord{Cluster: "us-east", Port: port, Ready: 4, Total: 4, Capacity: 4,
		Load: federation.Measure{Known: true, PerMille: 500}, Zones: []federation.ZoneCount{{Zone: "a", Ready: 3, Total: 3}, {Zone: "b", Ready: 1, Total: 1}}}}
	return w
}

func drainZone(zone federation.Zone) plan.Change {
	return plan.Change{Drain: []federation.Drain{{Zone: zone}}}
}

func TestTheDrainOfAZoneIsPreviewedAndGuarded(t *testing.T) {
	w := zoned()
	p := mustMake(t, w, drainZone("a"))
	if len(p.Zones) != 1 || p.Zones[0].Pods != 3 || p.Zones[0].Gateways[0] != "gw-0" || p.ZoneObstacle() != "" || len(p.Homeless()) > 0 || !p.Changes() {
		t.Errorf("the first zone: %+v", p)
	}

	w.Inputs.Drains = drainZone("a").Drain
	if p = mustMake(t, w, drainZone("b")); !strings.Contains(p.ZoneObstacle(), "b is the last zone with gateways of cluster us-east") || len(p.Homeless()) != 1 {
		t.Errorf("the last zone: %+v", p)
	}

	if _, err := plan.Make(w, drainZone("c")); !errors.Is(err, plan.ErrUnknownZone) || !strings.Contains(err.Error(), "known zones: a, b") {
		t.Errorf("an unknown zone: %v", err)
	}
	if _, err := plan.Make(w, plan.Change{Drain: []federation.Drain{{Zone: "a", Cluster: "eu-west"}}}); !errors.Is(err, plan.ErrUnknownZone) {
		t.Errorf("another cluster's zone: %v", err)
	}

	w = zoned()
	w.Inputs.Members["us-east"] = federation.Member{Name: "us-east", Region: "us-east", Gateways: []federation.GatewayAddress{{Instance: "gw-0"}}}
	if p = mustMake(t, w, drainZone("a")); !strings.Contains(p.ZoneObstacle(), "label its gateways' nodes") {
		t.Errorf("gateways without zones: %+v", p)
	}
}

func TestAClusterIsDrainedWithItsZoneOnlyWhileItHasNoOther(t *testing.T) {
	m := federation.Member{Name: "us-east", Zone: "a", Gateways: []federation.GatewayAddress{{Zone: "a"}, {}}}
	d := federation.Drain{Zone: "a", Cluster: "us-east"}
	if !d.Covers(m, checkout) {
		t.Error("a cluster that lies in the zone is not covered")
	}
	if m.Gateways[1].Zone = "b"; d.Covers(m, checkout) {
		t.Error("a cluster that has outgrown the zone is covered")
	}
}

func TestTheLossOfAZoneIsSimulated(t *testing.T) {
	lose := func(texts ...string) routing.Impact {
		t.Helper()
		var lost []routing.Loss
		for _, text := range texts {
			l, err := routing.ParseLoss(text)
			if err != nil || l.String() != text {
				t.Fatalf("%s is read as %s: %v", text, l, err)
			}
			lost = append(lost, l)
		}
		return routing.Simulate(routing.Fleet{Inputs: zoned().Inputs}, lost, nil).Services[0]
	}
	if i := lose("zone=a,cluster=us-east"); len(i.Callers) != 3 || i.Callers[0].Dark || i.Targets[0].Before != 0.5 || i.Targets[0].After != 1.25 || i.Callers[0].Shed != 375 {
		t.Errorf("one zone: %+v", i)
	}
	if i := lose("zone=a", "zone=b"); len(i.Callers) != 2 || !i.Callers[0].Dark {
		t.Errorf("both zones: %+v", i)
	}
	if _, err := routing.ParseLoss("zone=a,region=us-east"); err == nil {
		t.Error("a zone of a region is read")
	}
}
