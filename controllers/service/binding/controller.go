// Package binding lets a user's Service stand for an import. It gives each Service with the annotation
// api.AnnotationImport a copy of the EndpointSlices that lead the import to the gateways.
//
// It owns those copies, the events on the Service, the placeholder Services that GKE's load balancer needs, and the upkeep of a
// selector that `bind --always` has moved. It leaves to controllers/service/serviceimport which gateways are in the slices, and to
// controllers/service/export that the copies are never exported.
//
// Reconcile is called by controller-runtime's workers, on the leader.
//
// Invariants:
//  1. It never writes a slice that is not ours. Of a user's Service it writes only the guard in the
//     selector, and adds that only after `bind --always` or `bypass`, while the service has an active cluster.
//     The exception is a selector that `bypass` has borrowed, which follows its source.
//  2. A binding that cannot work adds no slice. One that is in force when a port ceases to match
//     keeps its other ports.
//  3. While a Service with a selector has a ready pod, the gateways are not ready in its slices.
//  4. Its slices have pods only while no gateway takes clients, the import is known to need none, and this cluster's export counts.
//  5. A bypassed Service gets no slice, and loses those that it has once it has a ready pod.
//  6. A pod to which a fallback, a bypass or a former selector has led callers is on record until it ends, or a user removes the record.
//  7. No write gives a ready gateway address another pod, or a ready pod another address.
package binding

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/tenantlabels"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	"github.com/causeway-mesh/causeway/federation"
)

// The cache's indexes: Services by the derived Service of the import that they name, EndpointSlices by their
// Service, and ServiceExports by the Service that has their pods.
const byDerived, byService, bySource = "binding.derived", "binding.service", "binding.source"

// Controller binds Services.
type Controller struct {
	client client.Client
	events events.EventRecorder
	// reader reads past the cache, which has no managedFields; Register sets it.
	reader client.Reader
	// In sets these.
	gateways client.ObjectKey
	labels   *tenantlabels.Setting

	// targeted are the Services whose pods are the targets of a TargetGroupBinding. It is nil until they have been read.
	targeted atomic.Pointer[sets.Set[client.ObjectKey]]
	// targetsChanged is sent to by pollTargetGroups, and never closed. A full buffer drops the event, because one is pending.
	targetsChanged chan event.GenericEvent
	pollInterval   time.Duration

	mu sync.Mutex
	// told is the last event on each Service.
	told map[client.ObjectKey]string
	// guards limit how often each Service's selector is guarded.
	guards map[client.ObjectKey]*rate.Limiter
}

// NewController returns a controller that Register starts. namespace is Causeway's, and labels are those that its slices get.
func NewController(c client.Client, recorder events.EventRecorder, namespace string, labels *tenantlabels.Setting) *Controller {
	return &Controller{
		client: c, events: recorder, gateways: client.ObjectKey{Namespace: namespace, Name: gatewayService}, labels: labels,
		targetsChanged: make(chan event.GenericEvent, 1), pollInterval: targetGroupsInterval,
		told: map[client.ObjectKey]string{}, guards: map[client.ObjectKey]*rate.Limiter{},
	}
}

// Name is the controller's name in logs and metrics.
func (c *Controller) Name() string { return "binding" }

