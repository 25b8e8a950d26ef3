package export

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	kubelabels "k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/compact"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/federation"
)

// WatchEndpoints adds to mgr the part of the controller that tells the engine the exports' endpoints. It has a queue
// of its own and only reads caches, so no write can hold it up (invariant 7).
func (c *Controller) WatchEndpoints(mgr ctrl.Manager) error {
	err := mgr.GetFieldIndexer().IndexField(context.Background(), &discoveryv1.EndpointSlice{}, byService, func(slice client.Object) []string {
		return []string{slice.GetLabels()[discoveryv1.LabelServiceName]}
	})
	if err != nil {
		return err
	}
	if err := mgr.GetFieldIndexer().IndexField(context.Background(), &mcs.ServiceExport{}, bySource, sourceOf); err != nil {
		return err
	}
	c.slicesOf = func(service string) client.ListOption { return client.MatchingFields{byService: service} }
	pending, err := c.watchPending(mgr)
	if err != nil {
		return err
	}
	hostNetwork, err := c.watchHostNetwork(mgr)
	if err != nil {
		return err
	}
	c.watched = true
	return ctrl.NewControllerManagedBy(mgr).Named("endpoints").
		For(&mcs.ServiceExport{}).
		Watches(&corev1.Service{}, handler.EnqueueRequestsFromMapFunc(c.exportsOf)).
		Watches(&discoveryv1.EndpointSlice{}, handler.EnqueueRequestsFromMapFunc(c.serviceOf)).
		WatchesRawSource(pending).
		WatchesRawSource(hostNetwork).
		WatchesRawSource(trigger.Source(trigger.Config{Signal: c.engine, Every: time.Hour, Requests: c.allForNewFamilies()})).
		WithOptions(controller.Options{NeedLeaderElection: ptr.To(false), NewQueue: trigger.Queue}).
		Complete(reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
			return ctrl.Result{}, c.refreshEndpoints(ctx, req)
		}))
}

// allForNewFamilies lists all exports at first, and then whenever the gateways' IP families have changed. Endpoints
// depend on nothing else in the engine's view.
func (c *Controller) allForNewFamilies() func(context.Context) []reconcile.Request {
	var last *[]federation.IPFamily
	return func(ctx context.Context) []reconcile.Request {
		families := c.engine.View().GatewayFamilies()
		if last != nil && slices.Equal(*last, families) {
			return nil
		}
		last = &families
		return c.all(ctx)
	}
}

// refreshEndpoints tells the engine what stands behind one export, or that nothing does.
func (c *Controller) refreshEndpoints(ctx context.Context, req ctrl.Request) error {
	name := federation.ServiceName{Namespace: req.Namespace, Name: req.Name}
	var export mcs.ServiceExport
	err := c.client.Get(ctx, req.NamespacedName, &export)
	gone := apierrors.IsNotFound(err)
	if err != nil && !gone {
		return err
	}
	if gone || !export.DeletionTimestamp.IsZero() {
		c.stated.forget(name)
		c.checks.Delete(name)
		c.engine.RemoveEndpoints(name)
		return nil
	}
	service, err := c.service(ctx, req.NamespacedName)
	if err != nil {
		return err
	}
	one, _ := c.stated.read(name, export.Annotations) // the leader reports the faults
	if reason, _ := invalid(name, service); reason != "" {
		c.engine.RemoveEndpoints(name)
		return nil
	}
	behind, err := c.backends(ctx, name, service, export.Annotations)
	if err != nil {
		return err
	}
	return c.setEndpoints(ctx, name, service, &behind, one, export.Annotations)
}

// bySource is the cache's index of ServiceExports by api.AnnotationEndpointsFrom.
const bySource = "endpointsFrom"

// exportsOf are the exports that a Service's endpoints may serve: its own, and those that name it. They
// include that of the import to which it is bound, whose fence it may bypass.
func (c *Controller) exportsOf(ctx context.Context, service client.Object) []reconcile.Request {
	out := c.servedBy(ctx, client.ObjectKeyFromObject(service))
	if name := cmp.Or(service.GetAnnotations()[api.AnnotationImport], connectedDirectly(service)); name != "" {
		out = append(out, reconcile.Request{NamespacedName: client.ObjectKey{Namespace: service.GetNamespace(), Name: name}})
	}
	return out
}

