package serviceimport

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/utils/ptr"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// states describes each endpoint of the derived Service's slice.
func (r *rig) states() string {
	r.t.Helper()
	r.reconcile()
	_, slice := r.derivedObjects()
	var out []string
	for _, e := range slice.Endpoints {
		text := e.Addresses[0]
		if c := e.Conditions; !*c.Ready && *c.Serving && *c.Terminating {
			text += " terminating"
		}
		if e.Hints != nil {
			text += fmt.Sprintf(" in %s for %s", ptr.Deref(e.Zone, ""), e.Hints.ForZones[0].Name)
		}
		out = append(out, text)
	}
	return strings.Join(out, ", ")
}

func TestAGatewayThatStillServesStaysAsTerminating(t *testing.T) {
	r := newRig(t)
	for name, leave := range map[string]func(*reconcile.GatewayView){
		"stopping": func(g *reconcile.GatewayView) { g.Draining = true },
		"drained":  func(g *reconcile.GatewayView) { g.Drained = true },
		"starting": func(g *reconcile.GatewayView) { g.Starting = true },
		"isolated": func(g *reconcile.GatewayView) { g.Isolated = true },
	} {
		r.gateways("10.0.0.1", "10.0.0.2")
		if got := r.states(); got != "10.0.0.1, 10.0.0.2" {
			t.Fatalf("before it is %s: %s", name, got)
		}
		g := &r.fake.view.Gateways[0]
		if leave(g); r.states() != "10.0.0.2, 10.0.0.1 terminating" {
			t.Errorf("%s: %s", name, r.states())
		}
		if g.Connected = false; r.states() != "10.0.0.2" {
			t.Errorf("%s and gone: %s", name, r.states())
		}
	}
}

func TestSlicesHaveHintsWhenTheServiceAsksAndEveryGatewayHasAZone(t *testing.T) {
	r := newRig(t)
	r.gateways("10.0.0.1", "10.0.0.2")
	gateways := r.fake.view.Gateways
	gateways[0].Zone, gateways[1].Zone = "a", "b"
	if got := r.states(); got != "10.0.0.1, 10.0.0.2" {
		t.Errorf("unasked: %s", got)
	}
	r.fake.view.Exports[r.name][0].Properties = &federation.ServiceProperties{TrafficDistribution: "PreferSameZone"}
	if got := r.states(); got != "10.0.0.1 in a for a, 10.0.0.2 in b for b" {
		t.Errorf("asked: %s", got)
	}
	if gateways[1].Zone = ""; r.states() != "10.0.0.1, 10.0.0.2" {
		t.Errorf("with a gateway in no zone: %s", r.states())
	}
}
