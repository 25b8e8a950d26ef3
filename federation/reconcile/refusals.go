package reconcile

import (
	"cmp"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
)

// refusedBy are our own policies that other members say they do not follow.
func refusedBy(r *round) map[federation.PolicyID][]rollout.Refusal {
	out := map[federation.PolicyID][]rollout.Refusal{}
	for cluster, p := range r.stored.Presence {
		for _, refusal := range p.Refusals {
			if _, member := r.stored.Members[cluster]; member && refusal.Policy.Origin == r.self {
				out[refusal.Policy] = append(out[refusal.Policy], rollout.Refusal{Cluster: cluster, Refusal: refusal})
			}
		}
	}
	for _, all := range out {
		slices.SortFunc(all, func(a, b rollout.Refusal) int { return cmp.Compare(a.Cluster, b.Cluster) })
	}
	return out
}
