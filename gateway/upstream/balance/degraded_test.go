package balance

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestADegradedPathIsLeftOnlyForAClearlyBetterOne(t *testing.T) {
	up := func(late uint16, rtt time.Duration) Path {
		return Path{State: table.PathUp, Quality: Quality{Late: late, RTT: rtt * time.Millisecond}}
	}
	lossy := func(late uint16) Path {
		p := up(late, 200)
		p.Degraded, p.Better = true, Quality{Late: late / 3, RTT: 400 * time.Millisecond}
		return p
	}
	faded := func(p Path, weight float64) Path {
		p.LastLate = LastLate{Share: 400, Weight: weight}
		return p
	}
	cured, ill, recovered := faded(lossy(400), 0.2), faded(lossy(400), 1), faded(up(100, 100), 0.2)
	sound, draining := up(20, 100), up(20, 100)
	draining.Draining = true
	for name, c := range map[string]struct {
		paths  [4]Path // to the gateways a1, a2, b1 and c1
		change func(*Input)
		want   string
	}{
		"the cluster's other gateway is sound": {paths: [4]Path{lossy(400), sound, sound, sound}, want: "a2 b1 c1 a1"},
		"the next cluster is sound":            {paths: [4]Path{lossy(400), lossy(400), sound, sound}, want: "b1 c1 a1 a2"},
		"all are equally bad":                  {paths: [4]Path{lossy(400), lossy(400), lossy(350), lossy(300)}, want: "a1 a2 b1 c1"},
		"the next is nearly as bad":            {paths: [4]Path{lossy(400), lossy(400), up(200, 100), sound}, want: "c1 a1 a2 b1"},
		"the next has recovered a bit sooner":  {paths: [4]Path{cured, cured, recovered, cured}, want: "a1 a2 b1 c1"},
		"only the next has recovered":          {paths: [4]Path{ill, ill, recovered, ill}, want: "b1 c1 a1 a2"},
		"the next is much less bad":            {paths: [4]Path{lossy(600), lossy(600), lossy(150), lossy(600)}, want: "b1 c1 a1 a2"},
		"the others are unmeasured or far":     {paths: [4]Path{lossy(400), lossy(400), up(1000, 100), up(20, 900)}, want: "a1 a2 b1 c1"},
		"the others are going or down":         {paths: [4]Path{lossy(400), lossy(400), draining, {State: table.PathDown}}, want: "a1 a2 b1 c1"},
		"the next is our own cluster": {paths: [4]Path{lossy(400), lossy(400), {}, lossy(400)}, want: "local c1 a1 a2",
			change: func(in *Input) { in.Self = "b" }},
		"the others fail their calls": {paths: [4]Path{lossy(400), lossy(400), sound, sound}, want: "a1 a2 b1 c1",
			change: func(in *Input) {
				in.Takes = func(_ federation.ServicePort, c federation.ClusterName, _ degraded.Turn, _ degraded.Kind) bool {
					return c == "a"
				}
			}},
		"the route has affinity": {paths: [4]Path{lossy(400), lossy(400), sound, sound}, want: "a1 a2 b1 c1",
			change: func(in *Input) { in.Route.Affinity = true }},
		"the policy moves nothing": {paths: [4]Path{lossy(400), lossy(400), sound, sound}, want: "a1 a2 b1 c1",
			change: func(in *Input) { in.Route.Degraded.Off = true }},
		"the policy moves nothing, and one gateway is sound": {paths: [4]Path{lossy(400), sound, sound, sound}, want: "a2 a1 b1 c1",
			change: func(in *Input) { in.Route.Degraded.Off = true }},
	} {
		in := threeTiers(c.paths)
		if c.change != nil {
			c.change(&in)
		}
		var got []string
		for cand := range Candidates(in) {
			if cand.Local {
				cand.Gateway.Instance = "local"
			}
			got = append(got, cand.Gateway.Instance)
		}
		if order := strings.Join(got, " "); order != c.want {
			t.Errorf("%s: the order is %s, want %s", name, order, c.want)
		}
	}
}

// threeTiers is a route to the clusters a, b and c, in that order.
func threeTiers(paths [4]Path) Input {
	gateways := []string{"a1", "a2", "b1", "c1"}
	in := Input{
		Peers: map[federation.ClusterName]table.Peer{}, Random: func(uint64) uint64 { return 0 },
		Path: func(_ federation.ClusterName, g federation.GatewayAddress) Path {
			return paths[slices.Index(gateways, g.Instance)]
		},
	}
	for _, g := range gateways {
		cluster := federation.ClusterName(g[:1])
		peer, known := in.Peers[cluster]
		if !known {
			in.Route.Tiers = append(in.Route.Tiers, table.Tier{Targets: []table.Target{{Cluster: cluster, Weight: 1}}})
		}
		peer.Gateways = append(peer.Gateways, federation.GatewayAddress{Instance: g})
		in.Peers[cluster] = peer
	}
	in.Route.Tiers[0].Targets[0].Share = whole
	return in
}
