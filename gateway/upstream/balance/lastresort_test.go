package balance

import (
	"math/rand/v2"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestALastResortThatWorksPrecedesWhatFails(t *testing.T) {
	for preferred, want := range map[string]federation.ClusterName{"well": "pdf", "slow": "pdf", "fails": "dpf"} {
		in := Input{Random: rand.Uint64N, Peers: map[federation.ClusterName]table.Peer{},
			Path: func(federation.ClusterName, federation.GatewayAddress) Path { return Path{State: table.PathUp} },
			Takes: func(_ federation.ServicePort, c federation.ClusterName, _ degraded.Turn, _ degraded.Kind) bool {
				return c != "p" || preferred == "well"
			},
			Fails: func(federation.ServicePort, federation.ClusterName) bool { return preferred == "fails" },
		}
		for _, target := range []table.Target{{Cluster: "f", LastResort: true, Failing: true}, {Cluster: "p", Share: whole}, {Cluster: "d", LastResort: true}} {
			in.Route.Tiers = append(in.Route.Tiers, table.Tier{Targets: []table.Target{target}})
			in.Peers[target.Cluster] = table.Peer{Gateways: []federation.GatewayAddress{{Instance: "gw"}}}
		}
		var got federation.ClusterName
		for c := range Candidates(in) {
			got += c.Cluster
		}
		if got != want {
			t.Errorf("the preferred cluster is %s: the order is %s, want %s", preferred, got, want)
		}
	}
}
