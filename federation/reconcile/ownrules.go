package reconcile

import (
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// ownRules returns the residency rules that would bind this cluster even if the store had no policy.
func (c *policyCache) ownRules(r *round) []*federation.Policy {
	return c.local.unpublished(r, nil, c.exporters)
}

// forbidsSelf says which of this cluster's own rules keeps it from serving a service; "" if none does.
func forbidsSelf(r *round, own []*federation.Policy, service federation.ServiceName) string {
	if len(own) == 0 {
		return ""
	}
	location, attested := r.Spec.attested(r.stored.Members)[r.self]
	for _, bound := range routing.Rule(own, service, r.stored.Exports[service]).Residencies {
		rule, permitted := bound.Permits(location, attested)
		if !permitted && slices.ContainsFunc(own, func(p *federation.Policy) bool { return p.ID == bound.Policy }) {
			id, _ := bound.Policy.Unaccepted()
			return fmt.Sprintf("the rule of %s (%s) does not let %s serve: change it in that cluster", id, rule, r.self)
		}
	}
	return ""
}