// Register adds the controller to mgr.
func (c *Controller) Register(mgr ctrl.Manager) error {
	c.reader = mgr.GetAPIReader()
	ctx, indexer := context.Background(), mgr.GetFieldIndexer()
	err := errors.Join(
		mgr.Add(manager.RunnableFunc(c.pollTargetGroups)),
		indexer.IndexField(ctx, &mcs.ServiceExport{}, bySource, sourceOf),
		indexer.IndexField(ctx, &corev1.Service{}, byEndpointGroup, endpointGroupOf),
		indexer.IndexField(ctx, &corev1.Service{}, byDerived, func(service client.Object) []string {
			if name, bound := service.GetAnnotations()[api.AnnotationImport]; bound {
				return []string{derivedName(service.GetNamespace(), name)}
			}
			return nil
		}),
		indexer.IndexField(ctx, &discoveryv1.EndpointSlice{}, byService, func(slice client.Object) []string {
			return []string{slice.GetLabels()[discoveryv1.LabelServiceName]}
		}))
	if err != nil {
		return err
	}
	watch := func(serviceOf func(client.Object) string) handler.EventHandler {
		return handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, o client.Object) []reconcile.Request {
			return c.concerned(ctx, client.ObjectKey{Namespace: o.GetNamespace(), Name: serviceOf(o)})
		})
	}
	return ctrl.NewControllerManagedBy(mgr).Named(c.Name()).
		Watches(&corev1.Service{}, watch(client.Object.GetName)).
		Watches(&discoveryv1.EndpointSlice{}, watch(func(o client.Object) string { return o.GetLabels()[discoveryv1.LabelServiceName] })).
		Watches(&mcs.ServiceImport{}, watch(func(o client.Object) string { return derivedName(o.GetNamespace(), o.GetName()) })).
		Watches(&mcs.ServiceExport{}, watch(client.Object.GetName)).
		Watches(&corev1.Namespace{}, handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, o client.Object) []reconcile.Request { return c.boundIn(ctx, o.GetName()) })).
		WatchesRawSource(source.Channel(c.targetsChanged, handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, _ client.Object) []reconcile.Request { return c.boundIn(ctx, "") }))).
		WithOptions(trigger.Fair(4)).
		Complete(c)
}

func derivedName(namespace, imported string) string {
	return serviceimport.DerivedName(federation.ServiceName{Namespace: namespace, Name: imported})
}

// concerned are a Service and the bound ones that may copy its slices.
func (c *Controller) concerned(ctx context.Context, service client.ObjectKey) []reconcile.Request {
	if service.Name == "" {
		return nil // a slice of no Service
	}
	if service == c.gateways {
		return c.boundIn(ctx, "")
	}
	out := []reconcile.Request{{NamespacedName: service}}
	for _, bound := range append(c.pastGateways(ctx, service), c.boundTo(ctx, service.Namespace, service.Name)...) {
		out = append(out, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(&bound)})
	}
	return out
}

// boundTo returns the Services that are bound to a derived Service's import. They are the cache's, and must not be changed.
func (c *Controller) boundTo(ctx context.Context, namespace, derived string) []corev1.Service {
	var bound corev1.ServiceList
	// It fails only when the cache is closed.
	_ = c.client.List(ctx, &bound, client.InNamespace(namespace), client.MatchingFields{byDerived: derived}, client.UnsafeDisableDeepCopy)
	return bound.Items
}

// Reconcile gives one Service the slices that its annotation asks for, and takes all others of a binding away.
func (c *Controller) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var service corev1.Service
	if err := c.client.Get(ctx, req.NamespacedName, &service); client.IgnoreNotFound(err) != nil {
		return ctrl.Result{}, err
	}
	imported, err := c.importOf(ctx, &service)
	if err != nil {
		return ctrl.Result{}, err
	}
	recheck, pruneErr := c.pruneDirect(ctx, &service)
	recordErr := c.recordDirect(ctx, &service, boundservice.Fenced(imported)) // first: what follows may take the pods out of the slices
	moved, followErr := c.followSelector(ctx, &service)
	if followErr == nil {
		followErr = c.followSource(ctx, &service)
	}
	wait, guardErr := c.guardSelector(ctx, &service, imported, moved)
	bindErr := c.bind(ctx, req.NamespacedName, &service, imported, moved)
	if err := errors.Join(pruneErr, recordErr, followErr, guardErr, bindErr, c.keepPlaceholder(ctx, req.Name)); err != nil {
		return ctrl.Result{}, err
	}
	return ctrl.Result{RequeueAfter: cmp.Or(wait, recheck)}, nil
}

// importOf returns nil for a Service that is not bound, and for an import that does not exist.
func (c *Controller) importOf(ctx context.Context, service *corev1.Service) (*mcs.ServiceImport, error) {
	name, bound := service.Annotations[api.AnnotationImport]
	if !bound {
		return nil, nil
	}
	return find[mcs.ServiceImport](ctx, c.client, service.Namespace, name)
}

