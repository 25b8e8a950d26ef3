package policy

import (
	"cmp"
	"context"
	"math"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	ctrl "sigs.k8s.io/controller-runtime"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/controllers/traffic/rule"
	"github.com/causeway-mesh/causeway/controllers/traffic/standing"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// publishAndSummarize is publish, deals with what that has refused, and sets the condition Ready by the same view.
func (c *Controller) publishAndSummarize(ctx context.Context, view *reconcile.View, policy *api.RoutingPolicy) (ctrl.Result, error) {
	c.recordRefusal(view, policy) // a stored status may have only the condition
	result, err := c.publish(ctx, view, policy)
	if err != nil {
		return result, err
	}
	c.recordRefusal(view, policy)
	tellRefusal(policy)
	refuseRelease(policy)
	if c.publishResidency(ctx, view, policy) {
		result.RequeueAfter = min(cmp.Or(result.RequeueAfter, finalizer.Retry), finalizer.Retry)
	}
	if list := &policy.Status.Conditions; c.merelyNotInForce(view, policy) {
		why := meta.FindStatusCondition(*list, api.ConditionAccepted).Message
		condition.True(list, api.ConditionReady, api.ReasonNotInForce, "not in force: "+why, policy.Generation)
	} else {
		summarize(policy)
	}
	return result, nil
}

// merelyNotInForce reports whether a policy is not accepted, and yet must not fail the release that has brought it:
// a chart reaches the clusters one by one, and a default may have no service left to decide.
func (c *Controller) merelyNotInForce(view *reconcile.View, policy *api.RoutingPolicy) bool {
	status := &policy.Status
	want, invalid := Wanted(view.Self, policy)
	if have := published(view, want.ID); have != nil {
		want.KeepImplicit(&have.Rules)
	}
	switch {
	case invalid != nil:
		return false
	case condition.Because(status.Conditions, api.ConditionAccepted, api.ReasonConflict): // it is published, so its residency rule applies
		want.Order = uint64(status.Order) //nolint:gosec // the store's number
		rolledBack := status.Rollout != nil && status.Rollout.Phase == string(federation.RolloutRolledBack)
		return !rolledBack && (!want.Active.IsSet() || isOpen(status.Active)) && !c.contradicted(view, &want)
	case view.NoAuthor && condition.Because(status.Conditions, api.ConditionAccepted, api.ReasonForbidden):
		want.Order = math.MaxUint64 // after all that are published
		misspelled := rule.UnknownRegions(view, rule.Places(want.Rules)) != "" || unknownWaves(view, want.Rollout) != "" || view.Fencing().RefusePolicy(&want).Unknown
		return !misspelled && !undone(view, &want) && c.restrictionsInForce(view, &want) && !c.contradicted(view, &want)
	}
	return false
}

func isOpen(active *api.ActiveStatus) bool { return active != nil && active.Phase == api.ActiveOpen }

// contradicted reports whether p loses a setting to an equally specific policy of another name.
func (c *Controller) contradicted(view *reconcile.View, p *federation.Policy) bool {
	others, exports := c.rivals(view, p)
	for _, ruling := range routing.Rulings(p, others, exports) {
		if rival := ruling.Contest(p).Rival; rival != nil && rival.ID.Name != p.ID.Name {
			return true
		}
	}
	return false
}

// undone reports whether an author has published the version that a copy asks for, and has undone it.
func undone(view *reconcile.View, want *federation.Policy) bool {
	return slices.ContainsFunc(newest(view, want.ID.Namespace), func(p *federation.Policy) bool {
		return p.ID.Name == want.ID.Name && p.Undo != 0 && p.Same(asPublishedBy(want.PolicyVersion, p))
	})
}

// restrictionsInForce reports whether an author's policy enforces the residency rule and the fence of a copy, if it has any.
func (c *Controller) restrictionsInForce(view *reconcile.View, want *federation.Policy) bool {
	if !want.Residency.Asks() && !want.Active.IsSet() {
		return true
	}
	return slices.ContainsFunc(view.Policies, func(p *reconcile.HeldPolicy) bool {
		if p.ID.Namespace != want.ID.Namespace || !p.Holds || rollout.Tightens(p.Version, want.PolicyVersion) {
			return false
		}
		return !p.Version.Residency.Tighter(want.Residency) && (!want.Active.IsSet() || isOpen(c.activeStatus(view, p)))
	})
}

// summarize sets the condition Ready: the newest spec is in force everywhere, and its active cluster serves.
func summarize(policy *api.RoutingPolicy) {
	status, list := &policy.Status, &policy.Status.Conditions
	accepted := meta.IsStatusConditionTrue(*list, api.ConditionAccepted) && meta.IsStatusConditionTrue(*list, api.ConditionPublished)
	active, rollout := status.Active, status.Rollout
	switch fenced, staged := accepted && policy.Spec.Active != nil, accepted && policy.Spec.Rollout != nil; {
	case fenced && active == nil:
		condition.Unknown(list, api.ConditionReady, api.ReasonPending, "the operator has not reported on the active cluster", policy.Generation)
	case fenced && active.Phase != api.ActiveOpen:
		condition.False(list, api.ConditionReady, string(active.Phase), active.Message, policy.Generation)
	case staged && (rollout == nil || len(status.History) == 0 || rollout.Generation != status.History[0].Generation || rollout.Phase == standing.PhasePending):
		condition.Unknown(list, api.ConditionReady, api.ReasonPending, "the rollout has not begun", policy.Generation)
	case staged && rollout.Phase != string(federation.RolloutCompleted):
		condition.False(list, api.ConditionReady, rollout.Phase, rollout.Message, policy.Generation)
	default:
		condition.Summarize(list, policy.Generation, api.ConditionAccepted, api.ConditionPublished)
	}
}
