// Package deadgateway takes a silent gateway out of the EndpointSlices, ahead of all else that their imports may be waiting
// to write. It runs on standbys too: the node that died may have run the leader, and the next one is elected only some seconds later.
//
// It owns the one write that a standby makes. It leaves the verdict to the engine, and everything else
// about the slices, the gateway's return too, to the leader's other controllers.
//
// Reconcile is called by controller-runtime's workers, on every replica, for one slice each.
//
// Invariants:
//  1. It only removes addresses, and only from a slice that keeps a gateway which takes clients.
//  2. It changes a slice once for one silence. A leader that still hears the gateway has the last word.
//  3. A slice whose write is slow or refused holds up no other, unless writesAtOnce of its namespace are slow.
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
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/source"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// writesAtOnce bounds the writes in one namespace. A webhook may delay each by seconds, while calls go to the dead gateway.
const writesAtOnce = 256

// Engine is what this controller asks of federation/engine.
type Engine interface {
	trigger.Signal
	View() *reconcile.View
}

// Controller takes silent gateways out.
type Controller struct {
	client client.Client
	engine Engine
	// silent are the addresses that were silent at the last call of newlySilent.
	silent sets.Set[string]
}

// NewController returns a controller that Register starts.
func NewController(c client.Client, e Engine) *Controller { return &Controller{client: c, engine: e} }

// Name is the controller's name in logs and metrics.
func (c *Controller) Name() string { return "deadgateway" }

// Register adds the controller to mgr.
func (c *Controller) Register(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).Named(c.Name()).WatchesRawSource(c.source()).WithOptions(c.options()).Complete(c)
}

func (c *Controller) options() controller.Options {
	options := trigger.Fair(writesAtOnce)
	options.NeedLeaderElection = new(false)
	return options
}

func (c *Controller) source() source.Source {
	return trigger.Source(trigger.Config{Signal: c.engine, Debounce: 50 * time.Millisecond, Requests: c.newlySilent})
}

// newlySilent lists the slices with a gateway that has fallen silent since the last call.
func (c *Controller) newlySilent(ctx context.Context) (out []ctrl.Request) {
	silent, _ := addresses(c.engine.View().Gateways)
	keys, err := c.slicesWith(ctx, silent.Difference(c.silent))
	if err != nil {
		return nil // the next call lists again
	}
	c.silent = silent
	for _, key := range keys {
		out = append(out, ctrl.Request{NamespacedName: key})
	}
	return out
}

// Reconcile takes the silent gateways out of one slice.
func (c *Controller) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	switch err := c.trim(ctx, req.NamespacedName); {
	case apierrors.IsConflict(err): // the cache is behind, as a rule behind the leader's write
		return ctrl.Result{RequeueAfter: 50 * time.Millisecond}, nil
	case client.IgnoreNotFound(err) != nil:
		return ctrl.Result{}, fmt.Errorf("taking a silent gateway out of EndpointSlice %s: %w", req.NamespacedName, err)
	}
	return ctrl.Result{}, nil
}

// addresses are those of the silent gateways, and of those that take new clients.
func addresses(gateways []reconcile.GatewayView) (silent, live sets.Set[string]) {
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
		log.FromContext(ctx).Info("a gateway is silent: taking it out of the EndpointSlices", "addresses", sets.List(gateways), "slices", len(services))
	}
	return slices.SortedFunc(maps.Keys(services), func(a, b types.NamespacedName) int { return cmp.Compare(services[b], services[a]) }), nil
}

func (c *Controller) trim(ctx context.Context, key types.NamespacedName) error {
	silent, live := addresses(c.engine.View().Gateways)
	var have discoveryv1.EndpointSlice
	if err := c.client.Get(ctx, key, &have); err != nil {
		return err
	}
	want := have.DeepCopy()
	want.Endpoints = slices.DeleteFunc(want.Endpoints, among(silent))
	if len(want.Endpoints) == len(have.Endpoints) || !slices.ContainsFunc(want.Endpoints, among(live)) {
		return nil
	}
	return c.client.Patch(ctx, want, client.MergeFromWithOptions(&have, client.MergeFromWithOptimisticLock{}))
}

func among(addresses sets.Set[string]) func(discoveryv1.Endpoint) bool {
	return func(e discoveryv1.Endpoint) bool { return addresses.HasAny(e.Addresses...) }
}
