package reconcile

import (
	"cmp"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/decide/kept"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// exportFilter takes the exports that the authors' rules forbid out of the store's state, before anything
// else reads it. Its results keep their addresses while their sources do, as Inputs requires.
type exportFilter struct {
	spec    *Spec
	in, out *policystore.State
	// rules are those of the clusters that may author. allowed and ignored divide in.Exports by them.
	rules   []federation.ExportRules
	allowed map[federation.ServiceName][]federation.Export
	ignored map[federation.ServiceName][]federation.ExportRefusal
	// shared is in.SharedAccess without the rules of clusters that may not export the service.
	shared map[federation.ServiceName][]access.Shared
}

// apply returns the state without the forbidden exports.
func (f *exportFilter) apply(spec *Spec, st *policystore.State) *policystore.State {
	if st == nil || len(st.ExportRules) == 0 {
		*f = exportFilter{}
		return st
	}
	if f.spec == spec && f.in == st {
		return f.out
	}
	rules := slices.DeleteFunc(slices.Clone(st.ExportRules), func(r federation.ExportRules) bool { return !spec.MayAuthor(r.Signer()) })
	anew := f.in == nil || !slices.EqualFunc(f.rules, rules, federation.ExportRules.Equal)
	if anew {
		f.rules = rules
	}
	if anew || !federation.SameMap(f.in.Exports, st.Exports) {
		f.divide(st.Exports)
	}
	if anew || !federation.SameMap(f.in.SharedAccess, st.SharedAccess) {
		f.shared = f.allowedAccess(st.SharedAccess)
	}
	out := *st
	out.Exports, out.SharedAccess = f.allowed, f.shared
	f.spec, f.in, f.out = spec, st, &out
	return f.out
}

func (f *exportFilter) divide(exports map[federation.ServiceName][]federation.Export) {
	f.allowed, f.ignored = exports, nil
	governing := map[string][]federation.ExportRules{} // by namespace: there are far fewer of those than exports
	for service, all := range exports {
		rules, found := governing[service.Namespace]
		if !found {
			rules = f.governing(service.Namespace)
			governing[service.Namespace] = rules
		}
		var refusals []federation.ExportRefusal
		for i := range all {
			if refusal, refused := federation.RefuseExport(rules, all[i].Cluster, service.Namespace); refused {
				refusals = append(refusals, refusal)
			}
		}
		if refusals == nil {
			continue
		}
		if f.ignored == nil {
			f.allowed, f.ignored = maps.Clone(exports), map[federation.ServiceName][]federation.ExportRefusal{}
		}
		f.ignored[service] = refusals
		f.allowed[service] = slices.DeleteFunc(slices.Clone(all), func(x federation.Export) bool {
			return slices.ContainsFunc(refusals, func(r federation.ExportRefusal) bool { return r.Cluster == x.Cluster })
		})
		if len(f.allowed[service]) == 0 {
			delete(f.allowed, service)
		}
	}
}

// allowedAccess drops what forbidden exporters have shared, and every copy of it.
func (f *exportFilter) allowedAccess(all map[federation.ServiceName][]access.Shared) map[federation.ServiceName][]access.Shared {
	out := maps.Clone(all)
	for service, shared := range all {
		out[service] = kept.Without(shared, func(c federation.ClusterName) bool {
			_, refused := federation.RefuseExport(f.rules, c, service.Namespace)
			return refused
		})
	}
	return out
}

// governing returns each author's one rule for a namespace.
func (f *exportFilter) governing(namespace string) (out []federation.ExportRules) {
	for _, rules := range f.rules {
		if rule, bound := rules.For(namespace); bound {
			out = append(out, federation.ExportRules{Author: rules.Author, Rules: []federation.ExportRule{rule}})
		}
	}
	return out
}

// show puts the rules and what they ignore into a view.
func (f *exportFilter) show(v *View, r *round) {
	v.ExportRules, v.IgnoredExports = f.rules, f.ignored
	for _, rules := range r.stored.ExportRules {
		if rules.Author == r.self && rules.Heir == "" {
			v.OwnExportRules = rules.Rules
		}
	}
}

// Ignored returns the ignored exports of a service, as causewayctl shows them.
func (s *ServiceState) Ignored(service federation.ServiceName) (out []explain.IgnoredExport) {
	for _, r := range s.IgnoredExports[service] {
		out = append(out, explain.IgnoredExport{Service: service.String(), Cluster: string(r.Cluster), Author: string(r.Author), Why: r.String()})
	}
	return out
}

// allIgnored returns those of all services, by service and cluster.
func (s *ServiceState) allIgnored() (out []explain.IgnoredExport) {
	for service := range s.IgnoredExports {
		out = append(out, s.Ignored(service)...)
	}
	slices.SortFunc(out, func(a, b explain.IgnoredExport) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.Cluster, b.Cluster))
	})
	return out
}
