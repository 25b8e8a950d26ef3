package export

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/controllers/trigger"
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
