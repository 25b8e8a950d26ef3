package reconcile

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestNothingIsPublishedBeforeTheFactsAreComplete(t *testing.T) {
	for name, c := range map[string]struct {
		leaveOut      func(*Inputs)
		table, health bool
	}{
		"complete":           {func(*Inputs) {}, true, true},
		"not configured":     {func(in *Inputs) { in.Spec = nil }, false, false},
		"store not read":     {func(in *Inputs) { in.Store.State = nil }, false, false},
		"endpoints not seen": {func(in *Inputs) { in.Local.TCP = nil }, false, false},
		"no egress ports":    {func(in *Inputs) { in.Local.Egress = nil }, false, true},
		"not leading":        {func(in *Inputs) { in.Epoch = 0 }, false, true}, // a standby has no gossip to send it to
	} {
		r := ready()
		c.leaveOut(&r.in)
		if out := r.step(); (out.Table != nil) != c.table || (r.announced.Health != nil) != c.health {
			t.Errorf("%s: table %+v, health %+v", name, out.Table, r.announced.Health)
		}
	}
}

// Peers tell such a cluster from one that has not spoken yet.
func TestAClusterThatExportsNothingSaysSo(t *testing.T) {
	r, s := ready(), stored()
	s.Exports = nil
	r.store(s)
	r.step()
	if health := r.announced.Health; health == nil || len(health) > 0 {
		t.Errorf("it announces %#v", health)
	}
}

func TestTheSameInputsGiveTheSameOutputs(t *testing.T) {
	history := func() (tables []table.Table) {
		r := ready()
		for i := range 200 {
			r.now += 300 * time.Millisecond
			r.serve(PortEndpoints{Ready: make([]string, i/20%3), Total: 2})
			if table := r.step().Table; table != nil {
				tables = append(tables, *table)
			}
		}
		return tables
	}
	first := history()
	if d := cmp.Diff(first, history()); d != "" || len(first) < 10 {
		t.Errorf("%d tables: %s", len(first), d)
	}
}

func TestCountsAndHeartbeatsAreNoMaterialChange(t *testing.T) {
	quiet, busy := &View{}, &View{}
	quiet.Gateways, busy.Gateways = []GatewayView{{Connected: true}}, []GatewayView{{Connected: true}}
	busy.Store.Revision = 7
	busy.Gateways[0].Calls = map[federation.ServicePort]table.PortCalls{{Port: 80}: {Outcomes: 1}}
	busy.Gateways[0].Drills = []federation.DrillReading{{Drill: "d"}}
	if !SameMaterial(quiet, busy) {
		t.Error("every controller looks at everything because a client has connected")
	}
	if busy.Gateways[0].Connected = false; SameMaterial(quiet, busy) {
		t.Error("a gateway that has gone is told to nobody")
	}
}

func TestADrillsReadingConcernsNeitherServicesNorTheMembership(t *testing.T) {
	before := &View{DrillRuns: map[string]federation.DrillRun{"d": {}}}
	after := &View{DrillRuns: map[string]federation.DrillRun{"d": {Readings: []federation.DrillReading{{Connections: 1}}}}}
	if SameMaterial(before, after) {
		t.Error("the drill's controller is not told of a reading")
	}
	if services, all := after.ChangedServices(before); all || len(services) > 0 {
		t.Errorf("a reading has changed the services %v, or all: %t", services, all)
	}
	if after.Exports = map[federation.ServiceName][]federation.Export{{Name: "checkout"}: {{}}}; !SameMembership(before, after) {
		t.Error("a reading or an export has changed the membership")
	}
}

func TestOfAllPoliciesOnlyTheDefaultsConcernTheMembership(t *testing.T) {
	with := func(id federation.PolicyID) *View {
		return &View{Policies: []*HeldPolicy{{Policy: federation.Policy{ID: id}}}}
	}
	if !SameMembership(&View{}, with(federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: "checkout"})) {
		t.Error("a routing policy has changed the membership")
	}
	if SameMembership(&View{}, with(federation.DefaultsOf("us-east"))) {
		t.Error("the MeshFederation's controller is not told that its defaults are stored")
	}
}
