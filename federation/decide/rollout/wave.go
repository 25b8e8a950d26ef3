package rollout

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// reach is the wave, from 0, in which a change comes to a cluster: the first that names
// it, or the one after all.
func reach(plan federation.RolloutPlan, m federation.Member) int {
	if i := slices.IndexFunc(plan.Waves, func(w federation.Wave) bool { return w.Has(m) }); i >= 0 {
		return i
	}
	return len(plan.Waves)
}

// waves counts them: those of the plan, and one more if it leaves clusters out.
func waves(plan federation.RolloutPlan, members map[federation.ClusterName]federation.Member) int {
	for _, m := range members {
		if reach(plan, m) == len(plan.Waves) {
			return len(plan.Waves) + 1
		}
	}
	return max(len(plan.Waves), 1)
}

// reached are the clusters of a wave and those before it, by name.
func reached(plan federation.RolloutPlan, wave int, members map[federation.ClusterName]federation.Member) []federation.ClusterName {
	var out []federation.ClusterName
	for name, m := range members {
		if reach(plan, m) <= wave {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// muster is what clusters' presence says of a change, each list by name.
type muster struct {
	// there follow it, behind have not read it yet, refusing have and don't follow it, and
	// absent have no presence and say nothing.
	there, behind, refusing, absent []federation.ClusterName
}

// roll asks clusters for a change of a policy that the store has since a revision.
func roll(clusters []federation.ClusterName, presence map[federation.ClusterName]federation.Presence, policy federation.PolicyID, revision uint64) (m muster) {
	for _, name := range clusters {
		p, ok := presence[name]
		list := &m.there
		switch {
		case !ok:
			list = &m.absent
		case p.Applied < revision:
			list = &m.behind
		case slices.ContainsFunc(p.Refusals, func(r federation.Refusal) bool { return r.Policy == policy }):
			list = &m.refusing
		}
		*list = append(*list, name)
	}
	return m
}
