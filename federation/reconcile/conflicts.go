package reconcile

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// noteConflicts sets values[i].LosesTo if an older, conflicting policy of the same scope overrides policies[i] for some service.
func noteConflicts(values []explain.AuthoredValue, policies []federation.Policy, st *policystore.State) {
	older := map[string][]*federation.Policy{} // by namespace
	for i := range policies {
		p := &policies[i]
		if _, kept := p.ID.KeptFence(); kept || p.OnlyResidency() {
			continue
		}
		for _, service := range selected(&round{stored: st}, p) {
			if winner := routing.Rule(older[p.ID.Namespace], service, st.Exports[service]).Policy; winner != nil && conflicts(winner, p) {
				values[i].LosesTo = winner.ID.String()
				break
			}
		}
		older[p.ID.Namespace] = append(older[p.ID.Namespace], p)
	}
}

// conflicts reports whether two policies have the same scope but different rules. A later promotion of an active cluster in p does not
// count as a difference.
func conflicts(older, p *federation.Policy) bool {
	rules := older.Rules
	if rules.Active.IsSet() && p.Active.Supersedes(rules.Active) {
		rules.Active = p.Active
	}
	return older.Scope == p.Scope && !rules.SameRules(p.Rules)
}
