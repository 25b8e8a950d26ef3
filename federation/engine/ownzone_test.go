package engine

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestADrainOfAZoneTakesAWholeClusterOnlyWhileItLiesInThatZone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		gateway federation.Zone
		pods    []federation.Zone
		whole   bool
	}{
		"all in the zone":               {"a", []federation.Zone{"a"}, true},
		"no zones are known":            {"", nil, true},
		"the nodes' zones are its own":  {"", []federation.Zone{"rack-1", "rack-2"}, true},
		"an autoscaler has added one":   {"a", []federation.Zone{"a", "b"}, false},
		"all pods have moved":           {"a", []federation.Zone{"b"}, false},
		"the gateways' zone is unknown": {"", []federation.Zone{"a", "b"}, false},
	} {
		var port reconcile.PortEndpoints
		for _, zone := range c.pods {
			port.Zones = append(port.Zones, federation.ZoneCount{Zone: zone, Total: 1})
		}
		local, member := newLocalCache(), federation.Member{Name: "us-east", Gateways: []federation.GatewayAddress{{Zone: c.gateway}}}
		local.setTCP(checkout, map[uint16]reconcile.PortEndpoints{80: port})
		member.Zone = local.registeredZone("a", member.Gateways)
		if got := (federation.Drain{Zone: "a"}).Covers(member, checkout); got != c.whole {
			t.Errorf("%s: the whole cluster is drained: %t", name, got)
		}
	}
}

func TestAClusterIsNotKnownToLieInItsZoneBeforeItsExportsAreLookedUp(t *testing.T) {
	t.Parallel()
	local, exports := newLocalCache(), map[federation.ServiceName][]federation.Export{checkout: {{Cluster: "us-east"}}}
	if local.hasAll("us-east", exports) || !local.hasAll("eu-west", exports) {
		t.Error("want only the exporter to wait")
	}
	if local.setTCP(checkout, nil); !local.hasAll("us-east", exports) {
		t.Error("the exporter waits after the lookup")
	}
}