// bind writes the slices of a Service, which is empty if it has gone. moved is as followSelector returns it.
func (c *Controller) bind(ctx context.Context, key client.ObjectKey, service *corev1.Service, imported *mcs.ServiceImport, moved bool) error {
	all, err := c.slicesOf(ctx, key)
	if err != nil {
		return err
	}
	var have, others, want []discoveryv1.EndpointSlice
	for _, slice := range all {
		if slice.Labels[api.AnnotationImport] != "" && slice.Labels[discoveryv1.LabelManagedBy] == api.ManagedBy {
			have = append(have, slice)
		} else {
			others = append(others, slice)
		}
	}
	switch _, bound := service.Annotations[api.AnnotationImport]; {
	case bound && boundservice.Bypassed(service):
		c.tell(service, corev1.EventTypeWarning, "Bypassed", "calls go to the Service's own pods, past the gateways and their policies, until `causewayctl bypass --undo`")
		if !anyReady(others) { // Kubernetes has yet to list the pods
			return nil
		}
	case bound:
		if want, err = c.wanted(ctx, service, imported, moved, have, others); err != nil {
			return err
		}
	case moved:
		c.tell(service, corev1.EventTypeWarning, reasonChanged, fmt.Sprintf("the Service has lost the annotation %s, so its calls no longer take the gateways: "+
			"run `causewayctl bind --always` again, or `causewayctl unbind` to clean up", api.AnnotationImport))
	default:
		c.forget(key)
	}
	err = c.write(ctx, have, want)
	if apierrors.IsForbidden(err) && !apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		c.events.Eventf(service, nil, corev1.EventTypeWarning, api.ReasonWriteRefused, "Bind", "the API server refuses an EndpointSlice of the binding: %.800v", err)
	}
	return err
}

// slicesOf returns slices of the cache, which must not be changed.
func (c *Controller) slicesOf(ctx context.Context, service client.ObjectKey) ([]discoveryv1.EndpointSlice, error) {
	var list discoveryv1.EndpointSliceList
	err := c.client.List(ctx, &list, client.InNamespace(service.Namespace), client.MatchingFields{byService: service.Name}, client.UnsafeDisableDeepCopy)
	return list.Items, err
}

// wanted returns the slices for a Service with the annotation, and tells the Service's owner of the outcome.
func (c *Controller) wanted(ctx context.Context, service *corev1.Service, imported *mcs.ServiceImport, moved bool, have, others []discoveryv1.EndpointSlice) ([]discoveryv1.EndpointSlice, error) {
	name, selects := service.Annotations[api.AnnotationImport], boundservice.SelectsPods(service)
	_, moving := service.Annotations[boundservice.AnnotationMoving]
	inForce := slices.ContainsFunc(have, func(s discoveryv1.EndpointSlice) bool { return s.Labels[api.AnnotationImport] == name })
	pods, err := c.localPods(ctx, service, imported)
	if err != nil {
		return nil, err
	}
	switch reason, cause, remedy := serviceimport.BindingFault(service, imported); {
	case reason == "PortMismatch" && inForce:
		c.tell(service, corev1.EventTypeWarning, reason, fmt.Sprintf("only some ports are bound, because %s: %s", cause, remedy))
	case reason != "":
		c.tell(service, corev1.EventTypeWarning, reason, fmt.Sprintf("not bound, because %s: %s", cause, remedy))
		return nil, nil
	case selects && boundservice.Fenced(imported) && !moving:
		c.tell(service, corev1.EventTypeWarning, api.ReasonBoundSelector, fmt.Sprintf("the import %s has an active cluster, but the Service's selector leads callers "+
			"to its own pods, past the fence: see `causewayctl check`", name))
	case len(pods) > 0:
		c.tell(service, corev1.EventTypeWarning, "NoGateway", "no gateway takes clients, so calls go to this cluster's pods and follow no policy until one is back")
	case service.Annotations[boundservice.AnnotationBypass] == boundservice.BypassEnding:
		c.tell(service, corev1.EventTypeNormal, "Bound", "the bypass is being undone")
	case selects && moved:
		c.tell(service, corev1.EventTypeWarning, reasonChanged, "the Service has a selector again, so calls go to its own pods, past the gateways and their policies, "+
			"while one is ready. Move the selector in the manifests: docs/reference/names.md#in-manifests")
	case selects:
		c.tell(service, corev1.EventTypeNormal, "Bound", fmt.Sprintf("calls go to the import %s while no pod of the Service is ready", name))
	case anyReady(others) && !boundservice.Guarded(service): // Kubernetes is about to empty the slices of a guarded one
		c.tell(service, corev1.EventTypeWarning, "OtherEndpoints", "bound, but other EndpointSlices of the Service take calls past the gateways: see `causewayctl check`")
	default:
		c.tell(service, corev1.EventTypeNormal, "Bound", "calls go to the import "+name)
	}
	key, derived := client.ObjectKey{Namespace: service.Namespace, Name: derivedName(service.Namespace, name)}, &corev1.Service{}
	if err := c.client.Get(ctx, key, derived); err != nil {
		return pods, client.IgnoreNotFound(err) // its creation brings us here again
	}
	sources, err := c.slicesOf(ctx, key)
	gateways := copies(service, derived, sources, len(pods) > 0 || selects && anyReady(others))
	err = errors.Join(err, c.nameGateways(ctx, service, have, gateways))
	for i := range gateways {
		renameInSteps(&gateways[i], have)
	}
	return append(pods, gateways...), err
}

