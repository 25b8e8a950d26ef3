package balance

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func shared(shares ...uint16) Input {
	in := Input{Peers: map[federation.ClusterName]table.Peer{}, Path: func(federation.ClusterName, federation.GatewayAddress) Path {
		return Path{State: table.PathUp}
	}}
	for i, share := range shares {
		name := federation.ClusterName("abc"[i : i+1])
		in.Peers[name] = table.Peer{Cluster: name, Gateways: []federation.GatewayAddress{{Instance: "0"}}}
		in.Route.Tiers = append(in.Route.Tiers, table.Tier{Targets: []table.Target{{Cluster: name, Weight: 1, Share: share}}})
	}
	return in
}

// Each thousandth goes where the table says, and behind the first the tiers decide.
func TestConnectionsFollowTheShares(t *testing.T) {
	in, firsts := shared(714, 0, 286), map[federation.ClusterName]int{}
	for r := range uint64(whole) {
		in.Random = func(n uint64) uint64 { return r % n }
		order := Order(in)
		firsts[order[0].Cluster]++
		if len(order) != 3 || order[0].Cluster == "c" && order[1].Cluster != "a" {
			t.Fatalf("%d: %v", r, order)
		}
	}
	if firsts["a"] != 714 || firsts["c"] != 286 {
		t.Errorf("first tries: %v", firsts)
	}
}

func TestWithoutSharesTheTiersDecide(t *testing.T) {
	in := shared(0, 0)
	for r := range uint64(10) {
		in.Random = func(n uint64) uint64 { return r * 100 % n }
		if order := Order(in); order[0].Cluster != "a" {
			t.Fatalf("%v", order)
		}
	}
}

func TestPickAllocatesNothing(t *testing.T) {
	in := shared(500, 300, 200)
	if n := testing.AllocsPerRun(100, func() { Pick(&in.Route, 900) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
