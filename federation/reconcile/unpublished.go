package reconcile

import (
	"math"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
)

// LocalResidency has the residency rules in this cluster's own objects, whether they are published or not.
// The engine fills in its own cluster as the origin.
type LocalResidency struct {
	// Epoch is the leader term in which they were read. In any other, no table is published.
	Epoch uint64
	// Policies are the RoutingPolicies and the MeshFederation's defaults that have such a rule, sorted by name.
	Policies []federation.Policy
	// Exports are the ServiceExports that have one, sorted by name. Only Service and Residency are set.
	Exports []federation.Export
}

// pending says that a controller provides the rules, and has not read them in this leader term. l may be nil.
func (l *LocalResidency) pending(epoch uint64) bool { return l != nil && l.Epoch != epoch }

// unpublished returns a policy for each rule that neither the followed policies nor the stored exports enforce. l may be nil.
// An export that the authors' rules forbid has no effect, and so binds nothing here either.
func (l *LocalResidency) unpublished(r *round, followed []*federation.Policy, exporters []federation.ExportRules) (out []*federation.Policy) {
	if l == nil {
		return nil
	}
	copies := map[federation.PolicyID][]*federation.Policy{} // by namespace and name
	for i := 0; len(l.Policies) > 0 && i < len(followed); i++ {
		if p := followed[i]; p.Residency.Asks() {
			id, _ := p.ID.Unaccepted()
			id.Origin = ""
			copies[id] = append(copies[id], p)
		}
	}
	for i := range l.Policies {
		own := &l.Policies[i]
		enforces := func(p *federation.Policy) bool { return !rollout.TightensResidency(p.PolicyVersion, own.PolicyVersion) }
		if !slices.ContainsFunc(copies[own.ID], enforces) {
			part := own.ResidencyPart()
			part.ID.Origin, part.Order = r.self, math.MaxUint64
			out = append(out, &part)
		}
	}
	for i := range l.Exports {
		own := &l.Exports[i]
		if _, refused := federation.RefuseExport(exporters, r.self, own.Service.Namespace); refused {
			continue
		}
		if !slices.ContainsFunc(r.stored.Exports[own.Service], func(e federation.Export) bool { return !own.Residency.Tighter(e.Residency) }) {
			out = append(out, &federation.Policy{
				ID: federation.ResidencyOf(r.self, own.Service), Order: math.MaxUint64, Targets: []federation.ServiceName{own.Service}, Residency: own.Residency,
			})
		}
	}
	return out
}
