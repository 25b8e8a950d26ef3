package reconcile

import (
	"math"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestCapacityIsTheReadyEndpointsWeight(t *testing.T) {
	ready := make([]string, 3)
	for name, c := range map[string]struct {
		p    PortEndpoints
		want uint32
	}{
		"not stated": {PortEndpoints{Ready: ready, Total: 4}, 3},
		"stated":     {PortEndpoints{Ready: ready, Total: 4, Weight: 7}, 21},
		"too much":   {PortEndpoints{Ready: ready, Total: 4, Weight: math.MaxUint32}, math.MaxUint32},
	} {
		if got := c.p.health(table.PortUse{}, true).Capacity; got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

// With thousands of exports it would take longer than the change of a policy does.
func TestWhatIsServedIsNotRebuiltForAPolicy(t *testing.T) {
	r := ready()
	r.step()
	before, s := r.exporter.last, *r.in.Store.State
	s.Policies = []*federation.Policy{{ID: rolled, Order: 1}}
	r.store(s)
	if r.step(); r.exporter.last != before {
		t.Error("it was")
	}
}