// write turns have into want, and deletes last. It leaves a slice alone that has changed since it was read, because want
// holds the next step from have. The watch then brings the new one.
func (c *Controller) write(ctx context.Context, have, want []discoveryv1.EndpointSlice) error {
	stale := false
	for i := range want {
		slice := &want[i]
		n := slices.IndexFunc(have, func(s discoveryv1.EndpointSlice) bool { return s.Name == slice.Name })
		if n < 0 {
			if err := tenantlabels.Label(ctx, c.client, c.labels, slice); err != nil {
				return err
			}
			if err := c.client.Create(ctx, slice); client.IgnoreAlreadyExists(err) != nil { // the watch brings what is there
				return fmt.Errorf("creating EndpointSlice %s: %w", slice.Name, err)
			}
			continue
		}
		old, next := &have[n], have[n].DeepCopy()
		maps.Copy(next.Labels, slice.Labels)
		next.OwnerReferences, next.Endpoints, next.Ports = slice.OwnerReferences, slice.Endpoints, slice.Ports
		if err := tenantlabels.Label(ctx, c.client, c.labels, next); err != nil {
			return err
		}
		if !equality.Semantic.DeepEqual(old, next) {
			err := c.client.Patch(ctx, next, client.MergeFromWithOptions(old, client.MergeFromWithOptimisticLock{}))
			if apierrors.IsConflict(err) {
				stale = true
			} else if client.IgnoreNotFound(err) != nil {
				return fmt.Errorf("updating EndpointSlice %s: %w", slice.Name, err)
			}
		}
	}
	if stale {
		return nil
	}
	for _, slice := range have {
		if !slices.ContainsFunc(want, func(s discoveryv1.EndpointSlice) bool { return s.Name == slice.Name }) {
			if err := c.client.Delete(ctx, slice.DeepCopy()); client.IgnoreNotFound(err) != nil {
				return fmt.Errorf("deleting EndpointSlice %s: %w", slice.Name, err)
			}
		}
	}
	return nil
}

// tell records an event unless it would repeat the Service's last one.
func (c *Controller) tell(service *corev1.Service, kind, reason, message string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if key := client.ObjectKeyFromObject(service); c.told[key] != message {
		c.told[key] = message
		c.events.Eventf(service, nil, kind, reason, "Bind", "%s", message)
	}
}

func (c *Controller) forget(service client.ObjectKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.told, service)
	delete(c.guards, service)
}
