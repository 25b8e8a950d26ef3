package balance_test

import (
	"math/rand/v2"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
)

func TestAGatewayOfADrainedZoneComesAfterItsSiblings(t *testing.T) {
	gateways := []federation.GatewayAddress{{Instance: "gw-0", Zone: "a"}, {Instance: "gw-1", Zone: "b"}}
	in := balance.Input{
		Route: table.Route{Tiers: []table.Tier{{Targets: []table.Target{{Cluster: "east", Share: 1000}}}}},
		Peers: map[federation.ClusterName]table.Peer{"east": {Gateways: gateways, Drained: []string{"gw-0"}}},
		Path: func(federation.ClusterName, federation.GatewayAddress) balance.Path {
			return balance.Path{State: table.PathUp}
		}, Random: rand.Uint64N,
	}
	for range 50 {
		got := ""
		for c := range balance.Candidates(in) {
			got += c.Gateway.Instance + " "
		}
		if got != "gw-1 gw-0 " {
			t.Fatal(got)
		}
	}
}
