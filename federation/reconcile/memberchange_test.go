package reconcile

import (
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestAMembersLivenessConcernsOnlyItsServices(t *testing.T) {
	ofA, ofB := federation.ServiceName{Namespace: "shop", Name: "of-a"}, federation.ServiceName{Namespace: "shop", Name: "of-b"}
	exports := map[federation.ServiceName][]federation.Export{ofA: {{Cluster: "a"}}, ofB: {{Cluster: "b"}}}
	view := func() *View {
		reachable := federation.Verdict{Kind: federation.Reachable}
		return &View{
			Exports: exports, Gossip: GossipStatus{Alive: 2},
			Members:  []MemberView{{Member: federation.Member{Name: "a"}, Verdict: reachable}, {Member: federation.Member{Name: "b"}, Verdict: reachable}},
			Gateways: []GatewayView{{GatewayReport: table.GatewayReport{Callers: []federation.ClusterName{"a", "b"}}}},
		}
	}
	for name, c := range map[string]struct {
		change func(*View)
		want   []federation.ServiceName
		all    bool
	}{
		"verdict":      {change: func(v *View) { v.Members[1].Verdict.Kind = federation.ClusterDown }, want: []federation.ServiceName{ofB}},
		"gossip":       {change: func(v *View) { v.Gossip.Alive, v.Members[1].DialsUs, v.Members[1].Advertised = 1, true, "b:15443" }},
		"presence":     {change: func(v *View) { v.Members[1].Present = true }},
		"callers":      {change: func(v *View) { v.Gateways[0].Callers = nil }},
		"registration": {change: func(v *View) { v.Members[1].Region = "elsewhere" }, all: true},
		"departure":    {change: func(v *View) { v.Members = v.Members[:1] }, all: true},
	} {
		before, after := view(), view()
		c.change(after)
		if got, all := after.ChangedServices(before); all != c.all || !slices.Equal(got, c.want) {
			t.Errorf("%s: changed are %v (all: %t), want %v (all: %t)", name, got, all, c.want, c.all)
		}
		if !SameMaterial(before, view()) {
			t.Errorf("%s: the earlier View was modified", name)
		}
	}
}
