// Package drain carries Drains to the federation, and ends them when their time is over.
//
// It owns the status of Drain and its finalizer. What a drain does to routing is
// federation/decide/routing's, what it would move federation/decide/plan's.
//
// Reconcile is called by controller-runtime's workers, on the leader only.
//
// Invariants:
//  1. A drain that would leave a service without a home, or move it to one that fails, is not published,
//     unless it says force. That is decided when it begins, with all drains in the store:
//     who asks at the same time in another cluster is seen by the transaction that writes it.
//  2. A drain's end is told by this cluster's clock alone: creation and now are its own.
//  3. A drain is taken back before its object goes, unless the store does not answer for
//     finalizer.WithdrawWithin; the sweep takes it back later then.
//  4. A drain whose object goes with its CRD stays in force.
package drain

import (
	"cmp"
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/publish"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// KeptFor is how long a drain that has ended stays, for those who ask what happened.
const KeptFor = 7 * 24 * time.Hour

// Engine is what this controller asks of federation/engine.
type Engine interface {
	trigger.Signal
	View() *reconcile.View
	Plan(plan.Change) (plan.Plan, error)
	SetDrain(context.Context, federation.Drain, uint64) (federation.Drain, error)
	RemoveDrain(context.Context, federation.PolicyID) error
}

// Controller publishes Drains.
type Controller struct {
	events events.EventRecorder
	engine Engine
	now    func() time.Time
	flow   *publish.Flow[*api.Drain]
	// reader does not cache, once the controller is registered.
	reader client.Reader
	// server says whether the CRD is there; Register sets it.
	server discovery.DiscoveryInterface
	// applied has the UIDs of ended drains that manifests keep, by name.
	applied sync.Map
	// planned has the times at which windows were last planned, by UID.
	planned sync.Map
	cache   client.Reader
}

// NewController returns a controller that Register starts.
func NewController(c client.Client, recorder events.EventRecorder, e Engine) *Controller {
	out := &Controller{events: recorder, engine: e, now: time.Now, reader: c, cache: c}
	out.flow = publish.New(out.kind(), publish.Deps{Client: c, Events: recorder, View: e.View, Now: func() time.Time { return out.now() }})
	return out
}

// Name is the controller's name in logs and metrics.
func (c *Controller) Name() string { return "drain" }

// Register adds the controller to mgr.
func (c *Controller) Register(mgr ctrl.Manager) (err error) {
	c.reader = mgr.GetAPIReader()
	if c.server, err = discovery.NewDiscoveryClientForConfigAndClient(mgr.GetConfig(), mgr.GetHTTPClient()); err != nil {
		return err
	}
	return ctrl.NewControllerManagedBy(mgr).Named(c.Name()).
		For(&api.Drain{}).
		WatchesRawSource(trigger.Source(trigger.Config{Signal: c.engine, Requests: c.flow.Requests})).
		WithOptions(trigger.Options()).
		Complete(c)
}

// +kubebuilder:rbac:groups=federation.causeway.dev,resources=drains,verbs=get;list;watch;update;patch;delete
// +kubebuilder:rbac:groups=federation.causeway.dev,resources=drains/status,verbs=get;update;patch
// +kubebuilder:rbac:groups=federation.causeway.dev,resources=drains/finalizers,verbs=update

// Reconcile brings one drain and the store together.
func (c *Controller) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	return c.flow.Reconcile(ctx, req)
}

func (c *Controller) kind() publish.Kind[*api.Drain] {
	return publish.Kind[*api.Drain]{
		New:        func() *api.Drain { return &api.Drain{} },
		NewList:    func() client.ObjectList { return &api.DrainList{} },
		Conditions: notable,
		Publish: func(ctx context.Context, view *reconcile.View, drain *api.Drain) (ctrl.Result, error) {
			result := c.hold(ctx, view, drain)
			if showProgress(view, drain) {
				result.RequeueAfter = min(cmp.Or(result.RequeueAfter, progressEvery), progressEvery)
			}
			return result, nil
		},
		Expires:   c.expires,
		Summarize: summarize,
		Withdraw:  c.withdraw,
		NotWithdrawn: func(drain *api.Drain, message string) {
			condition.True(&drain.Status.Conditions, api.ConditionActive, api.ReasonNotWithdrawn, message, drain.Generation)
		},
		Stored: storedKeys,
		Remove: func(ctx context.Context, view *reconcile.View, key types.NamespacedName) error {
			_, err := c.end(ctx, view, key.Name)
			return err
		},
	}
}

// withdraw takes a deleted drain back, unless it has ended.
func (c *Controller) withdraw(ctx context.Context, view *reconcile.View, drain *api.Drain) error {
	c.applied.Delete(drain.Name)
	c.planned.Delete(drain.UID)
	if drain.Status.EndedAt != nil {
		return nil
	}
	ctx = audit.WithRequester(ctx, audit.Requester{Account: drain.Annotations[api.AnnotationEndedBy]})
	if ended, err := c.end(ctx, view, drain.Name); err != nil || !ended {
		return err
	}
	c.events.Eventf(drain, nil, "Normal", "Undrained", "Undrain", "traffic comes back to %s", valueOf(view.Self, drain).Place())
	return nil
}

// storedKeys lists this cluster's drains in the store, except the kept ones.
func storedKeys(view *reconcile.View) []types.NamespacedName {
	var out []types.NamespacedName
	for _, d := range view.Drains {
		if d.ID.Origin == view.Self && !isKept(&d) {
			out = append(out, types.NamespacedName{Name: d.ID.Name})
		}
	}
	for id := range view.Revoked {
		if id.Namespace == "" {
			out = append(out, types.NamespacedName{Name: id.Name})
		}
	}
	return out
}

func idOf(view *reconcile.View, name string) federation.PolicyID {
	return federation.PolicyID{Origin: view.Self, Name: name}
}

// stored is what the store holds of a drain.
func stored(view *reconcile.View, id federation.PolicyID) *reconcile.HeldDrain {
	for i := range view.Drains {
		if view.Drains[i].ID == id {
			return &view.Drains[i]
		}
	}
	return nil
}
