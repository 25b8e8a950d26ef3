package check

import (
	"cmp"
	"slices"
	"strings"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// SharedPods are this cluster's exports that have a pod in common, and their rules. The zero value has none.
type SharedPods struct {
	Pairs []ExportPair
	// Served has one port of each service from a gateway's route table, with the fence and the residency rules in force.
	Served map[federation.ServiceName]table.Served
	// AccessPolicies are those of all namespaces.
	AccessPolicies []api.AccessPolicy
}

// ExportPair is two exports with a pod in common.
type ExportPair struct {
	A, B federation.ServiceName
	// SamePort says that they also lead to the same port of it.
	SamePort bool
}

// checkSharedPods has a result only for an export that is a way round the rules of another.
func checkSharedPods(j judge) []Result {
	if j.SharedPods.Err != nil {
		return []Result{secondExport.unread(j.SharedPods.Err)}
	}
	var out []Result
	for _, pair := range j.SharedPods.Value.Pairs {
		for _, both := range [][2]federation.ServiceName{{pair.A, pair.B}, {pair.B, pair.A}} {
			loose, strict := both[0], both[1]
			looser := looser(j, loose, strict)
			if len(looser) == 0 {
				continue
			}
			r := secondExport.warn("%s exports pods of %s with %s", loose, strict, strings.Join(looser, " and ")).
				fix("Give both the same rules, or run `causewayctl unexport %s`. If it is meant, as for replication, admit only those callers with an AccessPolicy.", loose)
			r.Advisory = !pair.SamePort // another port is often another service, such as metrics
			out = append(out, r)
		}
	}
	return bounded(secondExport, out)
}

// looser describes the rules in which an export permits more than another. A service that is not served has none.
func looser(j judge, loose, strict federation.ServiceName) (out []string) {
	l, looseServed := j.SharedPods.Value.Served[loose]
	s, strictServed := j.SharedPods.Value.Served[strict]
	if !looseServed || !strictServed {
		return nil
	}
	switch {
	case replicates(j, loose, strict):
	case s.Fence.On && !l.Fence.On:
		out = append(out, "no fence")
	case s.Fence.On && s.Fence.Lease == 0 && l.Fence.Lease > 0 && l.Fence.Policy != s.Fence.Policy:
		out = append(out, "a fence of its own, which is open while the other is closed")
	}
	if looserResidency(l.Residencies, s.Residencies) {
		out = append(out, "a looser residency")
	}
	if !replicates(j, loose, strict) && !replicates(j, strict, loose) && looserAccess(j, loose, strict) {
		out = append(out, "looser access rules")
	}
	return out
}

// replicates says whether second is meant as a way past the fence of database: it has none, and its AccessPolicies name who may take it.
func replicates(j judge, second, database federation.ServiceName) bool {
	served := j.SharedPods.Value.Served
	return served[database].Fence.On && !served[second].Fence.On &&
		!slices.ContainsFunc(allowedCallers(j, second), func(rule api.AccessRule) bool { return covers(rule, api.AccessRule{}) })
}

// looserResidency says whether all of loose permit a place that one of strict forbids.
func looserResidency(loose, strict []table.BoundResidency) bool {
	// Places that no rule names are all alike, and "" is one that is unknown.
	regions, jurisdictions := []federation.Region{"", "(another)"}, []federation.Jurisdiction{"", "(another)"}
	for _, r := range slices.Concat(loose, strict) {
		regions = slices.Concat(regions, r.AllowedRegions, r.DeniedRegions)
		jurisdictions = slices.Concat(jurisdictions, r.AllowedJurisdictions, r.DeniedJurisdictions)
	}
	for _, region := range regions {
		for _, jurisdiction := range jurisdictions {
			forbids := func(r table.BoundResidency) bool {
				_, allowed := r.Permits(federation.Location{Region: region, Jurisdiction: jurisdiction}, true)
				return !allowed
			}
			if region != federation.NoRegion && slices.ContainsFunc(strict, forbids) && !slices.ContainsFunc(loose, forbids) {
				return true
			}
		}
	}
	return false
}

// looserAccess says whether loose has an allow rule that no single one of strict covers.
func looserAccess(j judge, loose, strict federation.ServiceName) bool {
	covering := allowedCallers(j, strict)
	return slices.ContainsFunc(allowedCallers(j, loose), func(rule api.AccessRule) bool {
		return !slices.ContainsFunc(covering, func(wider api.AccessRule) bool { return covers(wider, rule) })
	})
}

// allowedCallers are the enforced rules of an export. The empty rule admits everybody.
func allowedCallers(j judge, service federation.ServiceName) (rules []api.AccessRule) {
	for i := range j.SharedPods.Value.AccessPolicies {
		p := &j.SharedPods.Value.AccessPolicies[i]
		spec := cmp.Or(p.Status.Accepted, &p.Spec)
		if p.Namespace == service.Namespace && spec.Mode != api.AccessAudit && (len(spec.Services) == 0 || slices.Contains(spec.Services, service.Name)) {
			rules = append(rules, spec.Allow...)
		}
	}
	if f := j.federation; len(rules) > 0 || f != nil && f.Spec.Access != nil && f.Spec.Access.Default == api.AccessDeny {
		return rules
	}
	return []api.AccessRule{{}}
}

func covers(wider, rule api.AccessRule) bool {
	return (slices.Contains(wider.Clusters, "*") || coversList(wider.Clusters, rule.Clusters, func(w, r string) bool { return w == r })) &&
		coversList(wider.Regions, rule.Regions, func(w, r api.RegionName) bool { return w == r }) &&
		coversList(wider.Callers, rule.Callers, func(w, r api.AccessCaller) bool {
			return w == r || w.Namespace == r.Namespace && w.ServiceAccount == ""
		})
}

// coversList compares one field of two rules. An empty list matches anything.
func coversList[T any](wider, narrower []T, includes func(w, r T) bool) bool {
	return len(wider) == 0 || len(narrower) > 0 && !slices.ContainsFunc(narrower, func(r T) bool {
		return !slices.ContainsFunc(wider, func(w T) bool { return includes(w, r) })
	})
}
