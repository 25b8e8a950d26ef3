package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/controllers/runtime/publish"
	"github.com/causeway-mesh/causeway/controllers/traffic/rule"
	"github.com/causeway-mesh/causeway/controllers/traffic/standing"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// publish checks a policy, publishes it if it is new, and writes the outcome into
// its status (in memory).
func (c *Controller) publish(ctx context.Context, view *reconcile.View, policy *api.RoutingPolicy) (ctrl.Result, error) {
	status, generation := &policy.Status, policy.Generation
	status.ObservedGeneration = generation
	tellBypasses(view, policy)
	warnBurning(view, policy)
	if result, is := c.superseded(ctx, view, policy); is {
		return result, nil
	}
	want, invalid := Wanted(view.Self, policy)
	if err := c.resolve(ctx, view, policy, want.Residency); err != nil {
		return ctrl.Result{}, err
	}
	have := published(view, want.ID)
	if view.NameConflict != "" {
		have = nil // the other cluster's
	}
	var stored *federation.Policy
	if have != nil {
		stored = &have.Policy
		note(status, have.Policy)
		want.KeepImplicit(&have.Rules)
	}
	if view.StoreSynced {
		c.warnIneffective(view, policy, want)
	}
	if have != nil || view.StoreSynced {
		show(status, have)
		status.Active = c.activeStatus(view, have)
		fenceSafety(view, policy, have, want.Targets)
	}
	stale := ""
	if view.StoreSynced {
		stale = cmp.Or(view.Fencing().PlacePromotion(&want), halfReverted(policy))
		if status.RefusedPromotion != nil && changeOfActive(view, &want).inForce() { // another author has made that promotion
			status.RefusedPromotion = nil
		}
	} else if have != nil {
		want.Active.Halted, want.ActiveInstance = want.Active.Paused && have.Active.Halted, have.ActiveInstance
		want.Active.Unnumbered = have.Active.Unnumbered && want.Active.Promotion == 1
	}
	if have == nil && view.StoreSynced { // withdrawn meanwhile: nothing of it is in force
		note(status, federation.Policy{})
	}
	fault, result := steer(&want, policy, stored, invalid), c.release(view, policy, &want, stored)
	status.RefusedUndo = refusedUndo(policy, stored)
	inStore := have != nil && same(have.Policy, want)
	if !view.Configured || view.Self == "" {
		condition.Unknown(&status.Conditions, api.ConditionAccepted, api.ReasonPending, "waits for a MeshFederation of this cluster to be in force", generation)
		condition.False(&status.Conditions, api.ConditionPublished, api.ReasonNotConfigured, "waits for a MeshFederation of this cluster to be in force", generation)
		return ctrl.Result{}, nil
	}
	if view.NoAuthor {
		c.judgeCopy(view, policy, want, invalid)
		return ctrl.Result{}, nil
	}
	if !view.StoreSynced && inStore { // as it was kept; the store will tell whether that is so still
		held(status, generation)
		return ctrl.Result{RequeueAfter: finalizer.Retry}, nil
	}
	if !view.StoreSynced {
		condition.Unknown(&status.Conditions, api.ConditionAccepted, api.ReasonPending, "the regions of the federation are not known yet: the policy store has not been read", generation)
		condition.False(&status.Conditions, api.ConditionPublished, api.ReasonStoreUnreachable, unreachable(view, nil), generation)
		return ctrl.Result{RequeueAfter: finalizer.Retry}, nil
	}
	if inStore {
		held(status, generation)
	}
	against := c.objectionTo(view, policy, proposal{want: &want, have: stored, invalid: fault, stale: stale})
	if against.reason == api.ReasonPending {
		condition.Unknown(&status.Conditions, api.ConditionAccepted, against.reason, against.message, generation)
		if !inStore {
			condition.Unknown(&status.Conditions, api.ConditionPublished, against.reason, staysInForce(status), generation)
		}
		return ctrl.Result{RequeueAfter: publish.LookAgain}, nil
	}
	if against.reason != "" && !against.partial {
		return c.notAccepted(ctx, view, policy, have, against.reason, against.message), nil
	}
	if !inStore {
		got, err := c.engine.SetPolicy(ctx, want)
		if err != nil {
			return c.refused(view, status, generation, err), nil
		}
		note(status, got)
		show(status, anew(have, got))
		if have == nil || have.Active != got.Active || have.ActiveInstance != got.ActiveInstance {
			status.Active = nil // until the view has this version
		}
		held(status, generation)
	}
	if against.partial {
		condition.False(&status.Conditions, api.ConditionAccepted, against.reason, against.message+restInForce, generation)
		return result, nil
	}
	want.Order = uint64(status.Order)
	others, exports := c.rivals(view, &want)
	among := standing.Among(others, exports, &want)
	if loss := conflict(among, want); loss != "" {
		if status.Active != nil {
			loss += "; its active cluster applies all the same"
		}
		condition.False(&status.Conditions, api.ConditionAccepted, api.ReasonConflict, loss, generation)
		return result, nil
	}
	condition.True(&status.Conditions, api.ConditionAccepted, api.ReasonAccepted, whereItHolds(published(view, want.ID), view.RefusedBy[want.ID])+among.Exceptions(), generation)
	return result, nil
}

