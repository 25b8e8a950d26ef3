package reconcile

import (
	"maps"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// accessCache keeps the compiled rules of the services that we serve.
type accessCache struct {
	access Access
	offer  *offer
	// served has all those services, the open ones with nil.
	served map[federation.ServiceName]*access.Rules
	// rules go into the table. The map is replaced when it changes, and nil while it would be empty.
	rules map[federation.ServiceName]*access.Rules
}

// update makes the rules fit the offer of the same round, so that no table serves a port without them.
// It looks only at the services that a change concerns.
func (c *accessCache) update(r *round, o *offer, stored restrictions) {
	last, next := c.access, accessOf(r, stored)
	same := next.same(&last)
	if c.access = next; same && o == c.offer && next.policies == last.policies && federation.SameMap(next.shared, last.shared) {
		return
	}
	edits := next.editsSince(&last)
	served, rules := make(map[federation.ServiceName]*access.Rules, len(c.served)), map[federation.ServiceName]*access.Rules{}
	compiled := map[string]*access.Rules{} // the last of each namespace, which its next service may share
	for port := range o.ports {
		service := port.Service
		if _, done := served[service]; done {
			continue
		}
		one, known := c.served[service]
		if !known || !same || edits.selects(service) || !next.sameService(&last.restrictions, service) {
			switch policies, closed := next.toCompile(service, publishedAudience(r, service)); {
			case one.CompiledFrom(policies, closed):
			case compiled[service.Namespace].CompiledFrom(policies, closed):
				one = compiled[service.Namespace]
			default:
				one = access.Compile(policies, closed)
				compiled[service.Namespace] = one
			}
		}
		if served[service] = one; one != nil {
			rules[service] = one
		}
	}
	c.offer, c.served = o, served
	switch {
	case len(rules) == 0:
		c.rules = nil
	case !maps.Equal(rules, c.rules):
		c.rules = rules
	}
}

func publishedAudience(r *round, service federation.ServiceName) *federation.Audience {
	exports := r.stored.Exports[service]
	if i := slices.IndexFunc(exports, func(e federation.Export) bool { return e.Cluster == r.self }); i >= 0 {
		return exports[i].Audience
	}
	return nil
}

// policyEdits are the versions of AccessPolicies that only one of two states has, by namespace.
type policyEdits map[string][]*AccessPolicy

// editsSince compares this cluster's policies with earlier ones.
func (a *Access) editsSince(earlier *Access) policyEdits {
	if a.policies == earlier.policies {
		return nil
	}
	edits := policyEdits{}
	for _, pair := range [][2]*Access{{a, earlier}, {earlier, a}} {
		for namespace, policies := range pair[0].byNamespace() {
			others := pair[1].byNamespace()[namespace]
			for i := range policies {
				at, found := slices.BinarySearchFunc(others, policies[i].Name, func(p AccessPolicy, name string) int { return strings.Compare(p.Name, name) })
				if !found || !others[at].equal(&policies[i]) {
					edits[namespace] = append(edits[namespace], &policies[i])
				}
			}
		}
	}
	return edits
}

// selects says whether an edit concerns a service.
func (e policyEdits) selects(service federation.ServiceName) bool {
	return slices.ContainsFunc(e[service.Namespace], func(p *AccessPolicy) bool { return p.Selects(service.Name) })
}
