package export

import (
	"context"
	"maps"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	kubelabels "k8s.io/apimachinery/pkg/labels"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/causeway-mesh/causeway/controllers/internal/compact"
)

// +kubebuilder:rbac:groups="",resources=pods,verbs=list;watch

// EndpointSlices leave out pods without an address: those that no node has room for, and those
// that have just been created. All of them are Pending, so that a cache of pending pods alone
// makes the slices whole, and stays small in clusters of any size.

// watchPending gives the controller a cache of pending pods' labels, and returns what calls for a
// new count when they come and go.
func (c *Controller) watchPending(mgr ctrl.Manager) (source.Source, error) {
	pods, err := compact.NewCache(mgr.GetConfig(), cache.Options{
		HTTPClient: mgr.GetHTTPClient(), Scheme: mgr.GetScheme(), Mapper: mgr.GetRESTMapper(),
		DefaultFieldSelector: fields.OneTermEqualSelector("status.phase", string(corev1.PodPending)),
		DefaultTransform:     trim,
	})
	if err != nil {
		return nil, err
	}
	c.pods = pods
	pod := &metav1.PartialObjectMetadata{}
	pod.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Pod"))
	return source.Kind[client.Object](pods, pod, handler.EnqueueRequestsFromMapFunc(c.selecting), predicate.Funcs{UpdateFunc: relabelled}), mgr.Add(pods)
}

// trim keeps of a pod what selectors and counts look at.
func trim(o any) (any, error) {
	if pod, ok := o.(*metav1.PartialObjectMetadata); ok {
		pod.ObjectMeta = metav1.ObjectMeta{
			Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID, ResourceVersion: pod.ResourceVersion,
			Labels: pod.Labels, DeletionTimestamp: pod.DeletionTimestamp,
		}
	}
	return o, nil
}

func relabelled(e event.UpdateEvent) bool {
	return !maps.Equal(e.ObjectOld.GetLabels(), e.ObjectNew.GetLabels()) || e.ObjectNew.GetDeletionTimestamp() != nil
}

// selecting are the Services that a pod is to serve.
func (c *Controller) selecting(ctx context.Context, pod client.Object) []reconcile.Request {
	var services corev1.ServiceList
	if err := c.client.List(ctx, &services, client.InNamespace(pod.GetNamespace()), client.UnsafeDisableDeepCopy); err != nil {
		return nil // the cache is closed
	}
	var out []reconcile.Request
	for i := range services.Items {
		selector := services.Items[i].Spec.Selector
		if len(selector) > 0 && kubelabels.SelectorFromSet(selector).Matches(kubelabels.Set(pod.GetLabels())) {
			out = append(out, c.exportsOf(ctx, &services.Items[i])...)
		}
	}
	return out
}

// awaited counts the pods that a Service is to have and that none of its slices lists yet.
func (c *Controller) awaited(ctx context.Context, service *corev1.Service, list []discoveryv1.EndpointSlice) (int, error) {
	if len(service.Spec.Selector) == 0 {
		return 0, nil
	}
	var pods metav1.PartialObjectMetadataList
	pods.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("PodList"))
	if err := c.pods.List(ctx, &pods, client.InNamespace(service.Namespace), client.MatchingLabels(service.Spec.Selector)); err != nil {
		return 0, err
	}
	waiting := map[string]bool{}
	for i := range pods.Items {
		if pods.Items[i].DeletionTimestamp == nil {
			waiting[pods.Items[i].Name] = true
		}
	}
	for i := range list {
		for _, e := range list[i].Endpoints {
			if e.TargetRef != nil && len(waiting) > 0 {
				delete(waiting, e.TargetRef.Name) // it has an address since a moment ago
			}
		}
	}
	return len(waiting), nil
}