// whereItHolds says in whom an accepted policy is in force. have is nil if the store has not told
// of it yet.
func whereItHolds(have *reconcile.HeldPolicy, refused []rollout.Refusal) string {
	text := "in force in every member of the federation"
	if have != nil {
		switch phase := have.Standing.Phase; {
		case have.Undo != 0 || phase == federation.RolloutRolledBack:
			text = fmt.Sprintf("generation %d was rolled back: see status.rollout and status.history", have.Generation)
		case have.Rollout != nil && phase != federation.RolloutCompleted:
			text = "being rolled out to the members of the federation: see status.rollout"
		}
	}
	if len(refused) == 0 {
		return text
	}
	var by []string
	for _, r := range refused {
		by = append(by, fmt.Sprintf("%s (%s: %s)", r.Cluster, r.Reason, r.Message))
	}
	return text + "; not followed by " + federation.Abridge(by, ", ", maxRefusers)
}

// maxRefusers is how many members a condition names.
const maxRefusers = 5

// notAccepted tells why the newest spec is not published. What a person has said of the rollout
// that is under way is published all the same.
func (c *Controller) notAccepted(ctx context.Context, view *reconcile.View, policy *api.RoutingPolicy, have *reconcile.HeldPolicy, reason, fault string) ctrl.Result {
	status, generation, result := &policy.Status, policy.Generation, ctrl.Result{}
	inStore, unwritten := false, false
	if have != nil {
		said, err := spoken(have.Policy, policy)
		if err != nil && !strings.Contains(fault, err.Error()) {
			fault += "; " + err.Error()
		}
		if said.Hold != have.Hold || said.Undo != have.Undo {
			said, err = c.engine.SetPolicy(ctx, said)
			if unwritten = err != nil; unwritten {
				result = c.refused(view, status, generation, err)
			} else {
				note(status, said)
				show(status, anew(have, said))
			}
		}
		want, _ := Wanted(view.Self, policy) // the store may have an earlier object's version of the same generation
		inStore = have.Observed == generation && !tightens(have, &want)
	}
	if inStore && (reason == api.ReasonInvalid || reason == api.ReasonUnknownRegion) {
		fault += restInForce
	}
	condition.False(&status.Conditions, api.ConditionAccepted, reason, fault, generation)
	switch {
	case unwritten: // as refused has said
	case inStore:
		held(status, generation)
	default:
		condition.False(&status.Conditions, api.ConditionPublished, api.ReasonNotAccepted, staysInForce(status), generation)
	}
	return result
}

// anew is a policy that has just been published: what held of it holds on, until the store tells
// otherwise. Whoever waits for the new version must not take the old one for it.
func anew(have *reconcile.HeldPolicy, got federation.Policy) *reconcile.HeldPolicy {
	out := &reconcile.HeldPolicy{Policy: got}
	if have != nil {
		out.Version, out.Holds, out.Standing = have.Version, have.Holds, have.Standing
	}
	return out
}

// forbidden says that this cluster has no authority to author policies.
func forbidden(status *api.RoutingPolicyStatus, generation int64, why string) {
	condition.False(&status.Conditions, api.ConditionAccepted, api.ReasonForbidden,
		why+": apply the policy in a cluster that may author policies, or make this cluster an author", generation)
	condition.False(&status.Conditions, api.ConditionPublished, api.ReasonNotAccepted, staysInForce(status), generation)
}

// held says that the newest spec is in the store.
func held(status *api.RoutingPolicyStatus, generation int64) {
	condition.True(&status.Conditions, api.ConditionPublished, api.ReasonPublished,
		fmt.Sprintf("in the policy store at revision %d", status.Revision), generation)
}

