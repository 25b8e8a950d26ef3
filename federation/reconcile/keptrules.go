package reconcile

import (
	"maps"
	"reflect"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/decide/kept"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// restrictions is what the store has about the restrictions of all services. It is immutable.
type restrictions struct {
	exports map[federation.ServiceName][]federation.Export
	shared  map[federation.ServiceName][]access.Shared
	routing *kept.Policies
	// registered are the members, and revoked the revocations in force.
	registered map[federation.ClusterName]federation.Member
	revoked    []federation.Revocation
}

func restrictionsOf(spec *Spec, st *policystore.State, routing *kept.Policies) restrictions {
	return restrictions{exports: st.Exports, shared: st.SharedAccess, routing: routing, registered: st.Members, revoked: spec.Charter.Revoked}
}

func (x *restrictions) service(name federation.ServiceName) *kept.Service {
	return &kept.Service{Name: name, Exports: x.exports[name], Shared: x.shared[name], Policies: x.routing, Members: x.registered, Revoked: x.revoked}
}

// sameService says whether the store has the same of a service. It replaces a list that changes.
func (x *restrictions) sameService(o *restrictions, service federation.ServiceName) bool {
	return sameList(x.exports[service], o.exports[service]) && sameList(x.shared[service], o.shared[service])
}

// mayKeep says whether a service has copies of residency rules.
func (x *restrictions) mayKeep(service federation.ServiceName) bool {
	return slices.ContainsFunc(x.shared[service], func(s access.Shared) bool { return len(s.Residencies) > 0 }) ||
		slices.ContainsFunc(x.exports[service], func(e federation.Export) bool { return len(e.Kept) > 0 })
}

// keptResidencies gives the exports in the store's state their federation.Export.Kept, before anything else reads it.
// Its results keep their addresses while their sources do, as Inputs requires.
type keptResidencies struct {
	in, out *policystore.State
	last    restrictions
	// exports are those of the services that have kept rules.
	exports map[federation.ServiceName][]federation.Export
}

func (k *keptResidencies) apply(spec *Spec, st *policystore.State) *policystore.State {
	if spec == nil || st == nil {
		*k = keptResidencies{}
		return st
	}
	sameRevoked := slices.Equal(k.last.revoked, spec.Charter.Revoked)
	if k.in == st && sameRevoked {
		return k.out
	}
	next := restrictionsOf(spec, st, k.last.routing)
	if k.in == nil || !sameList(k.in.Policies, st.Policies) {
		next.routing = kept.NewPolicies(st.Policies)
	}
	same := sameRevoked && next.routing == k.last.routing && federation.SameMap(next.registered, k.last.registered)
	sameExports, was := k.in != nil && federation.SameMap(next.exports, k.last.exports), k.exports
	if !same || !sameExports || !federation.SameMap(next.shared, k.last.shared) {
		k.exports = k.derive(&next, same)
	}
	out := st
	if len(k.exports) > 0 {
		out = new(*st)
		if sameExports && maps.EqualFunc(was, k.exports, sameList) {
			out.Exports = k.out.Exports
		} else {
			out.Exports = maps.Clone(st.Exports)
			maps.Copy(out.Exports, k.exports)
		}
	}
	k.in, k.out, k.last = st, out, next
	return out
}

// derive returns the next value of k.exports. same says that only what the store has of single services has changed.
func (k *keptResidencies) derive(next *restrictions, same bool) map[federation.ServiceName][]federation.Export {
	out := map[federation.ServiceName][]federation.Export{}
	for name, stored := range next.exports {
		was := k.exports[name]
		if !next.mayKeep(name) {
			continue
		}
		if same && next.sameService(&k.last, name) {
			if was != nil {
				out[name] = was
			}
			continue
		}
		rules := next.service(name).Residencies()
		if len(rules) == 0 {
			continue
		}
		exports := slices.Clone(stored)
		for i := range exports {
			exports[i].Kept = slices.Concat(rules, exports[i].Kept)
		}
		if out[name] = exports; sameList(stored, k.last.exports[name]) && reflect.DeepEqual(exports, was) {
			out[name] = was
		}
	}
	return out
}

// keptValues lists the kept rules of all services, by name.
func (s *Spec) keptValues(st *policystore.State) (out []explain.AuthoredValue) {
	st = new(exportFilter).apply(s, new(succession).apply(s, st))
	all := restrictionsOf(s, st, kept.NewPolicies(st.Policies))
	for _, name := range slices.SortedFunc(maps.Keys(st.Exports), federation.ServiceName.Compare) {
		for _, rule := range all.service(name).Rules() {
			v := explain.AuthoredValue{
				Kind: explain.KindPolicy, Origin: string(rule.ID.Origin), Namespace: rule.ID.Namespace, Name: rule.ID.Name, Order: rule.Order,
				Says: "kept: " + rule.Says, KeptRule: true,
			}
			if rule.Residency {
				v.Residency = rule.Says
			}
			out = append(out, v)
		}
	}
	return out
}

// keeps reports whether a revocation names a kept rule, or a policy of whose residency rule a cluster has a copy.
// The copies would bind again if the revocation were forgotten.
func (s *Spec) keeps(st *policystore.State, r federation.Revocation) bool {
	if name, is := r.ID().KeptRule(); is {
		all := restrictionsOf(s, st, kept.NewPolicies(s.policiesOf(st)))
		service := all.service(name)
		service.Revoked = nil
		return slices.ContainsFunc(service.Rules(), func(rule kept.Rule) bool { return rule.ID == r.ID() && rule.Order == r.Order })
	}
	copied := func(c federation.ResidencyCopy) bool { return c.Source == r.ID() && c.Order == r.Order }
	for _, all := range st.SharedAccess {
		if slices.ContainsFunc(all, func(shared access.Shared) bool { return slices.ContainsFunc(shared.Residencies, copied) }) {
			return true
		}
	}
	return false
}
