package routing

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// KeepLabels returns the KeptLabels for own, a cluster's next export of a service, given the exports in the store.
// It has the selector of each residency policy that binds the service by the labels of another export. Such an entry
// ends when that export drops the labels. If it goes, the entry stays until own has the labels itself, and a new export copies it.
func KeepLabels(policies []*federation.Policy, own *federation.Export, exports []federation.Export) (out []federation.KeptLabels) {
	keep := func(k federation.KeptLabels) {
		same := func(o federation.KeptLabels) bool { return maps.Equal(o.Labels, k.Labels) }
		if len(out) < federation.MaxKeptLabels && !mayHave(own.Labels, k.Labels) && !slices.ContainsFunc(out, same) {
			out = append(out, k)
		}
	}
	others := slices.DeleteFunc(slices.Clone(exports), func(e federation.Export) bool { return e.Cluster == own.Cluster })
	published := len(others) < len(exports)
	for i := range exports {
		if published && exports[i].Cluster != own.Cluster {
			continue
		}
		for _, k := range exports[i].KeptLabels {
			speaksFor := func(e federation.Export) bool {
				return e.Cluster == k.Cluster && (e.Order == k.Order || mayHave(e.Labels, k.Labels))
			}
			if !slices.ContainsFunc(others, speaksFor) {
				keep(k)
			}
		}
	}
	for _, p := range policies {
		if p.Scope != federation.ScopeLabels || p.ID.Namespace != own.Service.Namespace || !p.Residency.Asks() {
			continue
		}
		if i := slices.IndexFunc(others, func(e federation.Export) bool { return mayHave(e.Labels, p.Labels) }); i >= 0 {
			keep(federation.KeptLabels{Cluster: others[i].Cluster, Order: others[i].Order, Labels: p.Labels})
		}
	}
	return out
}

// keptFor says whether an export has kept the labels by which a policy selects its service.
func keptFor(p *federation.Policy, svc federation.ServiceName, exports []federation.Export) bool {
	return p.Scope == federation.ScopeLabels && p.ID.Namespace == svc.Namespace && slices.ContainsFunc(exports, func(e federation.Export) bool {
		return slices.ContainsFunc(e.KeptLabels, func(k federation.KeptLabels) bool { return has(k.Labels, p.Labels) })
	})
}
