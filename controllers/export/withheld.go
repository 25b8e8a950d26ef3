package export

import (
	"cmp"
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// withheld reports whether a service must not be exported, because a policy here asks for a fence that this cluster
// may not open. Without its fence, the export would serve freely.
func (c *Controller) withheld(ctx context.Context, view *reconcile.View, name federation.ServiceName) bool {
	if !view.Fencing().Withholds(name) {
		return false
	}
	policies, err := fencePolicies(ctx, c.client, name)
	return err != nil || len(policies) > 0
}

// awaitedFence returns the policy for whose fence an export has to wait, or nil. The cluster that is named active does not
// wait, because no fence is accepted before it exports. Nor does a published export, so a refused fence stops no service.
func (c *Controller) awaitedFence(ctx context.Context, view *reconcile.View, name federation.ServiceName, export *mcs.ServiceExport) (*api.RoutingPolicy, error) {
	// Only a published export has the condition Conflict. Unlike Ready, it outlasts a store that is unread or has lost its data.
	if own(view, name) != nil || meta.FindStatusCondition(export.Status.Conditions, conflict) != nil || view.Fencing().HasFence(name) {
		return nil, nil
	}
	policies, err := fencePolicies(ctx, c.client, name)
	if err == nil && len(policies) == 0 && view.Store.Connected {
		// The cache may lack a policy that was applied just before the export. Its answer stands if this read fails,
		// as it does for as long as any policy in the namespace cannot be decoded.
		policies, _ = fencePolicies(ctx, c.uncached, name)
	}
	for i := range policies {
		active := policies[i].Spec.Active
		overtaken := slices.ContainsFunc(policies, func(p api.RoutingPolicy) bool { return p.Spec.Active.Promotion > active.Promotion })
		if !overtaken && federation.ClusterName(active.Cluster) != view.Self {
			return &policies[i], nil
		}
	}
	return nil, err
}

// fencePolicies returns this cluster's policies that name an active cluster for a service, sorted by name.
// They may be the cache's, and must not be changed.
func fencePolicies(ctx context.Context, reader client.Reader, name federation.ServiceName) ([]api.RoutingPolicy, error) {
	var list api.RoutingPolicyList
	if err := reader.List(ctx, &list, client.InNamespace(name.Namespace), client.UnsafeDisableDeepCopy); err != nil && !meta.IsNoMatchError(err) {
		return nil, err
	}
	policies := slices.DeleteFunc(list.Items, func(p api.RoutingPolicy) bool {
		return !slices.ContainsFunc(fencedBy(ctx, &p), func(r ctrl.Request) bool { return r.Name == name.Name })
	})
	slices.SortFunc(policies, func(a, b api.RoutingPolicy) int { return cmp.Compare(a.Name, b.Name) })
	return policies, nil
}

// fencedBy lists the services for which a RoutingPolicy names an active cluster.
func fencedBy(_ context.Context, o client.Object) (out []ctrl.Request) {
	if p, ok := o.(*api.RoutingPolicy); ok && p.Spec.Active != nil {
		for _, target := range p.Spec.TargetRefs {
			out = append(out, ctrl.Request{NamespacedName: client.ObjectKey{Namespace: p.Namespace, Name: target.Name}})
		}
	}
	return out
}

// watchingFences begins a controller that follows RoutingPolicies. A program may run it with the MCS CRDs alone.
func watchingFences(mgr ctrl.Manager) *ctrl.Builder {
	builder := ctrl.NewControllerManagedBy(mgr)
	kind := api.GroupVersion.WithKind("RoutingPolicy")
	if _, err := mgr.GetRESTMapper().RESTMapping(kind.GroupKind(), kind.Version); meta.IsNoMatchError(err) {
		return builder
	}
	return builder.Watches(&api.RoutingPolicy{}, handler.EnqueueRequestsFromMapFunc(fencedBy))
}
