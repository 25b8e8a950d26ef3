// Package deadgateway lets a standby operator take a silent gateway out of the EndpointSlices. The node
// that died may have run the leader too, and the next one is elected only some seconds later.
//
// It owns the one write that a standby makes. It leaves the verdict to the engine, and everything else
// about the slices, the gateway's return too, to the leader.
//
// Reconcile is called by one worker of controller-runtime, on every replica.
//
// Invariants:
//  1. It only removes addresses, and only from a slice that keeps a gateway which takes clients.
//  2. It changes a slice once for one silence. A leader that still hears the gateway has the last word.
package deadgateway

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/trigger"
	"github.com/causeway-mesh/causeway/federation/engine"
)

// Engine is what this controller asks of federation/engine.
type Engine interface {
	trigger.Signal
	View() *engine.View
}

// Controller takes silent gateways out.
type Controller struct {
	client  client.Client
	engine  Engine
	elected <-chan struct{}

	// silent are the addresses that were silent at the last look. pending are the slices that had one
	// when that set last changed, and that are yet to be written.
	silent  sets.Set[string]
	pending []types.NamespacedName
}

// NewController returns a controller that Register starts; elected closes when this replica becomes the leader.
func NewController(c client.Client, e Engine, elected <-chan struct{}) *Controller {
	return &Controller{client: c, engine: e, elected: elected}
}

// Name is the controller's name in logs and metrics.
func (c *Controller) Name() string { return "deadgateway" }

// Register adds the controller to mgr.
func (c *Controller) Register(mgr ctrl.Manager) error {
	one := func(context.Context) []reconcile.Request { return []reconcile.Request{{}} }
	return ctrl.NewControllerManagedBy(mgr).Named(c.Name()).
		WatchesRawSource(trigger.Source(trigger.Config{Signal: c.engine, Debounce: 50 * time.Millisecond, Requests: one})).
		WithOptions(controller.Options{NeedLeaderElection: ptr.To(false), NewQueue: trigger.Queue}).
		Complete(c)
}

// Reconcile goes through the slices when the set of silent gateways has changed.
func (c *Controller) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	for !trigger.Leading(c.elected) {
		silent, live := addresses(c.engine.View().Gateways)
		if !silent.Equal(c.silent) {
			pending, err := c.slicesWith(ctx, silent.Difference(c.silent))
			if err != nil {
				return ctrl.Result{}, err
			}
			c.silent, c.pending = silent, append(c.pending, pending...)
		}
		if len(c.pending) == 0 {
			break
		}
		switch err := c.trim(ctx, c.pending[0], live); {
		case apierrors.IsConflict(err): // the cache is behind, as a rule behind the leader's write
			return ctrl.Result{RequeueAfter: 50 * time.Millisecond}, nil
		case client.IgnoreNotFound(err) != nil:
			return ctrl.Result{}, fmt.Errorf("taking a silent gateway out of EndpointSlice %s: %w", c.pending[0], err)
		}
		c.pending = c.pending[1:]
	}
	return ctrl.Result{}, nil
}

// addresses are those of the silent gateways, and of those that take new clients.
func addresses(gateways []engine.GatewayView) (silent, live sets.Set[string]) {
	silent, live = sets.New[string](), sets.New[string]()
	for _, g := range gateways {
		for _, address := range g.Addresses() {
			if g.Silent {
				silent.Insert(address.String())
			} else if g.Connected && !g.Draining {
				live.Insert(address.String())
			}
		}
	}
	return silent.Difference(live), live // a new pod may have a dead one's address
}

// slicesWith lists our slices that have one of the gateways, those that kube-proxy reads first.
func (c *Controller) slicesWith(ctx context.Context, gateways sets.Set[string]) ([]types.NamespacedName, error) {
	if len(gateways) == 0 {
		return nil, nil
	}
	var list discoveryv1.EndpointSliceList
	if err := c.client.List(ctx, &list, client.MatchingLabels{discoveryv1.LabelManagedBy: api.ManagedBy}, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("listing EndpointSlices: %w", err)
	}
	services := map[types.NamespacedName]string{}
	for i := range list.Items {
		if slice := &list.Items[i]; slices.ContainsFunc(slice.Endpoints, among(gateways)) {
			services[client.ObjectKeyFromObject(slice)] = slice.Labels[discoveryv1.LabelServiceName]
		}
	}
	if len(services) > 0 {
		log.FromContext(ctx).Info("a gateway is silent: this standby takes it out of the EndpointSlices", "addresses", sets.List(gateways), "slices", len(services))
	}
	return slices.SortedFunc(maps.Keys(services), func(a, b types.NamespacedName) int { return cmp.Compare(services[b], services[a]) }), nil
}

func (c *Controller) trim(ctx context.Context, key types.NamespacedName, live sets.Set[string]) error {
	var have discoveryv1.EndpointSlice
	if err := c.client.Get(ctx, key, &have); err != nil {
		return err
	}
	want := have.DeepCopy()
	want.Endpoints = slices.DeleteFunc(want.Endpoints, among(c.silent))
	if len(want.Endpoints) == len(have.Endpoints) || !slices.ContainsFunc(want.Endpoints, among(live)) {
		return nil
	}
	return c.client.Patch(ctx, want, client.MergeFromWithOptions(&have, client.MergeFromWithOptimisticLock{}))
}

func among(addresses sets.Set[string]) func(discoveryv1.Endpoint) bool {
	return func(e discoveryv1.Endpoint) bool { return addresses.HasAny(e.Addresses...) }
}
