package drain

import (
	"context"
	"errors"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	ctrl "sigs.k8s.io/controller-runtime"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/controllers/runtime/publish"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// inactive returns a function that sets a drain's condition Active to False, and asks for another try unless again is 0.
func inactive(drain *api.Drain) func(reason, message string, again time.Duration) ctrl.Result {
	return func(reason, message string, again time.Duration) ctrl.Result {
		condition.False(&drain.Status.Conditions, api.ConditionActive, reason, message, drain.Generation)
		return ctrl.Result{RequeueAfter: again}
	}
}

// begin carries out the decision on a drain that is due: it waits, refuses it, or publishes it. left is the rest of its time.
func (c *Controller) begin(ctx context.Context, view *reconcile.View, drain *api.Drain, d federation.Drain, left time.Duration) ctrl.Result {
	no := inactive(drain)
	switch o := c.lookFirst(view, drain, d); o.reason {
	case api.ReasonPending:
		if !refused(drain) {
			condition.Unknown(&drain.Status.Conditions, api.ConditionActive, o.reason, o.message, drain.Generation)
		}
		return ctrl.Result{RequeueAfter: publish.LookAgain}
	case "":
		o.show(drain)
	default:
		if stored(view, d.ID) != nil { // of an earlier object of this name, which the sweep does not see
			if err := c.engine.RemoveDrain(ctx, d.ID); err != nil {
				return no(api.ReasonStoreUnreachable, "an earlier drain of this name must be removed from the policy store first: "+err.Error(), finalizer.Retry)
			}
		}
		if o.show(drain); !retried(drain) {
			return no(o.reason, o.message, 0)
		}
		c.planned.Store(drain.UID, c.now())
		return no(o.reason, o.message+"; it is tried again until its end", min(planEvery, left))
	}
	d.For = left
	known := view.Revision
	if drain.Spec.Force {
		known = 0 // nothing was planned
	}
	switch _, err := c.engine.SetDrain(ctx, d, known); {
	case errors.Is(err, policystore.ErrStale): // each of the two alone may leave a home, and both together none
		condition.Unknown(&drain.Status.Conditions, api.ConditionActive, api.ReasonPending, "another drain was created at the same time: checking this one's effect again", drain.Generation)
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	case errors.Is(err, engine.ErrPaced):
		condition.Unknown(&drain.Status.Conditions, api.ConditionActive, api.ReasonPending, err.Error(), drain.Generation)
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	case errors.Is(err, policystore.ErrForbidden):
		meta.RemoveStatusCondition(&drain.Status.Conditions, api.ConditionSafe) // so that it is not retried
		return no(api.ReasonForbidden, "the policy store does not let this cluster write drains, so nothing is drained: create the Drain in a cluster that may write policies: "+err.Error(), 0)
	case err != nil:
		return no(api.ReasonStoreUnreachable, "writing to the policy store failed and is retried: "+err.Error(), finalizer.Retry)
	}
	d = valueOf(view.Self, drain)
	c.draining(drain, d)
	return ctrl.Result{RequeueAfter: left}
}
