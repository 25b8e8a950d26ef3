package reconcile

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// withoutLiveness is the View without who reaches whom. In a large federation some of that changes all the
// time, and a service depends only on the verdicts on its own exporters.
func (v *View) withoutLiveness() View {
	m := *v
	m.Gossip.Alive = 0
	m.Members, m.Gateways = make([]MemberView, len(v.Members)), slices.Clone(v.Gateways)
	for i, one := range v.Members {
		m.Members[i] = MemberView{Member: one.Member, Self: one.Self}
	}
	for i := range m.Gateways {
		m.Gateways[i].Callers = nil
	}
	return m
}

// newVerdicts are the members whose verdict or relays differ from an earlier View with the same members.
func (v *View) newVerdicts(since *View) map[federation.ClusterName]bool {
	out := map[federation.ClusterName]bool{}
	for i, m := range v.Members {
		if m.Verdict.Kind != since.Members[i].Verdict.Kind || !slices.Equal(m.Via, since.Members[i].Via) {
			out[m.Name] = true
		}
	}
	return out
}

func exportedByAny(exports []federation.Export, clusters map[federation.ClusterName]bool) bool {
	return len(clusters) > 0 && slices.ContainsFunc(exports, func(e federation.Export) bool { return clusters[e.Cluster] })
}
