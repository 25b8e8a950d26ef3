package upstream

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
)

func TestReasonSaysWhyAClusterIsTried(t *testing.T) {
	shares := func(near, far uint16) table.Route {
		return table.Route{Tiers: []table.Tier{{Targets: []table.Target{{Cluster: "near", Share: near}}}, {Targets: []table.Target{{Cluster: "far", Share: far}}}}}
	}
	sticky, pod := shares(500, 500), shares(0, 0)
	sticky.Affinity, pod.Pod = true, "db-0"
	lost := shares(0, 1000)
	lost.Tiers[0].Targets[0].LastResort = true
	near, far := balance.Candidate{Cluster: "near"}, balance.Candidate{Cluster: "far"}
	for _, c := range []struct {
		route    table.Route
		cand     balance.Candidate
		previous federation.ClusterName
		want     string
	}{
		{shares(1000, 0), near, "", "first_tier"},
		{shares(0, 0), near, "", "first_tier"},
		{shares(700, 300), far, "", "share"},
		{shares(1000, 0), far, "", "fallback"},
		{shares(0, 0), far, "", "fallback"},
		{shares(0, 1000), near, "", "fallback"},
		{shares(1000, 0), far, "near", "failover"},
		{shares(1000, 0), near, "near", "retry"},
		{shares(1000, 0), balance.Candidate{Cluster: "far", LastResort: true}, "", "last_resort"},
		{lost, far, "", "demotion"},
		{sticky, far, "", "affinity"},
		{pod, near, "", "pod"},
	} {
		if got := reason(&c.route, c.cand, c.previous); got != c.want {
			t.Errorf("%s after %q in %+v: %s, want %s", c.cand.Cluster, c.previous, c.route.Tiers, got, c.want)
		}
	}
}
