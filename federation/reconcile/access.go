package reconcile

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/decide/kept"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// AccessPolicy is what applies of a policy, with the services that it governs.
type AccessPolicy struct {
	access.Policy
	// Services are names in the policy's namespace; nil is all of them.
	Services []string
	// Refused says that a part of the policy's spec has not been accepted.
	Refused bool
}

// Selects says whether the policy applies to a service of its namespace.
func (p *AccessPolicy) Selects(service string) bool {
	return p.Services == nil || slices.Contains(p.Services, service)
}

func (p *AccessPolicy) equal(o *AccessPolicy) bool {
	return p.Refused == o.Refused && (p.Services == nil) == (o.Services == nil) && slices.Equal(p.Services, o.Services) && p.Equal(o.Policy)
}

// AccessPolicies are the AccessPolicies of this cluster.
type AccessPolicies struct {
	// Epoch is the leader term in which they were read. In any other, no table is published.
	Epoch uint64
	// ByNamespace has them sorted by name.
	ByNamespace map[string][]AccessPolicy
	// Unreadable says why the policies cannot be listed. Exports that had rules are then closed.
	Unreadable string
}

// Access is all that the access rules of this cluster's exports depend on. It is immutable.
type Access struct {
	accessRules
	restrictions
	policies *AccessPolicies // nil where no controller provides any
}

// accessRules is the part of Access that holds for all services.
type accessRules struct {
	// Pending says that the policies have not been read in this leader term.
	Pending bool
	// Unreadable is as in AccessPolicies.
	Unreadable  string
	defaultDeny bool
	// self is empty until the store has been read.
	self federation.ClusterName
	// saved says that the exports and their shared rules are from the saved copy of an earlier process.
	saved bool
	// members has the attested region of each member, or an empty one. It is nil while they are
	// unknown, and where no rule names anybody.
	members map[federation.ClusterName]federation.Region
}

