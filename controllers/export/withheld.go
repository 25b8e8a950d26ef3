package export

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
)

// withheld reports whether a service must not be exported, because a policy here asks for a fence that this cluster
// may not open. Without its fence, the export would serve freely.
func (c *Controller) withheld(ctx context.Context, view *engine.View, name federation.ServiceName) bool {
	if !view.Withholds(name) {
		return false
	}
	var list api.RoutingPolicyList
	err := c.client.List(ctx, &list, client.InNamespace(name.Namespace))
	return err != nil || slices.ContainsFunc(list.Items, func(p api.RoutingPolicy) bool {
		return slices.ContainsFunc(fencedBy(ctx, &p), func(r reconcile.Request) bool { return r.Name == name.Name })
	})
}

// fencedBy lists the services for which a RoutingPolicy names an active cluster.
func fencedBy(_ context.Context, o client.Object) (out []reconcile.Request) {
	if p, ok := o.(*api.RoutingPolicy); ok && p.Spec.Active != nil {
		for _, target := range p.Spec.TargetRefs {
			out = append(out, reconcile.Request{NamespacedName: client.ObjectKey{Namespace: p.Namespace, Name: target.Name}})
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