// refused tells why the store did not take a policy. Only what another try cannot
// change is the policy's own fault.
func (c *Controller) refused(view *reconcile.View, status *api.RoutingPolicyStatus, generation int64, err error) ctrl.Result {
	if errors.Is(err, policystore.ErrForbidden) {
		forbidden(status, generation, "the policy store does not let this cluster write policies ("+err.Error()+")")
		return ctrl.Result{RequeueAfter: finalizer.ForbiddenRetry}
	}
	if errors.Is(err, policystore.ErrStale) { // the view lacks our last promotion, and brings the verdict with it
		condition.Unknown(&status.Conditions, api.ConditionAccepted, api.ReasonPending, "the policy store has a newer promotion than this operator has read", generation)
		condition.Unknown(&status.Conditions, api.ConditionPublished, api.ReasonPending, staysInForce(status), generation)
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	}
	if errors.Is(err, engine.ErrPaced) {
		condition.Unknown(&status.Conditions, api.ConditionPublished, api.ReasonPending, err.Error(), generation)
		condition.True(&status.Conditions, api.ConditionAccepted, api.ReasonAccepted, "takes effect once it is published", generation)
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	}
	if errors.Is(err, policystore.ErrTooLarge) || errors.Is(err, policystore.ErrInvalid) {
		condition.False(&status.Conditions, api.ConditionAccepted, api.ReasonInvalid, "the policy store refused the policy: "+err.Error(), generation)
		condition.False(&status.Conditions, api.ConditionPublished, api.ReasonNotAccepted, staysInForce(status), generation)
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	}
	condition.False(&status.Conditions, api.ConditionPublished, api.ReasonStoreUnreachable, unreachable(view, err), generation)
	condition.True(&status.Conditions, api.ConditionAccepted, api.ReasonAccepted, "takes effect once it is published", generation)
	return ctrl.Result{RequeueAfter: finalizer.Retry}
}

// resolve sets ResolvedRefs: a warning only. A place that nobody stands in is one too: to refuse
// it would keep a looser residency in force.
func (c *Controller) resolve(ctx context.Context, view *reconcile.View, policy *api.RoutingPolicy, asks federation.Residency) error {
	missing, err := c.missing(ctx, policy)
	if err != nil {
		return err
	}
	unplaced := ""
	if view.Configured {
		unplaced = asks.UnknownPlaces(view.Locations, view.Registered())
	}
	conditions, generation := &policy.Status.Conditions, policy.Generation
	switch {
	case unplaced != "" && missing != "":
		condition.False(conditions, api.ConditionResolvedRefs, api.ReasonUnknownPlace, unplaced+"; "+missing, generation)
	case unplaced != "":
		condition.False(conditions, api.ConditionResolvedRefs, api.ReasonUnknownPlace, unplaced, generation)
	case missing != "":
		condition.False(conditions, api.ConditionResolvedRefs, api.ReasonTargetNotFound, missing, generation)
	case policy.Spec.TargetSelector != nil:
		condition.True(conditions, api.ConditionResolvedRefs, api.ReasonResolvedRefs, "it names no service: its selector chooses among those that are exported", generation)
	default:
		condition.True(conditions, api.ConditionResolvedRefs, api.ReasonResolvedRefs, "every target exists", generation)
	}
	return nil
}

// missing says which targets do not exist here; "" is none.
func (c *Controller) missing(ctx context.Context, policy *api.RoutingPolicy) (string, error) {
	var names []string
	for _, ref := range policy.Spec.TargetRefs {
		var found mcs.ServiceImport
		err := c.client.Get(ctx, types.NamespacedName{Namespace: policy.Namespace, Name: ref.Name}, &found)
		if apierrors.IsNotFound(err) {
			names = append(names, fmt.Sprintf("%q", ref.Name))
		} else if err != nil {
			return "", err
		}
	}
	if len(names) == 0 {
		return "", nil
	}
	return fmt.Sprintf("no ServiceImport %s in namespace %q: export the Service in some cluster, or correct spec.targetRefs",
		strings.Join(names, ", "), policy.Namespace), nil
}

func note(status *api.RoutingPolicyStatus, p federation.Policy) {
	status.Order, status.Revision, status.PublishedGeneration = int64(p.Order), int64(p.Revision), p.Observed
}

func staysInForce(status *api.RoutingPolicyStatus) string {
	if status.PublishedGeneration == 0 {
		return "not published: see the condition Accepted"
	}
	return fmt.Sprintf("not published: see the condition Accepted; generation %d stays in force", status.PublishedGeneration)
}

