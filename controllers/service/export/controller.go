// Package export publishes ServiceExports to the federation, with the counts of
// their endpoints.
//
// It owns the status of ServiceExport and its finalizer. It leaves to the engine
// what travels how, and to controllers/service/serviceimport what consumers see.
//
// Reconcile is called by controller-runtime's workers, and writes only on the leader. A worker of
// WatchEndpoints keeps the endpoints up to date on every replica.
//
// Invariants:
//  1. Ports of all protocols are published; a condition names those that are not carried.
//  2. An endpoint is ready only if its slice says ready and not terminating, or the Service
//     has publishNotReadyAddresses.
//     Those that are wanted include pods without a node, and none that terminates.
//  3. The lowest Order decides a conflict; every export with a conflict names the other cluster.
//  4. An annotation that cannot be read changes nothing but the status; one on residency
//     closes the service.
//  5. EndpointSlices that Causeway has written are never exported.
//  6. A new export waits for the fence that a policy in its cluster asks for, unless that names this cluster.
//  7. The engine learns of endpoints without any write to the API server or the store, and never behind one.
//  8. If an export shows a sign of data, only one serves until a policy says otherwise. No standby takes its place.
package export

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/controllers/runtime/kinds"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/controllers/service/isolation"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// Engine is what this controller asks of federation/engine.
type Engine interface {
	trigger.Signal
	View() *reconcile.View
	SetExport(context.Context, federation.Export) (federation.Export, error)
	RemoveExport(context.Context, federation.ServiceName) error
	SetSharedAccess(context.Context, access.Shared) error
	SetEndpoints(federation.ServiceName, map[uint16]reconcile.PortEndpoints)
	RemoveEndpoints(federation.ServiceName)
}

// Controller publishes ServiceExports.
type Controller struct {
	client  client.Client
	events  events.EventRecorder
	engine  Engine
	elected <-chan struct{}
	now     func() time.Time
	stated  *statements
	// slicesOf selects the EndpointSlices of a Service.
	slicesOf func(service string) client.ListOption
	// uncached reads from the API server itself.
	uncached client.Reader
	// server says which CRDs there are; Register sets it.
	server discovery.DiscoveryInterface
	// pods has the pending ones; WatchEndpoints makes it.
	pods client.Reader
	// hostPods has the client.ObjectKey of each pod on its host's network.
	hostPods sync.Map
	// refused has the UID of each forbidden export, by service; see auditForbidden.
	refused sync.Map
	// checks has the last valid exportChecks of each export, by service.
	checks *sync.Map
	// storages has the latest storage.Finding of each export, by service.
	storages sync.Map
	ports    portLimit
	// deletions has the deletion of each service that waits for one. liftDelay is how long; 0 is the default.
	deletions sync.Map
	liftDelay time.Duration
	// swept may be nil; see WithSwept.
	swept func(namespace string) []uint64
	// watched is true once WatchEndpoints tells the engine the endpoints. Until then Reconcile does.
	watched bool
}

// NewController returns a controller that Register starts; elected closes when this replica becomes the leader.
// A watcher that is not nil takes over the endpoints: its WatchEndpoints runs on the same cache, and may outlast this controller.
func NewController(c client.Client, recorder events.EventRecorder, e Engine, elected <-chan struct{}, watcher *Controller) *Controller {
	out := &Controller{client: c, uncached: c, events: recorder, engine: e, elected: elected, now: time.Now, stated: &statements{}, checks: &sync.Map{}, slicesOf: func(service string) client.ListOption {
		return client.MatchingLabels{discoveryv1.LabelServiceName: service}
	}}
	if watcher != nil {
		out.watched, out.slicesOf, out.stated, out.checks = true, watcher.slicesOf, watcher.stated, watcher.checks
	}
	return out
}

// Name is the controller's name in logs and metrics.
func (c *Controller) Name() string { return "export" }

// byService is the cache's index of EndpointSlices. By label it would go through all of a
// namespace's, for each export in it.
const byService = "service"

// Register adds the controller to mgr.
func (c *Controller) Register(mgr ctrl.Manager) error {
	if !c.watched {
		if err := c.WatchEndpoints(mgr); err != nil {
			return err
		}
	}
	server, err := discovery.NewDiscoveryClientForConfigAndClient(mgr.GetConfig(), mgr.GetHTTPClient())
	if err != nil {
		return err
	}
	c.uncached, c.server = mgr.GetAPIReader(), server
	return watchingFences(mgr).Named(c.Name()).
		For(&mcs.ServiceExport{}).
		Watches(&corev1.Service{}, handler.EnqueueRequestsFromMapFunc(c.exportsOf)).
		Watches(&discoveryv1.EndpointSlice{}, handler.EnqueueRequestsFromMapFunc(c.serviceOf)).
		Watches(&networkingv1.NetworkPolicy{}, handler.EnqueueRequestsFromMapFunc(c.exportsBeside)).
		WatchesRawSource(trigger.Source(trigger.Config{Signal: c.engine, Elected: c.elected, Requests: c.all, View: c.engine.View})).
		WithOptions(options()).
		Complete(c)
}

