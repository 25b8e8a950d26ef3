package export

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/controllers/internal/compact"
)

// watchHostNetwork keeps the names of the pods on their hosts' networks, which EndpointSlices do not tell from others.
// The controller does not wait for the first list: endpoints matter more.
func (c *Controller) watchHostNetwork(mgr ctrl.Manager) (source.Source, error) {
	pods, err := compact.NewCache(mgr.GetConfig(), cache.Options{
		HTTPClient: mgr.GetHTTPClient(), Scheme: mgr.GetScheme(), Mapper: mgr.GetRESTMapper(),
		DefaultFieldSelector: fields.OneTermEqualSelector("spec.hostNetwork", "true"),
		DefaultTransform: func(o any) (any, error) {
			if pod, ok := o.(*metav1.PartialObjectMetadata); ok && pod.Labels != nil {
				pod.Labels = nil
			}
			return trim(o)
		},
	})
	if err != nil {
		return nil, err
	}
	type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]
	recount := func(ctx context.Context, pod client.Object, q queue) {
		var exports mcs.ServiceExportList
		_ = c.client.List(ctx, &exports, client.InNamespace(pod.GetNamespace()), client.UnsafeDisableDeepCopy) // it fails only when the cache is closed
		for i := range exports.Items {
			q.Add(reconcile.Request{NamespacedName: client.ObjectKeyFromObject(&exports.Items[i])})
		}
	}
	pod := &metav1.PartialObjectMetadata{}
	pod.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Pod"))
	return source.Func(source.Kind[client.Object](pods, pod, handler.Funcs{
		CreateFunc: func(ctx context.Context, e event.CreateEvent, q queue) {
			c.hostPods.Store(client.ObjectKeyFromObject(e.Object), true)
			recount(ctx, e.Object, q)
		},
		DeleteFunc: func(ctx context.Context, e event.DeleteEvent, q queue) {
			c.hostPods.Delete(client.ObjectKeyFromObject(e.Object))
			recount(ctx, e.Object, q)
		},
	}).Start), mgr.Add(pods)
}

// onHostNetwork says whether some endpoint has the address of its node.
func (c *Controller) onHostNetwork(list []discoveryv1.EndpointSlice) bool {
	return slices.ContainsFunc(list, func(slice discoveryv1.EndpointSlice) bool {
		return slices.ContainsFunc(slice.Endpoints, func(e discoveryv1.Endpoint) bool {
			if e.TargetRef == nil || e.TargetRef.Kind != "Pod" {
				return false
			}
			_, listed := c.hostPods.Load(client.ObjectKey{Namespace: slice.Namespace, Name: e.TargetRef.Name})
			return listed
		})
	})
}
