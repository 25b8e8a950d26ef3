package reconcile

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// accessCache keeps the compiled rules of the services that we serve.
type accessCache struct {
	access Access
	offer  *offer
	// rules go into the table. The map is replaced when it changes, and nil while it would be empty.
	rules map[federation.ServiceName]*access.Rules
}

// update makes the rules fit the offer of the same round, so that no table serves a port without them.
func (c *accessCache) update(r *round, o *offer) {
	next := accessOf(r)
	same := next.same(&c.access)
	if same && o == c.offer && federation.SameMap(next.shared, c.access.shared) {
		return
	}
	last := c.access
	c.access, c.offer = next, o
	rules := map[federation.ServiceName]*access.Rules{}
	for port := range o.ports {
		service := port.Service
		if rules[service] != nil {
			continue
		}
		one := c.rules[service]
		if one == nil || !same || !next.sameService(&last, service) {
			if compiled := next.Rules(service, publishedAudience(r, service)); !compiled.Equal(one) {
				one = compiled
			}
		}
		if one != nil {
			rules[service] = one
		}
	}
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
