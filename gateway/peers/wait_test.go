package peers

import (
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/ingress"
)

func TestTheWaitForPeersAlwaysEnds(t *testing.T) {
	const s, never = time.Second, time.Hour
	peers := map[federation.ClusterName]table.Peer{
		"a": {Gateways: []federation.GatewayAddress{{Instance: "gw-0"}, {Instance: "gw-1"}}},
		"b": {}, // it has registered no address
	}
	all := []ingress.Caller{{Cluster: "a", Gateway: "gw-0"}, {Cluster: "a", Gateway: "gw-1"}, {Cluster: "b", Gateway: "gw-0"}}
	for name, c := range map[string]struct {
		peers     map[federation.ClusterName]table.Peer
		arrive    [3]time.Duration // of each of all
		noCallers [2]time.Duration // from when until when the table says so
		ends      time.Duration
		why       string
	}{
		"the first cluster":                          {nil, [3]time.Duration{never, never, never}, [2]time.Duration{}, 0, "all peers"},
		"a slow load balancer":                       {peers, [3]time.Duration{20 * s, 22 * s, 21 * s}, [2]time.Duration{}, 22 * s, "all peers"},
		"one peer is down":                           {peers, [3]time.Duration{20 * s, 23 * s, never}, [2]time.Duration{}, 28 * s, "some peers"},
		"only dials out, or all peers are down":      {peers, [3]time.Duration{never, never, never}, [2]time.Duration{0, never}, 5 * s, "no peer"},
		"the other replica loses its peers, briefly": {peers, [3]time.Duration{20 * s, 20 * s, 20 * s}, [2]time.Duration{8 * s, 11 * s}, 20 * s, "all peers"},
		"a broken load balancer":                     {peers, [3]time.Duration{never, never, never}, [2]time.Duration{}, 180 * s, "timed out"},
	} {
		wait, why, now := peerWait{deadline: 180 * s}, "", -s
		for why == "" {
			now += s
			var callers []ingress.Caller
			for i, at := range c.arrive {
				if now >= at {
					callers = append(callers, all[i])
				}
			}
			why = wait.over(&table.Table{Peers: c.peers, NoCallers: now >= c.noCallers[0] && now < c.noCallers[1]}, callers, now)
		}
		if now != c.ends || !strings.HasPrefix(why, c.why) {
			t.Errorf("%s: it ends after %s (%s), want %s (%s)", name, now, why, c.ends, c.why)
		}
	}
}
