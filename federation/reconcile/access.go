package reconcile

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/access"
)

// EveryCluster stands for all members in the Clusters of an AccessPolicy's rule.
const EveryCluster federation.ClusterName = "*"

// AccessPolicy is one version of a policy, with the services that it governs.
type AccessPolicy struct {
	access.Policy
	// Services are names in the policy's namespace; nil is all of them.
	Services []string
	// Refused says that the policy's latest spec has not been accepted.
	Refused bool
}

// Selects says whether the policy applies to a service of its namespace.
func (p *AccessPolicy) Selects(service string) bool {
	return p.Services == nil || slices.Contains(p.Services, service)
}

// AccessPolicies are the AccessPolicies of this cluster.
type AccessPolicies struct {
	// Epoch is the leader term in which they were read. In any other, no table is published.
	Epoch uint64
	// ByNamespace has them sorted by name. Of several versions of one policy, the first that selects
	// a service governs it.
	ByNamespace map[string][]AccessPolicy
	// Unreadable says why the policies cannot be listed. Exports that had rules are then closed.
	Unreadable string
}

// Access is all that the access rules of this cluster's exports depend on. It is immutable.
type Access struct {
	// Pending says that the policies have not been read in this leader term.
	Pending bool
	// Unreadable is as in AccessPolicies.
	Unreadable string

	policies          *AccessPolicies // nil where no controller provides any
	defaultDeny, flat bool
	// members has the attested region of each member, or an empty one. It is nil while they are
	// unknown, and where no export has rules.
	members map[federation.ClusterName]federation.Region
}

func accessOf(r *round) Access {
	a := Access{policies: r.Local.Access}
	if p := a.policies; p != nil {
		a.Pending, a.Unreadable = p.Epoch == 0 || p.Epoch != r.Epoch, p.Unreadable
	}
	if r.Spec != nil {
		a.defaultDeny, a.flat = r.Spec.DenyByDefault, r.Spec.FlatPodNetwork
	}
	if r.informed() && a.inUse() {
		attested := r.Spec.attested(r.stored.Members)
		a.members = map[federation.ClusterName]federation.Region{r.self: attested[r.self].Region}
		for name := range r.stored.Members {
			a.members[name] = attested[name].Region
		}
	}
	return a
}

// inUse says whether any export can have rules.
func (a *Access) inUse() bool {
	return a.defaultDeny || a.Unreadable != "" || a.policies != nil && len(a.policies.ByNamespace) > 0
}

func (a *Access) same(o *Access) bool {
	return a.Pending == o.Pending && a.policies == o.policies && a.defaultDeny == o.defaultDeny && a.flat == o.flat && maps.Equal(a.members, o.members)
}

// Policies returns the policies that govern a service, by name.
func (a *Access) Policies(service federation.ServiceName) (out []AccessPolicy) {
	if a.policies == nil {
		return nil
	}
	for _, p := range a.policies.ByNamespace[service.Namespace] {
		if p.Selects(service.Name) && (len(out) == 0 || out[len(out)-1].Name != p.Name) {
			out = append(out, p)
		}
	}
	return out
}

// Rules compiles the rules of a service; nil is none. published is the audience of our export in the
// store, which is the only trace of the rules while the policies are unreadable.
func (a *Access) Rules(service federation.ServiceName, published *federation.Audience) *access.Rules {
	var policies []access.Policy
	for _, p := range a.Policies(service) {
		p.Allow = slices.Clone(p.Allow)
		for i, rule := range p.Allow {
			if slices.Contains(rule.Clusters, EveryCluster) {
				p.Allow[i].Clusters = append(slices.Sorted(maps.Keys(a.members)), EveryCluster)
			}
		}
		policies = append(policies, p.Policy)
	}
	return access.Compile(policies, a.defaultDeny || a.Unreadable != "" && published.IsGuarded())
}

// Audience returns what our export of a service has to tell importers. ok is false while that is
// unknown: the export must then keep the audience that it has, or stay unpublished.
func (a *Access) Audience(service federation.ServiceName, published *federation.Audience) (audience *federation.Audience, ok bool) {
	if a.Pending || a.Unreadable != "" && published.IsGuarded() {
		return nil, false
	}
	rules := a.Rules(service, published)
	if rules == nil || a.members == nil {
		return nil, rules == nil
	}
	audience = &federation.Audience{
		Restricted: !rules.Admits(EveryCluster, ""), NeedsCallers: rules.NeedsCallers(),
		Guarded: rules.Guarded(), HidePods: rules.Guarded() && a.flat,
	}
	for _, name := range slices.Sorted(maps.Keys(a.members)) {
		if audience.Restricted && rules.Admits(name, a.members[name]) {
			audience.Clusters = append(audience.Clusters, name)
		}
	}
	return audience, true
}

// ForService returns the View as it applies to one service. Clients must not reach the pods of a
// guarded export at their own addresses, so for its service the pod network is not flat.
func (v *View) ForService(service federation.ServiceName) *View {
	if !v.FlatPodNetwork || !slices.ContainsFunc(v.Exports[service], func(e federation.Export) bool { return e.Audience.IsGuarded() }) {
		return v
	}
	separate := *v
	separate.FlatPodNetwork = false
	return &separate
}
