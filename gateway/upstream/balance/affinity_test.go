package balance

import (
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const stickyClients = 20000

// clustersOf lists the clusters in the order in which client i tries them, at a gateway whose
// own evidence holds targets back at random.
func clustersOf(i int, tiers ...[]table.Target) []federation.ClusterName {
	in := Input{
		Route: table.Route{Affinity: true}, Peers: map[federation.ClusterName]table.Peer{}, Random: rand.Uint64N,
		Client: netip.AddrFrom4([4]byte{10, 0, byte(i >> 8 & 0xff), byte(i & 0xff)}),
		Takes: func(federation.ServicePort, federation.ClusterName, degraded.Turn, degraded.Kind) bool {
			return rand.N(2) == 0
		}, //nolint:gosec // a test
		Path: func(federation.ClusterName, federation.GatewayAddress) Path { return Path{State: table.PathUp} },
	}
	for _, targets := range tiers {
		in.Route.Tiers = append(in.Route.Tiers, table.Tier{Targets: targets})
		for _, t := range targets {
			in.Peers[t.Cluster] = table.Peer{Gateways: []federation.GatewayAddress{{Instance: "gw"}}}
		}
	}
	var out []federation.ClusterName
	for c := range Candidates(in) {
		out = append(out, c.Cluster)
	}
	return out
}

func wantPart(t *testing.T, what string, clients int, want float64) {
	t.Helper()
	if got := float64(clients) / stickyClients; math.Abs(got-want) > 0.015 {
		t.Errorf("%s: %.3f of the clients, want %.3f", what, got, want)
	}
}

func TestAffinityFollowsSharesThenTiersAndIsRepeatable(t *testing.T) {
	near := []table.Target{{Cluster: "a", Weight: 1, Share: 600}, {Cluster: "b", Weight: 1, Share: 300}}
	far := []table.Target{{Cluster: "c", Weight: 1, Share: 100}, {Cluster: "d", Weight: 9}}
	first := map[federation.ClusterName]int{}
	for i := range stickyClients {
		order := clustersOf(i, near, far)
		if again := clustersOf(i, near, far); !slices.Equal(order, again) {
			t.Fatalf("client %d: %v, then %v", i, order, again)
		}
		if len(order) != 4 || order[1] > "b" || order[3] < "c" {
			t.Fatalf("client %d: %v does not follow the tiers", i, order)
		}
		first[order[0]]++
	}
	for c, want := range map[federation.ClusterName]float64{"a": 0.6, "b": 0.3, "c": 0.1, "d": 0} {
		wantPart(t, string(c), first[c], want)
	}
}

func TestAffinityMovesOnlyTheClientsThatAChangeNeeds(t *testing.T) {
	a, b := table.Target{Cluster: "a", Weight: 3}, table.Target{Cluster: "b", Weight: 1}
	for name, c := range map[string]struct {
		before, after []table.Target
		to            federation.ClusterName
		part          float64
	}{
		"a cluster comes": {[]table.Target{a, b}, []table.Target{a, b, {Cluster: "c", Weight: 1}}, "c", 0.2},
		"a cluster goes":  {[]table.Target{a, b}, []table.Target{a}, "a", 0.25},
		"a weight grows":  {[]table.Target{a, b}, []table.Target{a, {Cluster: "b", Weight: 3}}, "b", 0.25},
		"shares shift": {[]table.Target{{Cluster: "a", Share: 900}, {Cluster: "b", Share: 100}},
			[]table.Target{{Cluster: "a", Share: 800}, {Cluster: "b", Share: 200}}, "b", 0.1},
	} {
		moved := 0
		for i := range stickyClients {
			if was, is := clustersOf(i, c.before)[0], clustersOf(i, c.after)[0]; was != is {
				if moved++; is != c.to {
					t.Fatalf("%s: client %d has moved from %s to %s", name, i, was, is)
				}
			}
		}
		wantPart(t, name, moved, c.part)
	}
}
