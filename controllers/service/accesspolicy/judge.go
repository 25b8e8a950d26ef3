package accesspolicy

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// maxNamespaceNames bounds the clusters, regions and callers in the policies of one namespace. The route
// table repeats them for each service.
const maxNamespaceNames = 2048

// version is a spec of a policy. The zero version is none.
type version struct {
	spec       *api.AccessPolicySpec
	generation int64
}

// judgement is what becomes of one policy.
type judgement struct {
	policy    *api.AccessPolicy
	directory directory
	// accepted is the last version that was accepted whole, which may be the latest.
	accepted version
	// reason and cause say why the latest spec is not accepted; empty if it is.
	reason, cause string
	// allow are the rules of the latest spec for which the namespace has capacity.
	allow []api.AccessRule
}

// judge decides on the latest spec of each policy. accepted has the results of the previous call, which go
// before the status. The result is sorted by namespace and name.
func judge(policies map[types.UID]*api.AccessPolicy, accepted map[types.UID]version, d directory) []judgement {
	sorted := slices.SortedFunc(maps.Values(policies), func(a, b *api.AccessPolicy) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	out := make([]judgement, len(sorted))
	used := map[string]int{} // names by namespace; what has been accepted keeps its share
	for i, p := range sorted {
		last, known := accepted[p.UID]
		if !known {
			last = version{p.Status.Accepted, p.Status.AcceptedGeneration}
		}
		out[i] = judgement{policy: p, directory: d, accepted: last}
		used[p.Namespace] += size(last.spec)
	}
	for i := range out {
		j := &out[i]
		used[j.policy.Namespace] += j.decide(maxNamespaceNames - used[j.policy.Namespace])
	}
	return out
}

// decide judges the latest spec, given how many more names the namespace may have, and returns how many
// more it has afterwards.
func (j *judgement) decide(free int) (growth int) {
	latest := &j.policy.Spec
	j.allow, growth = latest.Allow, size(latest)-size(j.accepted.spec)
	reason, cause := j.directory.check(namesIn(latest).without(namesIn(j.accepted.spec)))
	switch {
	case reason != "" && !j.directory.complete:
		j.reason, j.cause = api.ReasonPending, "waits until the operator knows the federation's members"
		return 0
	case growth > max(free, 0):
		j.reason, j.allow = api.ReasonTooManyRules, fitting(latest.Allow, j.accepted.spec, size(j.accepted.spec)+max(free, 0))
		j.cause = fmt.Sprintf("the policies of a namespace may name %d clusters, regions and callers in all: name whole namespaces, or merge rules", maxNamespaceNames)
	case reason != "":
		j.reason, j.cause = reason, cause+": correct the name, or let that cluster join"
	default:
		j.accepted = version{latest, j.policy.Generation}
		return growth
	}
	return max(0, size(&api.AccessPolicySpec{Allow: j.allow})-size(j.accepted.spec))
}

// fitting returns rules with at most so many names in all, in their order. Those that were accepted before have precedence.
func fitting(rules []api.AccessRule, accepted *api.AccessPolicySpec, names int) (out []api.AccessRule) {
	fits := make([]bool, len(rules))
	for _, onlyAccepted := range []bool{true, false} {
		for i, rule := range rules {
			known := accepted != nil && slices.ContainsFunc(accepted.Allow, func(o api.AccessRule) bool { return reflect.DeepEqual(o, rule) })
			if n := size(&api.AccessPolicySpec{Allow: rules[i : i+1]}); known == onlyAccepted && n <= names {
				fits[i], names = true, names-n
			}
		}
	}
	for i, rule := range rules {
		if fits[i] {
			out = append(out, rule)
		}
	}
	return out
}

func size(spec *api.AccessPolicySpec) (names int) {
	if spec == nil {
		return 0
	}
	for _, rule := range spec.Allow {
		names += len(rule.Clusters) + len(rule.Regions) + len(rule.Callers)
	}
	return names
}

// inForce returns what applies of the latest spec. An unknown name in it matches nobody.
func (j *judgement) inForce() reconcile.AccessPolicy {
	spec := &j.policy.Spec
	p := access.Policy{Name: j.policy.Name, Audit: spec.Mode == api.AccessAudit, CallerHeader: spec.CallerHeader}
	for _, rule := range j.allow {
		var r access.Rule
		for _, cluster := range rule.Clusters {
			r.Clusters = append(r.Clusters, federation.ClusterName(cluster))
		}
		for _, region := range rule.Regions {
			r.Regions = append(r.Regions, federation.Region(region))
		}
		for _, caller := range rule.Callers {
			r.Callers = append(r.Callers, access.Caller(caller))
		}
		p.Allow = append(p.Allow, r)
	}
	return reconcile.AccessPolicy{Policy: p, Services: spec.Services, Refused: j.reason != ""}
}
