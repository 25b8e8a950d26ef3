// Package policy publishes RoutingPolicies to the federation.
//
// It owns the status of RoutingPolicy and its finalizer, and tells the engine all residency rules in this cluster's objects. What a policy does to
// routing is federation/decide/routing's; how it looks in other clusters is
// controllers/traffic/effectivepolicy's.
//
// Reconcile is called by controller-runtime's workers, on the leader only, for one policy of a namespace at a time.
//
// Invariants:
//  1. A spec that is refused never replaces the published one. Its residency rule applies all the same: in this
//     cluster, and in every member if this cluster can write to the store.
//  2. status.publishedGeneration is the generation in force, whatever the spec says.
//  3. A policy is removed from the store before its object goes, unless the store
//     does not answer for finalizer.WithdrawWithin; the sweep removes it later then.
//     While the store forbids that, the object stays and says so.
//  4. A fence that must outlive its policy is kept by the store's writer, so it holds up no deletion.
//  5. A refused change of the active cluster is published only after a further change of spec.active.
package policy

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/controllers/runtime/publish"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/controllers/traffic/rule"
	"github.com/causeway-mesh/causeway/controllers/traffic/standing"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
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
	sweeps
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
	if e, enforces := c.engine.(residencyEngine); enforces {
		if err := (&localResidency{reader: c.client, engine: e}).register(mgr); err != nil {
			return fmt.Errorf("watching residency rules: %w", err)
		}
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
			c.noteSwept(view, idOf(view, key)) // before any view shows that the policy has gone
			return c.remove(ctx, view, idOf(view, key))
		},
	}
}

// withdraw takes a deleted policy out of force, unless it was never published.
func (c *Controller) withdraw(ctx context.Context, view *reconcile.View, policy *api.RoutingPolicy) error {
	id := idOf(view, client.ObjectKeyFromObject(policy))
	if policy.Status.Order == 0 && published(view, id) == nil && published(view, federation.UnacceptedOf(id)) == nil {
		return nil
	}
	err := c.remove(ctx, view, id)
	if err == nil {
		c.noteWithdrawn(view, id)
	}
	return err
}

// storedKeys lists this cluster's policies in the store. Its defaults are left out: they belong
// to the MeshFederation, and the sweep would remove them for having no RoutingPolicy. So are
// the kept fences that are still needed.
func storedKeys(view *reconcile.View) []types.NamespacedName {
	var out []types.NamespacedName
	for _, p := range view.Policies {
		if p.ID.Origin == view.Self && p.Heir == "" && p.ID != federation.DefaultsOf(view.Self) && !view.Fencing().FenceNeeded(&p.Policy) {
			out = append(out, keyOf(p.ID))
		}
	}
	for id := range view.Revoked {
		if id.Namespace != "" && id != federation.DefaultsOf(view.Self) && id != federation.ExportRulesOf(view.Self) {
			out = append(out, keyOf(id))
		}
	}
	return out
}