func unreachable(view *reconcile.View, err error) string {
	text := "the policy store cannot be written now; it is tried again, and what was published stays in force"
	switch {
	case view.NameConflict != "":
		text += ": " + view.NameConflict
	case !view.Store.Connected && view.Store.Message != "":
		text += ": " + view.Store.Message
	case err != nil:
		text += ": " + err.Error()
	}
	return text
}

// Wanted translates a RoutingPolicy of the cluster self into the federation's value. An
// error says what cannot be meant; the rest stands all the same. The operator calls it
// too, to plan.
func Wanted(self federation.ClusterName, policy *api.RoutingPolicy) (federation.Policy, error) {
	p := federation.Policy{ID: federation.PolicyID{Origin: self, Namespace: policy.Namespace, Name: policy.Name}}
	p.Generation, p.Observed = policy.Generation, policy.Generation
	for _, ref := range policy.Spec.TargetRefs {
		p.Targets = append(p.Targets, federation.ServiceName{Namespace: policy.Namespace, Name: ref.Name})
	}
	if selector := policy.Spec.TargetSelector; selector != nil {
		p.Scope, p.Labels = federation.ScopeLabels, selector.MatchLabels
		if len(selector.MatchLabels) == 0 {
			p.Scope, p.Labels = federation.ScopeNamespace, nil
		}
	}
	var faults [4]error
	p.Rules, faults[0] = rule.Of(policy.Spec.RoutingRules)
	p.Active = activeOf(policy.Spec.Active)
	p.Near = nearOf(policy.Namespace, policy.Spec.Near)
	p.HoldAfter, p.Release = failbackOf(policy.Spec.Failback)
	p.Reset, faults[3] = resetOf(policy, &p.Rules)
	if a := policy.Spec.Active; a != nil && a.Promotion < 0 { // how package lenient reads one that overflows
		faults[2] = fmt.Errorf("spec.active.promotion must lie between 1 and %d: choose the next number", federation.MaxPromotion)
	}
	p.Rollout, faults[1] = plan(policy.Spec.Rollout)
	p.Hold = policy.Annotations[api.AnnotationRolloutHold] == "true"
	return p, errors.Join(faults[:]...)
}

func idOf(view *reconcile.View, key types.NamespacedName) federation.PolicyID {
	return federation.PolicyID{Origin: view.Self, Namespace: key.Namespace, Name: key.Name}
}

// published is what the store holds of a policy.
func published(view *reconcile.View, id federation.PolicyID) *reconcile.HeldPolicy {
	for _, p := range view.Policies {
		if p.ID == id && p.Heir == "" {
			return p
		}
	}
	return nil
}

func same(have, want federation.Policy) bool {
	return have.Observed == want.Observed && have.Same(want.PolicyVersion) && have.Undo == want.Undo &&
		have.Hold == want.Hold && have.Release == want.Release && have.ActiveInstance == want.ActiveInstance && reflect.DeepEqual(have.Rollout, want.Rollout)
}

// newest are the newest versions of a namespace's policies that count.
func newest(view *reconcile.View, namespace string) []*federation.Policy {
	var out []*federation.Policy
	for _, p := range view.Policies {
		if p.ID.Namespace == namespace {
			out = append(out, &p.Policy)
		}
	}
	return out
}

// conflict names who decides in the place of p. The same rules are no conflict: their
// authors are co-authors. What lost itself overrides nothing.
func conflict(among standing.Contest, p federation.Policy) string {
	switch winner := among.Winner; {
	case winner == nil:
		return ""
	case among.Narrower:
		return fmt.Sprintf("more specific policies override it for all its targets, such as %s for ServiceImport %q; its residency rules still apply",
			winner.ID, among.Lost[0].Name)
	case len(among.Settings) > 0:
		return fmt.Sprintf("ServiceImport %q takes %s from the older policy %s (order %d, this one has %d): remove it from one of the two; the other settings of this policy apply",
			among.Lost[0].Name, federation.Abridge(among.Settings, ", ", len(among.Settings)), winner.ID, winner.Order, p.Order)
	default:
		return fmt.Sprintf("ServiceImport %q follows the older policy %s (order %d, this one has %d): change that one, or delete one of the two; `causewayctl policy delete` deletes another author's",
			among.Lost[0].Name, winner.ID, winner.Order, p.Order)
	}
}
