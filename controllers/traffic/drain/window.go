package drain

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/applied"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// maxLength bounds a drain that has an end.
const maxLength = 720 * time.Hour

// planEvery is how often a window is planned while it waits, or is tried after a refusal.
const planEvery = 10 * time.Second

// window returns when a drain begins and ends; a zero end is none.
func window(drain *api.Drain) (begins, ends time.Time) {
	begins = cmp.Or(drain.Spec.From, &drain.CreationTimestamp).Time
	switch {
	case drain.Spec.Until != nil:
		ends = drain.Spec.Until.Time
	case drain.Spec.For != nil:
		ends = begins.Add(drain.Spec.For.Duration)
	}
	return begins, ends
}

// expires says whether a drain has ended, and when it is deleted. One from a manifest stays: the next sync would start it again.
func (c *Controller) expires(ctx context.Context, drain *api.Drain) (time.Time, bool) {
	if drain.Status.EndedAt == nil || drain.Status.ObservedGeneration != drain.Generation {
		return time.Time{}, false
	}
	at := drain.Status.EndedAt.Add(KeptFor)
	if c.now().Before(at) {
		return at, true
	}
	if uid, _ := c.applied.Load(drain.Name); uid == drain.UID {
		return at, false
	}
	var whole api.Drain
	err := c.reader.Get(ctx, client.ObjectKeyFromObject(drain), &whole)
	if applied.FromManifest(whole.ObjectMeta) {
		c.applied.Store(drain.Name, drain.UID)
		return at, false
	}
	return at, err == nil
}

// summarize sets the condition Ready: the drain does what its spec asks for at this time.
func summarize(drain *api.Drain) {
	list := &drain.Status.Conditions
	drain.Status.ObservedGeneration = drain.Generation
	if condition.Because(*list, api.ConditionActive, api.ReasonScheduled, api.ReasonEnded) {
		active := meta.FindStatusCondition(*list, api.ConditionActive)
		condition.True(list, api.ConditionReady, active.Reason, active.Message, drain.Generation)
		return
	}
	condition.Summarize(list, drain.Generation, api.ConditionActive)
}

// judgeCopy writes the status of a drain in a cluster that is no author.
func judgeCopy(view *reconcile.View, drain *api.Drain, d federation.Drain) {
	if held := inForce(view, d); held != nil {
		condition.True(&drain.Status.Conditions, api.ConditionActive, api.ReasonCopy, fmt.Sprintf("equals the drain of cluster %s, which is in force", held.ID.Origin), drain.Generation)
		return
	}
	condition.False(&drain.Status.Conditions, api.ConditionActive, api.ReasonForbidden, view.NotAnAuthor()+", so nothing is drained: create the Drain in a cluster that is", drain.Generation)
}

// await writes the status of a drain that has not begun. A misspelled place is told now, and not when the work begins.
func (c *Controller) await(ctx context.Context, view *reconcile.View, drain *api.Drain, d federation.Drain) ctrl.Result {
	reason, message := api.ReasonScheduled, fmt.Sprintf("the drain of %s begins at %s", d.Place(), drain.Spec.From.UTC().Format(time.RFC3339))
	if why := unknownPlace(view, d); why != "" {
		reason, message = api.ReasonUnknownPlace, why
	} else if view.NoAuthor {
		message += ", if an author has it too: " + view.NotAnAuthor()
	}
	condition.False(&drain.Status.Conditions, api.ConditionActive, reason, message, drain.Generation)
	if stored(view, d.ID) != nil && c.engine.RemoveDrain(ctx, d.ID) != nil { // it is of an earlier object of this name
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	}
	if !view.NoAuthor && c.planDue(drain) {
		if _, o := c.foresee(view, drain, d, c.earlierWindows(ctx, view, drain)...); o.reason != api.ReasonPending {
			o.show(drain)
			c.planned.Store(drain.UID, c.now())
		}
	}
	return ctrl.Result{RequeueAfter: min(max(drain.Spec.From.Sub(c.now()), time.Millisecond), planEvery)}
}

// earlierWindows are this cluster's other waiting drains that will be in force when one begins.
func (c *Controller) earlierWindows(ctx context.Context, view *reconcile.View, drain *api.Drain) (out []federation.Drain) {
	var list api.DrainList
	_ = c.cache.List(ctx, &list) // without them the warning is only less complete
	for i := range list.Items {
		other := &list.Items[i]
		begins, ends := window(other)
		overlaps := !begins.After(drain.Spec.From.Time) && (ends.IsZero() || ends.After(drain.Spec.From.Add(handover)))
		if overlaps && other.Name != drain.Name && condition.Because(other.Status.Conditions, api.ConditionActive, api.ReasonScheduled) {
			out = append(out, valueOf(view.Self, other))
		}
	}
	return out[:min(len(out), plan.MaxPolicies-1)]
}

// planDue says whether a window that waits or was refused is to be planned again.
func (c *Controller) planDue(drain *api.Drain) bool {
	last, _ := c.planned.Load(drain.UID)
	at, known := last.(time.Time)
	begins, _ := window(drain)
	every := max(planEvery, begins.Sub(c.now())/1000) // ten minutes for a window that is a week ahead
	return !known || c.now().Sub(at) >= every || meta.FindStatusCondition(drain.Status.Conditions, api.ConditionSafe) == nil
}

// retried says whether a refused drain is a window with an end. A stored refusal may lack the
// condition Safe, and that drain must not begin with an upgrade.
func retried(drain *api.Drain) bool {
	isWindow := drain.Spec.Until != nil || drain.Spec.From != nil && drain.Spec.For != nil
	return isWindow && meta.FindStatusCondition(drain.Status.Conditions, api.ConditionSafe) != nil
}

// unknownPlace says that no member is in a drain's region or cluster; "" if one is.
func unknownPlace(view *reconcile.View, d federation.Drain) string {
	if why := view.UnknownPlace(d); why != "" {
		return why + ", and create the Drain again"
	}
	return ""
}
