package check

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// checkFences judges the services that have an active cluster: all of them, or the one that is followed.
func checkFences(j judge) []Result {
	if j.leaderless {
		return nil // the check of the leader says so
	}
	var serving, risks []Result
	if j.Status.Err != nil && slices.ContainsFunc(j.Policies.Value, func(p api.RoutingPolicy) bool { return p.Spec.Active != nil }) {
		serving = append(serving, activeCluster.unread(j.Status.Err))
	}
	for _, f := range j.Status.Value.Fences {
		if j.Service == nil || f.Service == j.Service.Name.String() {
			serving, risks = append(serving, fenceServes(f, whyUnavailable(j, f))), append(risks, fenceRisks(f)...)
		}
	}
	if j.Policies.Err != nil && len(serving) > 0 {
		risks = append(risks, fenceSafe.unread(j.Policies.Err))
	}
	return slices.Concat(bounded(activeCluster, serving), bounded(fenceSafe, append(risks, checkStaleManifests(j)...)))
}

// whyUnavailable is what this cluster's policy says of a lapsing lease. Only an author's operator times it.
func whyUnavailable(j judge, f explain.Fence) string {
	for i := range j.Policies.Value {
		p := &j.Policies.Value[i]
		if active := p.Status.Active; f.Lapsing != "" && active != nil && active.Phase == api.ActiveUnavailable && targets(p, f.Service) {
			return active.Message
		}
	}
	return ""
}

// targets says whether a policy names a service, which is given as namespace/name.
func targets(p *api.RoutingPolicy, service string) bool {
	return slices.ContainsFunc(p.Spec.TargetRefs, func(ref api.LocalPolicyTargetReference) bool { return p.Namespace+"/"+ref.Name == service })
}

// fenceServes judges a fence. unavailable is the result of whyUnavailable.
func fenceServes(f explain.Fence, unavailable string) Result {
	promote := fmt.Sprintf("run `causewayctl promote %s --to CLUSTER` with the cluster that has the data", f.Service)
	repair := fmt.Sprintf("Repair that. If %s is lost and the policy store works, %s.", f.Active, promote)
	switch {
	case f.NeedsPromotion:
		return activeCluster.fail("no cluster serves %s: %s", f.Service, f.Fault).fix("To open it, %s.", promote)
	case f.Fault != "":
		return activeCluster.fail("calls to %s fail: %s", f.Service, f.Fault).fix("%s", repair)
	case unavailable != "":
		return activeCluster.fail("%s: %s", f.Service, unavailable).fix("%s", repair)
	case f.Lapsing != "":
		return activeCluster.warn("%s: %s", f.Service, f.Lapsing).fix("Run this check in %s. If that cluster is lost, %s.", f.Active, promote)
	case f.Closing != "":
		return activeCluster.warn("the promotion of %s to %s has not finished: %s", f.Service, f.Active, f.Closing).fix("Check again after one lease.")
	case f.Paused:
		return activeCluster.warn("%s is paused, so no cluster serves it", f.Service).fix("To open it, %s.", promote)
	}
	return activeCluster.ok("only %s serves %s", f.Active, f.Service)
}

// fenceRisks are warnings only: calls succeed until the next mistake.
func fenceRisks(f explain.Fence) (out []Result) {
	inForce := fmt.Sprintf("active: {cluster: %s, promotion: %d}", f.Active, f.Promotion)
	if f.Paused {
		inForce = fmt.Sprintf("active: {cluster: %s, promotion: %d, paused: true}", f.Active, f.Promotion)
	}
	if f.Kept {
		out = append(out, fenceSafe.warn("the fence of %s has outlived its RoutingPolicy, and lets only %s serve", f.Service, f.Active).
			fix("Apply the policy again with `%s`. To let every exporter serve, run `causewayctl unfence %s`.", inForce, f.Service))
	}
	if len(f.StaleCopies) > 0 {
		out = append(out, fenceSafe.warn("%s follows %s, and these policies are stale: %s", f.Service, f.Policy, list(f.StaleCopies)).
			fix("Delete them in their clusters, or give them `%s`.", inForce))
	}
	return out
}

// checkStaleManifests are this cluster's policies whose spec is older than the promotion in force.
func checkStaleManifests(j judge) (out []Result) {
	for i := range j.Policies.Value {
		p := &j.Policies.Value[i]
		followed := j.Service == nil || targets(p, j.Service.Name.String())
		if c := meta.FindStatusCondition(p.Status.Conditions, api.ConditionAccepted); followed && c != nil && c.Reason == api.ReasonStalePromotion && c.ObservedGeneration == p.Generation {
			out = append(out, fenceSafe.warn("the spec of RoutingPolicy %s/%s is refused: %s", p.Namespace, p.Name, c.Message).
				fix("Correct the manifest where it comes from. Until then, none of its other changes takes effect."))
		}
	}
	return out
}