// +kubebuilder:rbac:groups=multicluster.x-k8s.io,resources=serviceexports,verbs=get;list;watch;update;patch
// +kubebuilder:rbac:groups=multicluster.x-k8s.io,resources=serviceexports/status,verbs=get;update;patch
// +kubebuilder:rbac:groups=multicluster.x-k8s.io,resources=serviceexports/finalizers,verbs=update
// +kubebuilder:rbac:groups="",resources=services,verbs=get;list;watch
// +kubebuilder:rbac:groups=discovery.k8s.io,resources=endpointslices,verbs=get;list;watch
// +kubebuilder:rbac:groups=events.k8s.io;"",resources=events,verbs=create;patch;update

// Reconcile brings one export, its endpoints and the store together.
func (c *Controller) Reconcile(ctx context.Context, req ctrl.Request) (result ctrl.Result, err error) {
	name := federation.ServiceName{Namespace: req.Namespace, Name: req.Name}
	defer func() {
		if err == nil {
			result = c.afterDeletion(name, result)
		}
	}()
	if !c.watched {
		if err := c.refreshEndpoints(ctx, req); err != nil {
			return ctrl.Result{}, err
		}
	}
	if !trigger.Leading(c.elected) {
		return ctrl.Result{}, nil
	}
	var export mcs.ServiceExport
	if err := c.client.Get(ctx, req.NamespacedName, &export); err != nil {
		if apierrors.IsNotFound(err) {
			c.stated.forget(name)
			c.refused.Delete(name)
			c.storages.Delete(name)
			c.checks.Delete(name)
			return c.sweep(ctx, name)
		}
		return ctrl.Result{}, err
	}
	if !export.DeletionTimestamp.IsZero() {
		return c.withdraw(ctx, name, &export)
	}
	service, err := c.service(ctx, req.NamespacedName)
	if err != nil {
		return ctrl.Result{}, err
	}
	_, faults := c.stated.read(name, export.Annotations)
	faults = append(faults, idle(export.Annotations)...)
	if _, err := federation.ParseDrillPaths(export.Annotations[api.AnnotationDrillPaths]); err != nil {
		faults = append(faults, fmt.Sprintf("annotation %s allows no path: %v", api.AnnotationDrillPaths, err))
	}
	if text, stated := export.Labels[api.LabelHealthPath]; stated && text != "true" && text != "false" {
		faults = append(faults, fmt.Sprintf("label %s: %q has no effect: write true, or remove it", api.LabelHealthPath, text))
	} else if _, annotated := export.Annotations[api.LabelHealthPath]; annotated {
		faults = append(faults, fmt.Sprintf("annotation %s has no effect: make it a label", api.LabelHealthPath))
	}
	behind, err := c.backends(ctx, name, service, export.Annotations)
	if err != nil {
		return ctrl.Result{}, err
	}
	if behind.bypasses, err = c.findBypasses(ctx, name, service); err != nil {
		return ctrl.Result{}, err
	}
	if behind.source != nil {
		if behind.isolation, err = isolation.Find(ctx, c.client, c.uncached, behind.source, behind.slices); err != nil {
			return ctrl.Result{}, err
		}
	}
	return c.lead(ctx, name, &export, service, behind, faults)
}

// lead does what only the leader may: write.
func (c *Controller) lead(ctx context.Context, name federation.ServiceName, export *mcs.ServiceExport, service *corev1.Service, behind backends, faults []string) (ctrl.Result, error) {
	// Outside a federation there is nothing to withdraw, and nobody to take it off.
	if c.engine.View().Configured {
		if err := finalizer.Add(ctx, c.client, export); err != nil {
			return ctrl.Result{}, client.IgnoreNotFound(err)
		}
	}
	before := export.DeepCopy()
	if err := c.forgetEarlierFederation(ctx, export); err != nil {
		return ctrl.Result{}, err
	}
	stays, misplaced := residency(export.Annotations, c.engine.View())
	tellCapacity(export, append(faults, misplaced...))
	tellChecks(export, behind.checks, c.engine.View().Checks[name])
	result := c.publish(ctx, name, export, service, behind, stays)
	if err := condition.WriteQuietly(ctx, c.client, c.events, before, export, before.Status.Conditions, export.Status.Conditions); err != nil {
		return ctrl.Result{}, err
	}
	c.auditForbidden(ctx, name, before, export)
	return result, nil
}

