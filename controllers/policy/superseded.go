package policy

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/condition"
	"github.com/causeway-mesh/causeway/controllers/finalizer"
	"github.com/causeway-mesh/causeway/controllers/rule"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// superseded handles a policy that another author has adopted or deleted, and reports whether it is one. The
// condition is written first and the value deleted afterwards, because the charter forgets a revocation with
// its value. The policy then stays out of force until its spec changes.
func (c *Controller) superseded(ctx context.Context, view *reconcile.View, policy *api.RoutingPolicy) (ctrl.Result, bool) {
	id, status := idOf(view, client.ObjectKeyFromObject(policy)), &policy.Status
	by, revoked := view.Revoked[id]
	accepted := meta.FindStatusCondition(status.Conditions, api.ConditionAccepted)
	switch noted := accepted != nil && accepted.Reason == api.ReasonSuperseded; {
	case revoked && noted:
		_ = c.engine.RemovePolicy(ctx, id) // the next look tries again
	case revoked:
		message := fmt.Sprintf("cluster %s has adopted or deleted this policy, and it is not in force: delete it, or change its spec to publish it anew", by)
		condition.False(&status.Conditions, api.ConditionAccepted, api.ReasonSuperseded, message, policy.Generation)
		condition.False(&status.Conditions, api.ConditionPublished, api.ReasonNotAccepted, "not published: see the condition Accepted", policy.Generation)
		note(status, federation.Policy{})
		show(status, nil)
		status.Active = nil
		meta.RemoveStatusCondition(&status.Conditions, api.ConditionFenceSafe)
	default:
		return ctrl.Result{}, noted && accepted.ObservedGeneration == policy.Generation
	}
	return ctrl.Result{RequeueAfter: finalizer.Retry}, true
}

// SpecOf is the inverse of Wanted for one version of a policy. It has no rollout plan.
func SpecOf(p federation.Policy) api.RoutingPolicySpec {
	spec := api.RoutingPolicySpec{RoutingRules: rule.Spec(p.Rules), Active: activeSpec(p.Active), Failback: failbackSpec(&p), Near: nearSpec(&p)}
	for _, t := range p.Targets {
		spec.TargetRefs = append(spec.TargetRefs, api.LocalPolicyTargetReference{Name: t.Name})
	}
	if p.Scope == federation.ScopeLabels || p.Scope == federation.ScopeNamespace {
		spec.TargetSelector = &api.TargetSelector{MatchLabels: p.Labels}
	}
	return spec
}
