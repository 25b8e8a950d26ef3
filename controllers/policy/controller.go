// Package policy publishes RoutingPolicies to the federation.
//
// It owns the status of RoutingPolicy and its finalizer. What a policy does to
// routing is federation/routing's; how it looks in other clusters is
// controllers/effectivepolicy's.
//
// Reconcile is called by controller-runtime's workers, on the leader only, for one policy of a namespace at a time.
//
// Invariants:
//  1. A spec that is not accepted never replaces the published one.
//  2. status.publishedGeneration is the generation in force, whatever the spec says.
//  3. A policy is removed from the store before its object goes, unless the store
//     does not answer for finalizer.WithdrawWithin; the sweep removes it later then.
//     While the store forbids that, the object stays and says so.
//  4. A fence that must outlive its policy is kept by the store's writer, so it holds up no deletion.
package policy

import (
	"context"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/condition"
	"github.com/causeway-mesh/causeway/controllers/internal/publish"
	"github.com/causeway-mesh/causeway/controllers/standing"
	"github.com/causeway-mesh/causeway/controllers/trigger"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// Engine is what this controller asks of federation/engine.
type Engine interface {
	trigger.Signal
	View() *reconcile.View
	SetPolicy(context.Context, federation.Policy) (federation.Policy, error)
	RemovePolicy(context.Context, federation.PolicyID) error
}

// Controller publishes RoutingPolicies.
type Controller struct {
	client   client.Client
	engine   Engine
	now      func() time.Time
	flow     *publish.Flow[*api.RoutingPolicy]
	away     absences
	overlaps standing.Memo[*routing.Overlaps]
	// deafStandbys counts the promotions that a dial has refused, so that the next attempt dials again.
	deafStandbys atomic.Uint64
}

// NewController returns a controller that Register starts.
func NewController(c client.Client, recorder events.EventRecorder, e Engine) *Controller {
	out := &Controller{client: c, engine: e, now: time.Now}
	out.flow = publish.New(out.kind(), publish.Deps{Client: c, Events: recorder, View: e.View, Now: func() time.Time { return out.now() }})
	return out
}

// Name is the controller's name in logs and metrics.
func (c *Controller) Name() string { return "policy" }

// Register adds the controller to mgr.
func (c *Controller) Register(mgr ctrl.Manager) error {
	if e, tells := c.engine.(unacceptedEngine); tells {
		e.ForgetUnaccepted()
	}
	return ctrl.NewControllerManagedBy(mgr).Named(c.Name()).
		For(&api.RoutingPolicy{}).
		Watches(&mcs.ServiceImport{}, handler.EnqueueRequestsFromMapFunc(c.targeting)).
		WatchesRawSource(trigger.Source(trigger.Config{Signal: c.engine, Requests: c.flow.Requests})).
		WithOptions(trigger.Fair(1)).
		Complete(c)
}

// +kubebuilder:rbac:groups=federation.causeway.dev,resources=routingpolicies,verbs=get;list;watch;update;patch
// +kubebuilder:rbac:groups=federation.causeway.dev,resources=routingpolicies/status,verbs=get;update;patch
// +kubebuilder:rbac:groups=federation.causeway.dev,resources=routingpolicies/finalizers,verbs=update

// Reconcile brings one policy and the store together.
func (c *Controller) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	c.tellUnaccepted(ctx, req.NamespacedName)
	return c.flow.Reconcile(ctx, req)
}

func (c *Controller) kind() publish.Kind[*api.RoutingPolicy] {
	return publish.Kind[*api.RoutingPolicy]{
		New:        func() *api.RoutingPolicy { return &api.RoutingPolicy{} },
		NewList:    func() client.ObjectList { return &api.RoutingPolicyList{} },
		Conditions: func(policy *api.RoutingPolicy) []metav1.Condition { return policy.Status.Conditions },
		Publish:    c.publishAndSummarize,
		Withdraw:   c.withdraw,
		NotWithdrawn: func(policy *api.RoutingPolicy, message string) {
			condition.False(&policy.Status.Conditions, api.ConditionAccepted, api.ReasonNotWithdrawn, message, policy.Generation)
			summarize(policy)
		},
		Stored: storedKeys,
		Remove: func(ctx context.Context, view *reconcile.View, key types.NamespacedName) error {
			return c.engine.RemovePolicy(ctx, idOf(view, key))
		},
	}
}

// withdraw takes a deleted policy out of force, unless it was never published.
func (c *Controller) withdraw(ctx context.Context, view *reconcile.View, policy *api.RoutingPolicy) error {
	id := idOf(view, client.ObjectKeyFromObject(policy))
	if policy.Status.Order == 0 && published(view, id) == nil {
		return nil
	}
	return c.engine.RemovePolicy(ctx, id)
}

// storedKeys lists this cluster's policies in the store. Its defaults are left out: they belong
// to the MeshFederation, and the sweep would remove them for having no RoutingPolicy. So are
// the kept fences that are still needed.
func storedKeys(view *reconcile.View) []types.NamespacedName {
	var out []types.NamespacedName
	for _, p := range view.Policies {
		if p.ID.Origin == view.Self && p.Heir == "" && p.ID != federation.DefaultsOf(view.Self) && !view.Fencing().FenceNeeded(&p.Policy) {
			out = append(out, types.NamespacedName{Namespace: p.ID.Namespace, Name: p.ID.Name})
		}
	}
	for id := range view.Revoked {
		if id.Namespace != "" && id != federation.DefaultsOf(view.Self) && id != federation.ExportRulesOf(view.Self) {
			out = append(out, types.NamespacedName{Namespace: id.Namespace, Name: id.Name})
		}
	}
	return out
}

// targeting lists the policies that name an import.
func (c *Controller) targeting(ctx context.Context, o client.Object) []ctrl.Request {
	var list api.RoutingPolicyList
	if err := c.client.List(ctx, &list, client.InNamespace(o.GetNamespace())); err != nil {
		return nil
	}
	var out []ctrl.Request
	for i := range list.Items {
		for _, ref := range list.Items[i].Spec.TargetRefs {
			if ref.Name == o.GetName() {
				out = append(out, ctrl.Request{NamespacedName: client.ObjectKeyFromObject(&list.Items[i])})
			}
		}
	}
	return out
}