// withdraw takes a deleted export back, then lets its object go.
func (c *Controller) withdraw(ctx context.Context, name federation.ServiceName, export *mcs.ServiceExport) (ctrl.Result, error) {
	return finalizer.Release(ctx, c.client, export, c.now(), func() error {
		// Under a name that another cluster holds nothing is ours.
		view := c.engine.View()
		if !view.Configured || view.NameConflict != "" {
			return nil
		}
		if err := c.shareRestrictions(ctx, view, name, nil, nil); err != nil {
			return err
		}
		return c.engine.RemoveExport(ctx, name)
	}, func(error) error { return nil }) // each cluster has the right to its own exports
}

// sweep removes what the store holds of an export whose object has gone.
func (c *Controller) sweep(ctx context.Context, name federation.ServiceName) (ctrl.Result, error) {
	view := c.engine.View()
	if view.StoreSynced && stored(view, name) && c.mayExist(ctx, name) {
		return ctrl.Result{RequeueAfter: unreadRetry}, nil
	}
	if err := c.unpublish(ctx, view, name, nil); err != nil {
		return ctrl.Result{RequeueAfter: finalizer.Retry}, nil //nolint:nilerr // the store is away; the next look tries again
	}
	return ctrl.Result{}, nil
}

// unreadRetry is the pause before sweep asks again about an export that may exist.
const unreadRetry = 10 * time.Second

// mayExist is false only if the API server confirms that an export which the cache lacks has gone. The cache is also empty
// while the CRD serves only an older version, and for a moment after that has been mended.
func (c *Controller) mayExist(ctx context.Context, name federation.ServiceName) bool {
	if c.server == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, readPodsWithin)
	defer cancel()
	absent, err := kinds.FindAbsent(ctx, c.server)
	if err != nil || slices.Contains(absent.Outdated, "serviceexports."+mcs.GroupName) {
		return true
	}
	return !apierrors.IsNotFound(c.uncached.Get(ctx, client.ObjectKey{Namespace: name.Namespace, Name: name.Name}, &mcs.ServiceExport{}))
}

// service returns nil if there is none.
func (c *Controller) service(ctx context.Context, key types.NamespacedName) (*corev1.Service, error) {
	var service corev1.Service
	if err := c.client.Get(ctx, key, &service); err != nil {
		return nil, client.IgnoreNotFound(err)
	}
	return &service, nil
}

// exportsIn lists the exports of one namespace, or of all.
func (c *Controller) exportsIn(ctx context.Context, namespace string) (out []ctrl.Request) {
	var list mcs.ServiceExportList
	if err := c.client.List(ctx, &list, client.InNamespace(namespace), client.UnsafeDisableDeepCopy); err != nil {
		return nil // the next look lists again
	}
	for i := range list.Items {
		out = append(out, ctrl.Request{NamespacedName: client.ObjectKeyFromObject(&list.Items[i])})
	}
	return out
}

func (c *Controller) exportsBeside(ctx context.Context, o client.Object) []ctrl.Request {
	return c.exportsIn(ctx, o.GetNamespace())
}

// all lists the exports here, and the services of which the store holds this cluster's export or restrictions.
func (c *Controller) all(ctx context.Context) []ctrl.Request {
	out, view := c.exportsIn(ctx, corev1.NamespaceAll), c.engine.View()
	for _, name := range view.Access.Told() {
		out = append(out, ctrl.Request{NamespacedName: types.NamespacedName{Namespace: name.Namespace, Name: name.Name}})
	}
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(view.Exports)), maps.Keys(view.IgnoredExports)) {
		if stored(view, name) {
			out = append(out, ctrl.Request{NamespacedName: types.NamespacedName{Namespace: name.Namespace, Name: name.Name}})
		}
	}
	return out
}

func (c *Controller) serviceOf(ctx context.Context, slice client.Object) []ctrl.Request {
	name := slice.GetLabels()[discoveryv1.LabelServiceName]
	if name == "" {
		return nil
	}
	key := types.NamespacedName{Namespace: slice.GetNamespace(), Name: name}
	var service corev1.Service
	if c.client.Get(ctx, key, &service, client.UnsafeDisableDeepCopy) == nil {
		return c.exportsOf(ctx, &service)
	}
	return c.servedBy(ctx, key)
}

// own is what the store holds of this cluster's export of a service.
func own(view *reconcile.View, name federation.ServiceName) *federation.Export {
	if view.NameConflict != "" {
		return nil // they are another cluster's
	}
	exports := view.Exports[name]
	for i := range exports {
		if exports[i].Cluster == view.Self {
			return &exports[i]
		}
	}
	return nil
}