// keyOf names the object that a stored policy comes from.
func keyOf(id federation.PolicyID) types.NamespacedName {
	id, _ = id.Unaccepted()
	return types.NamespacedName{Namespace: id.Namespace, Name: id.Name}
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

// judgeCopy writes the status of a policy in a cluster that is no author. One application's chart puts the same policy
// into every cluster, so a copy of an author's policy is as healthy as that one.
func (c *Controller) judgeCopy(view *reconcile.View, policy *api.RoutingPolicy, want federation.Policy, invalid error) {
	status, why := &policy.Status, view.NotAnAuthor()
	for _, p := range view.Policies {
		if p.ID.Namespace != want.ID.Namespace || p.ID.Name != want.ID.Name {
			continue
		}
		want.Active.Halted = want.Active.Paused && p.Active.Halted
		others, exports := c.rivals(view, &p.Policy)
		switch winner := standing.Among(others, exports, &p.Policy).Winner; {
		case invalid != nil || !p.Same(asPublishedBy(want.PolicyVersion, &p.Policy)) || !reflect.DeepEqual(p.Rollout, want.Rollout) || p.Undo != 0:
			why = fmt.Sprintf("%s, and this copy differs from the RoutingPolicy %s/%s of cluster %s", view.NotAnAuthor(), p.ID.Namespace, p.ID.Name, p.ID.Origin)
		case winner != nil:
			why = fmt.Sprintf("%s, and the policy %s overrides this copy's original in cluster %s", view.NotAnAuthor(), winner.ID, p.ID.Origin)
		default:
			message := fmt.Sprintf("equals the policy of cluster %s, which is in force; a change takes effect when it is applied there", p.ID.Origin)
			condition.True(&status.Conditions, api.ConditionAccepted, api.ReasonCopy, message, policy.Generation)
			condition.True(&status.Conditions, api.ConditionPublished, api.ReasonCopy, message, policy.Generation)
			show(status, p)
			status.Active = c.activeStatus(view, p)
			return
		}
	}
	forbidden(status, policy.Generation, why)
}

// superseded handles a policy that another author has adopted or deleted, and reports whether it is one. The
// condition is written first and the value deleted afterwards, because the charter forgets a revocation with
// its value. The policy then stays out of force until its spec changes.
func (c *Controller) superseded(ctx context.Context, view *reconcile.View, policy *api.RoutingPolicy) (ctrl.Result, bool) {
	id, status := idOf(view, client.ObjectKeyFromObject(policy)), &policy.Status
	by, revoked := view.Revoked[id]
	if !revoked && published(view, id) == nil { // the store may have only its residency rule
		by, revoked = view.Revoked[federation.UnacceptedOf(id)]
	}
	accepted := meta.FindStatusCondition(status.Conditions, api.ConditionAccepted)
	switch noted := accepted != nil && accepted.Reason == api.ReasonSuperseded; {
	case revoked && noted || noted && accepted.ObservedGeneration == policy.Generation && published(view, federation.UnacceptedOf(id)) != nil:
		_ = c.remove(ctx, view, id) // the next look tries again
	case revoked:
		message := fmt.Sprintf("cluster %s has adopted or deleted this policy, and it is not in force: delete it, or change its spec to publish it anew", by)
		condition.False(&status.Conditions, api.ConditionAccepted, api.ReasonSuperseded, message, policy.Generation)
		condition.False(&status.Conditions, api.ConditionPublished, api.ReasonNotAccepted, "not published: see the condition Accepted", policy.Generation)
		note(status, federation.Policy{})
		show(status, nil)
		status.Active = nil
		meta.RemoveStatusCondition(&status.Conditions, api.ConditionFenceSafe)
	default:
		return ctrl.Result{}, noted && accepted.ObservedGeneration == policy.Generation
	}
	return ctrl.Result{RequeueAfter: finalizer.Retry}, true
}

var _ unacceptedEngine = (*engine.Engine)(nil)

// tellUnaccepted goes by the cached status, each change of which causes a Reconcile.
func (c *Controller) tellUnaccepted(ctx context.Context, key types.NamespacedName) {
	e, tells := c.engine.(unacceptedEngine)
	var policy api.RoutingPolicy
	if tells && client.IgnoreNotFound(c.client.Get(ctx, key, &policy)) == nil {
		out := federation.UnacceptedPolicy{Namespace: key.Namespace, Name: key.Name, Message: mistakeIn(&policy)}
		for _, ref := range policy.Spec.TargetRefs {
			out.Targets = append(out.Targets, ref.Name)
		}
		e.SetUnaccepted(out)
	}
}

// mistakeIn is the message of a policy that is not accepted for what its spec says, or for the cluster that it is in.
// The messages of other reasons stay in this cluster, because they may name its pods.
func mistakeIn(policy *api.RoutingPolicy) string {
	mistakes := []string{api.ReasonUnknownRegion, api.ReasonUnknownCluster, api.ReasonInvalid, api.ReasonForbidden}
	c := meta.FindStatusCondition(policy.Status.Conditions, api.ConditionAccepted)
	if c == nil || c.Status != metav1.ConditionFalse || !slices.Contains(mistakes, c.Reason) || meta.IsStatusConditionTrue(policy.Status.Conditions, api.ConditionReady) {
		return ""
	}
	return c.Message
}

// SpecOf is the inverse of Wanted for one version of a policy. It has no rollout plan.
func SpecOf(p federation.Policy) api.RoutingPolicySpec {
	spec := api.RoutingPolicySpec{RoutingRules: rule.Spec(p.Rules), Active: activeSpec(p.Active), Failback: failbackSpec(&p), Near: nearSpec(&p)}
	writeReset(&spec, &p.Rules)
	for _, t := range p.Targets {
		spec.TargetRefs = append(spec.TargetRefs, api.LocalPolicyTargetReference{Name: t.Name})
	}
	if p.Scope == federation.ScopeLabels || p.Scope == federation.ScopeNamespace {
		spec.TargetSelector = &api.TargetSelector{MatchLabels: p.Labels}
	}
	return spec
}

// unacceptedEngine is an Engine that tells the other members of mistakes in policies, as federation/engine's does.
type unacceptedEngine interface {
	SetUnaccepted(federation.UnacceptedPolicy)
	ForgetUnaccepted()
}
