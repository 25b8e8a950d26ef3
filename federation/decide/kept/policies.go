package kept

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Policies are the routing policies in the policy store, with an index of those that have a residency rule.
// They are immutable, and nil has none.
type Policies struct {
	all       []*federation.Policy
	byID      map[federation.PolicyID]*federation.Policy
	namespace map[string][]*federation.Policy
}

// NewPolicies indexes a list, which the caller must not change afterwards.
func NewPolicies(all []*federation.Policy) *Policies {
	out := &Policies{all: all, byID: map[federation.PolicyID]*federation.Policy{}, namespace: map[string][]*federation.Policy{}}
	for _, p := range all {
		if p.Residency.Asks() {
			out.byID[p.ID], out.namespace[p.ID.Namespace] = p, append(out.namespace[p.ID.Namespace], p)
		}
	}
	return out
}

// find returns the policy with an ID, or nil.
func (x *Policies) find(id federation.PolicyID) *federation.Policy {
	if x == nil {
		return nil
	}
	if p := x.byID[id]; p != nil {
		return p
	}
	if at := slices.IndexFunc(x.all, func(p *federation.Policy) bool { return p.ID == id }); at >= 0 {
		return x.all[at]
	}
	return nil
}

// confining returns the policies of a namespace that have a residency rule.
func (x *Policies) confining(namespace string) []*federation.Policy {
	if x == nil {
		return nil
	}
	return x.namespace[namespace]
}