func (c *Controller) servedBy(ctx context.Context, service client.ObjectKey) []reconcile.Request {
	out := []reconcile.Request{{NamespacedName: service}}
	if name, cut := strings.CutSuffix(service.Name, boundservice.PodsSuffix); cut {
		out = append(out, reconcile.Request{NamespacedName: client.ObjectKey{Namespace: service.Namespace, Name: name}})
	}
	var list mcs.ServiceExportList
	// It fails only when the cache is closed.
	_ = c.client.List(ctx, &list, client.InNamespace(service.Namespace), client.MatchingFields{bySource: service.Name}, client.UnsafeDisableDeepCopy)
	for i := range list.Items {
		out = append(out, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(&list.Items[i])})
	}
	return out
}

// source returns an exported Service as its endpoints have it, and their slices. With
// api.AnnotationEndpointsFrom that is the other Service, reduced to the exported ports. Our own slices
// are left out: they lead to gateways, and two clusters that fall back on each other would loop.
func (c *Controller) source(ctx context.Context, service *corev1.Service, annotations map[string]string, unsupported *findings) (*corev1.Service, []discoveryv1.EndpointSlice, error) {
	name, err := boundservice.SourceName(ctx, c.client, service, annotations)
	if err != nil {
		return nil, nil, err
	}
	if name != service.Name {
		other, fault, err := c.otherService(ctx, service, name)
		if fault != "" {
			unsupported.add(api.ReasonUnreachableEndpoints, fmt.Sprintf("annotation %s: %s", api.AnnotationEndpointsFrom, fault))
		}
		if other == nil {
			service = service.DeepCopy()
			service.Spec.Selector = nil
			return service, nil, err
		}
		service = other
	}
	var list discoveryv1.EndpointSliceList
	err = c.client.List(ctx, &list, client.InNamespace(service.Namespace), c.slicesOf(service.Name))
	_, bound := service.Annotations[api.AnnotationImport]
	own := slices.DeleteFunc(list.Items, func(s discoveryv1.EndpointSlice) bool { return s.Labels[discoveryv1.LabelManagedBy] == api.ManagedBy })
	if bound && len(service.Spec.Selector) == 0 && len(own) == 0 || boundservice.Guarded(service) {
		unsupported.add(api.ReasonUnreachableEndpoints, fmt.Sprintf("the Service %s is bound to an import and has no pods of its own: name the Service that has them in the annotation %s",
			service.Name, api.AnnotationEndpointsFrom))
	}
	return service, own, err
}

// otherService returns the Service of that name with those ports that the exported one has too; nil if it cannot serve.
func (c *Controller) otherService(ctx context.Context, exported *corev1.Service, name string) (other *corev1.Service, fault string, err error) {
	if len(validation.IsDNS1123Label(name)) > 0 {
		return nil, fmt.Sprintf("%q is no name of a Service, so the export has no endpoints: give one of this namespace", shorten(name)), nil
	}
	if headless(exported) {
		return nil, "a headless Service cannot take its pods from another, so the export has no endpoints: remove the annotation", nil
	}
	if other, err = c.service(ctx, client.ObjectKey{Namespace: exported.Namespace, Name: name}); err != nil {
		return nil, "", err
	}
	if other == nil || other.Spec.Type == corev1.ServiceTypeExternalName {
		return nil, fmt.Sprintf("there is no Service %s with endpoints, so the export has none: create it, or correct the name", name), nil
	}
	all := other.Spec.Ports
	other.Spec.Ports = nil
	for _, p := range exported.Spec.Ports {
		if i := slices.IndexFunc(all, func(q corev1.ServicePort) bool { return q.Port == p.Port && q.Protocol == p.Protocol }); i >= 0 {
			other.Spec.Ports = append(other.Spec.Ports, all[i])
		} else {
			fault = fmt.Sprintf("the Service %s has no port %d/%s, so that port has no endpoints: add it", name, p.Port, p.Protocol)
		}
	}
	return other, fault, nil
}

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

func sourceOf(export client.Object) []string {
	if name := export.GetAnnotations()[api.AnnotationEndpointsFrom]; name != "" {
		return []string{name}
	}
	return nil
}
