package export

import (
	"context"

	"k8s.io/apimachinery/pkg/api/meta"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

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
