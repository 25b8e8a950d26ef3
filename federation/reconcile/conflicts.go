package reconcile

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// noteConflicts sets values[i].LosesTo if an older, conflicting policy of the same scope overrides policies[i] for some service.
func noteConflicts(values []explain.AuthoredValue, policies []federation.Policy, st *policystore.State) {
	all := make([]*federation.Policy, len(policies))
	for i := range policies {
		all[i] = &policies[i]
	}
	overlaps := routing.NewOverlaps(all, st.Exports)
	for i, p := range all {
		if _, kept := p.ID.KeptFence(); kept || p.OnlyResidency() {
			continue
		}
		others, exports := overlaps.Of(p)
		for _, ruling := range routing.Rulings(p, routing.Overtaken(p, others), exports) {
			if rival := ruling.Contest(p).Rival; rival != nil {
				values[i].LosesTo = rival.ID.String()
				break
			}
		}
	}
}
