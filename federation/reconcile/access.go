package reconcile

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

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
	accessRules
	exports map[federation.ServiceName][]federation.Export
	shared  map[federation.ServiceName][]access.Shared
}

// accessRules is the part of Access that holds for all services.
type accessRules struct {
	// Pending says that the policies have not been read in this leader term.
	Pending bool
	// Unreadable is as in AccessPolicies.
	Unreadable  string
	policies    *AccessPolicies // nil where no controller provides any
	defaultDeny bool
	// self is empty until the store has been read.
	self federation.ClusterName
	// saved says that the exports and their shared rules are from the saved copy of an earlier process.
	saved bool
	// members has the attested region of each member, or an empty one. It is nil while they are
	// unknown, and where no rule names anybody.
	members map[federation.ClusterName]federation.Region
}

func accessOf(r *round) Access {
	a := Access{policies: r.Local.Access}
	if p := a.policies; p != nil {
		a.Pending, a.Unreadable = p.Epoch == 0 || p.Epoch != r.Epoch, p.Unreadable
	}
	if r.Spec != nil {
		a.defaultDeny = r.Spec.DenyByDefault
	}
	if r.informed() {
		a.self, a.exports, a.shared, a.saved = r.self, r.stored.Exports, r.stored.SharedAccess, r.stored.Kept
	}
	if r.informed() && a.hasPolicies() {
		attested := r.Spec.attested(r.stored.Members)
		a.members = map[federation.ClusterName]federation.Region{r.self: attested[r.self].Region}
		for name := range r.stored.Members {
			a.members[name] = attested[name].Region
		}
	}
	return a
}

func (a *Access) hasPolicies() bool {
	return len(a.shared) > 0 || a.policies != nil && len(a.policies.ByNamespace) > 0
}

// same compares all but what the store has of single services.
func (a *Access) same(o *Access) bool {
	return a.self == o.self && a.saved == o.saved && a.Pending == o.Pending && a.policies == o.policies && a.defaultDeny == o.defaultDeny && maps.Equal(a.members, o.members)
}

// sameService says whether the store has the same of a service. It replaces a list that changes.
func (a *Access) sameService(o *Access, service federation.ServiceName) bool {
	return sameList(a.exports[service], o.exports[service]) && sameList(a.shared[service], o.shared[service])
}

func sameList[T any](a, b []T) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

func (a *Access) service(name federation.ServiceName) access.Service {
	return access.Service{Exports: a.exports[name], Shared: a.shared[name]}
}

// enforced returns this cluster's own policies for a service, but those in mode Audit.
func (a *Access) enforced(service federation.ServiceName) (out []access.Policy) {
	for _, p := range a.Policies(service) {
		if !p.Audit {
			out = append(out, p.Policy)
		}
	}
	return out
}

// closed says whether only this cluster's own policies can admit a caller. published is as for Rules.
func (a *Access) closed(published *federation.Audience) bool {
	return a.defaultDeny || published.IsIsolated() || a.Unreadable != "" && published.IsGuarded()
}

// Inherited returns the policies of other clusters that this one enforces for a service. They never open a closed export.
// A cluster that does not export the service inherits nothing, unless it gives the audience that it is about to publish.
func (a *Access) Inherited(service federation.ServiceName, published *federation.Audience) []access.Inherited {
	exporter := published != nil || slices.ContainsFunc(a.exports[service], func(e federation.Export) bool { return e.Cluster == a.self })
	if !exporter || a.closed(published) || len(a.enforced(service)) > 0 {
		return nil
	}
	stored := a.service(service)
	if a.saved {
		// A saved copy may have the exports that announce rules, but not the rules. What was served stays open until the store is read.
		stored.Exports = nil
	}
	return stored.Inherited(a.self)
}

// ToShare returns what this cluster has to tell other exporters about a service, and whether the store has something else.
func (a *Access) ToShare(service federation.ServiceName, exporting bool) (next access.Shared, changed bool) {
	if a.Pending || a.Unreadable != "" || a.self == "" {
		return next, false
	}
	stored := a.service(service)
	next = stored.Next(a.self, a.enforced(service), exporting)
	next.Service = service
	return next, !next.Equal(stored.SharedBy(a.self))
}

// Told lists the services about which the store has this cluster's word.
func (a *Access) Told() (services []federation.ServiceName) {
	for name := range a.shared {
		if !a.service(name).SharedBy(a.self).Empty() {
			services = append(services, name)
		}
	}
	return services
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
// store. It says whether the pods are isolated, and is the only trace of the rules while the policies are unreadable.
func (a *Access) Rules(service federation.ServiceName, published *federation.Audience) *access.Rules {
	var policies []access.Policy
	for _, p := range a.Policies(service) {
		policies = append(policies, p.Policy)
	}
	if inherited := a.Inherited(service, published); len(inherited) > 0 {
		combined, _ := access.Combine(inherited) // if it is incomplete, it allows nobody
		policies = append(policies, combined)
	}
	for at := range policies {
		p := &policies[at]
		p.Allow = slices.Clone(p.Allow)
		for i, rule := range p.Allow {
			if slices.Contains(rule.Clusters, access.EveryCluster) {
				p.Allow[i].Clusters = append(slices.Sorted(maps.Keys(a.members)), access.EveryCluster)
			}
		}
	}
	return access.Compile(policies, a.closed(published))
}

// Audience returns what our export of a service has to tell importers. ok is false while that is
// unknown: the export must then keep the audience that it has, or stay unpublished.
func (a *Access) Audience(service federation.ServiceName, published *federation.Audience) (audience *federation.Audience, ok bool) {
	if a.Pending || a.Unreadable != "" && published.IsGuarded() {
		return nil, false
	}
	rules := a.Rules(service, published)
	if rules == nil || a.self == "" {
		return nil, rules == nil
	}
	audience = &federation.Audience{
		Restricted: !rules.Admits(access.EveryCluster, ""), NeedsCallers: rules.NeedsCallers(),
		Guarded: rules.Guarded(),
		Shares:  len(a.enforced(service)) > 0, RulesOf: access.Owners(a.Inherited(service, published)), Isolated: published.IsIsolated(),
	}
	for _, name := range slices.Sorted(maps.Keys(a.members)) {
		if audience.Restricted && rules.Admits(name, a.members[name]) {
			audience.Clusters = append(audience.Clusters, name)
		}
	}
	return audience, true
}