func accessOf(r *round, stored restrictions) Access {
	a := Access{policies: r.Local.Access}
	if p := a.policies; p != nil {
		a.Pending, a.Unreadable = p.Epoch == 0 || p.Epoch != r.Epoch, p.Unreadable
	}
	if r.Spec != nil {
		a.defaultDeny = r.Spec.DenyByDefault
	}
	if r.informed() {
		a.self, a.restrictions, a.saved = r.self, stored, r.stored.Kept
		a.exports = r.stored.Exports // with their kept residencies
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
	return len(a.shared) > 0 || len(a.byNamespace()) > 0
}

func (a *Access) byNamespace() map[string][]AccessPolicy {
	if a.policies == nil {
		return nil
	}
	return a.policies.ByNamespace
}

// same compares all but this cluster's policies, and what the store has of single services.
func (a *Access) same(o *Access) bool {
	return a.self == o.self && a.saved == o.saved && a.Pending == o.Pending && a.Unreadable == o.Unreadable && a.defaultDeny == o.defaultDeny &&
		maps.Equal(a.members, o.members) && slices.Equal(a.revoked, o.revoked)
}

func sameList[T any](a, b []T) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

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

// Inherited returns the policies that this cluster enforces for a service although it does not have them: those of other
// clusters, and kept ones. They never open a closed export. A cluster that does not export the service inherits nothing,
// unless it gives the audience that it is about to publish.
func (a *Access) Inherited(service federation.ServiceName, published *federation.Audience) []access.Inherited {
	exporter := published != nil || slices.ContainsFunc(a.exports[service], func(e federation.Export) bool { return e.Cluster == a.self })
	stored := a.service(service)
	if a.saved {
		// A saved copy may have the exports that announce rules, but not the rules. What was served stays open until the store is read.
		stored.Exports = nil
	}
	switch {
	case !exporter:
		return nil
	case len(a.enforced(service)) > 0:
		return stored.Newer(a.self)
	case a.closed(published):
		return nil
	}
	return stored.Inherited(a.self)
}

// LocalRestrictions returns what the view has of this cluster's own rules for a service. The caller adds what it knows of the export.
func (v *View) LocalRestrictions(service federation.ServiceName) kept.Local {
	a := &v.Access
	local := kept.Local{Cluster: a.self, Access: a.enforced(service), AccessUnread: a.Pending, AccessKindGone: a.Unreadable != ""}
	_, local.Forbidden = federation.RefuseExport(v.ExportRules, a.self, service.Namespace)
	for _, p := range a.byNamespace()[service.Namespace] {
		if p.Audit || !p.Selects(service.Name) {
			local.OtherAccess = append(local.OtherAccess, p.Name)
		}
	}
	for _, p := range v.Policies {
		if p.Holds && p.Version.Residency.Asks() && (p.ID.Namespace == service.Namespace || p.Version.Scope == federation.ScopeFederation) {
			local.Routing = append(local.Routing, p.InForce())
		}
	}
	return local
}

// Stored returns what the store has about the restrictions of a service.
func (a *Access) Stored(service federation.ServiceName) *kept.Service {
	return a.service(service)
}

// ToShare returns what this cluster has to tell the others about a service, and whether the store has something else.
func (a *Access) ToShare(service federation.ServiceName, local *kept.Local) (next access.Shared, changed bool) {
	if a.self == "" {
		return next, false
	}
	stored := a.service(service)
	next = stored.Next(local)
	return next, !next.Equal(stored.SharedBy(a.self))
}

// Told lists the services about which the store has this cluster's word, or a kept residency rule of this cluster.
func (a *Access) Told() (services []federation.ServiceName) {
	ours := func(c federation.ResidencyCopy) bool { return c.Source.Origin == a.self }
	for name := range a.shared {
		if exports := a.exports[name]; !a.service(name).SharedBy(a.self).Empty() || len(exports) > 0 && slices.ContainsFunc(exports[0].Kept, ours) {
			services = append(services, name)
		}
	}
	return services
}

// KeptAccess names the kept access rules of some clusters for a service, as `causewayctl policy list` does.
func (a *Access) KeptAccess(service federation.ServiceName, owners []federation.ClusterName) (names []string) {
	for _, rule := range a.service(service).Rules() {
		if !rule.Residency && slices.Contains(owners, rule.ID.Origin) {
			names = append(names, rule.ID.Namespace+"/"+rule.ID.Name)
		}
	}
	return slices.Compact(names)
}

// InheritedBy lists the exporters of a service that enforce policies which they do not have.
func (a *Access) InheritedBy(service federation.ServiceName) (out []explain.InheritedAccess) {
	for _, e := range a.exports[service] {
		if e.Audience != nil && len(e.Audience.RulesOf) > 0 {
			out = append(out, explain.InheritedAccess{Cluster: string(e.Cluster), RulesOf: names(e.Audience.RulesOf), Kept: a.KeptAccess(service, e.Audience.RulesOf)})
		}
	}
	return out
}

// Policies returns the policies that govern a service, by name.
func (a *Access) Policies(service federation.ServiceName) (out []AccessPolicy) {
	all := a.byNamespace()[service.Namespace]
	for i := range all {
		if all[i].Selects(service.Name) {
			out = append(out, all[i])
		}
	}
	return out
}

// Rules compiles the rules of a service; nil is none. published is the audience of our export in the
// store. It says whether the pods are isolated, and is the only trace of the rules while the policies are unreadable.
func (a *Access) Rules(service federation.ServiceName, published *federation.Audience) *access.Rules {
	return access.Compile(a.toCompile(service, published))
}

// toCompile returns the arguments of access.Compile for Rules.
func (a *Access) toCompile(service federation.ServiceName, published *federation.Audience) (policies []access.Policy, closed bool) {
	for _, p := range a.Policies(service) {
		policies = append(policies, p.Policy)
	}
	if inherited := a.Inherited(service, published); len(inherited) > 0 {
		if own := a.enforced(service); len(own) > 0 {
			inherited = append(inherited, access.Inherited{Owners: []federation.ClusterName{a.self}, Policies: own})
		}
		combined, _ := access.Combine(inherited) // if it is incomplete, it allows nobody
		policies = append(slices.DeleteFunc(policies, func(p access.Policy) bool { return !p.Audit }), combined)
	}
	namesAll := func(rule access.Rule) bool { return slices.Contains(rule.Clusters, access.EveryCluster) }
	for at := range policies {
		p := &policies[at]
		if !slices.ContainsFunc(p.Allow, namesAll) {
			continue
		}
		p.Allow = slices.Clone(p.Allow)
		for i, rule := range p.Allow {
			if namesAll(rule) {
				p.Allow[i].Clusters = append(slices.Sorted(maps.Keys(a.members)), access.EveryCluster)
			}
		}
	}
	return policies, a.closed(published)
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
