package balance

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Invariant 6.
func TestRelayedPathsComeAfterDirectOnesThatWorkAndTheNearestFirst(t *testing.T) {
	gateways := func(names ...string) (p table.Peer) {
		for _, name := range names {
			p.Gateways = append(p.Gateways, federation.GatewayAddress{Instance: name, Address: name})
		}
		return p
	}
	through := func(via federation.ClusterName, state table.PathState, ms time.Duration, streams int) RelayedPath {
		return RelayedPath{Gateway: gateways("east-1").Gateways[0], Via: via, Path: Path{State: state, InFlight: streams, Quality: Quality{RTT: ms * time.Millisecond}}}
	}
	states := map[string]table.PathState{"east-1": table.PathDown, "east-2": table.PathUp, "west-1": table.PathUp}
	in := Input{
		Self: "eu", Peers: map[federation.ClusterName]table.Peer{"east": gateways("east-1", "east-2"), "west": gateways("west-1")},
		Route:  table.Route{Tiers: []table.Tier{{Targets: []table.Target{{Cluster: "east"}}}, {Targets: []table.Target{{Cluster: "west"}}}}},
		Random: func(uint64) uint64 { return 0 },
		Path: func(_ federation.ClusterName, g federation.GatewayAddress) Path {
			return Path{State: states[g.Instance]}
		},
		Relayed: func(federation.ServicePort, federation.ClusterName) []RelayedPath {
			return []RelayedPath{
				through("new", table.PathUnknown, 0, 0), through("far", table.PathUp, 200, 0), through("dead", table.PathDown, 10, 0),
				through("busy", table.PathUp, 100, 9), through("near", table.PathUp, 103, 1),
			}
		},
	}
	want := func(order ...string) {
		t.Helper()
		var got []string
		for c := range Candidates(in) {
			if got = append(got, c.Gateway.Instance+" "+string(c.Via)); c.Via != "" && !c.LastResort {
				t.Errorf("%+v is no last resort", c)
			}
		}
		if d := cmp.Diff(order, got); d != "" {
			t.Error(d)
		}
	}
	want("east-2 ", "west-1 ", "east-1 ")
	states["east-2"] = table.PathDown
	want("west-1 ", "east-1 near", "east-1 busy", "east-1 far", "east-1 new", "east-1 ", "east-2 ")
}
