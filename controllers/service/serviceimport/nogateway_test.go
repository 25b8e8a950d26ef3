package serviceimport

import (
	"testing"

	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

func TestAnImportHasNoGatewayUntilOneIsBackWhoeverLeads(t *testing.T) {
	r := newRig(t)
	for _, step := range []struct {
		name string
		do   func()
		want bool
	}{
		{"two gateways", func() { r.gateways("10.0.0.1", "10.0.0.2") }, false},
		{"both are evicted", func() { r.fake.view.Gateways[0].Draining, r.fake.view.Gateways[1].Draining = true, true }, false},
		{"the grace has passed", func() { r.at = r.at.Add(grace) }, true},
		{"they are gone", func() { r.gateways() }, true},
		{"a new leader", r.restart, true},
		{"one is back", func() { r.gateways("10.0.0.3") }, false},
		{"a new leader that it has yet to find", func() { r.restart(); r.gateways() }, false},
	} {
		step.do()
		if r.reconcile(); boundservice.NoGateway(r.get()) != step.want {
			t.Errorf("%s: %v", step.name, r.get().Status.Conditions)
		}
		if step.name == "one is back" && r.addresses() != "10.0.0.3" {
			t.Errorf("calls return to %s", r.addresses())
		}
	}
}
