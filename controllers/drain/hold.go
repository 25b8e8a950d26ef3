package drain

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/condition"
	"github.com/causeway-mesh/causeway/controllers/finalizer"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/plan"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// valueOf translates a Drain of the cluster self into the federation's value.
func valueOf(self federation.ClusterName, drain *api.Drain) federation.Drain {
	d := federation.Drain{
		ID:     federation.PolicyID{Origin: self, Name: drain.Name},
		Region: federation.Region(drain.Spec.Region), Cluster: federation.ClusterName(drain.Spec.Cluster),
		By: drain.Spec.By, Why: drain.Spec.Why,
	}
	if z := drain.Spec.Zone; z != nil {
		d.Zone, d.Cluster = federation.Zone(z.Name), federation.ClusterName(z.Cluster)
	}
	if s := drain.Spec.Service; s != nil {
		d.Service = federation.ServiceName{Namespace: s.Namespace, Name: s.Name}
	}
	if begins, ends := window(drain); !ends.IsZero() {
		d.For = max(ends.Sub(begins), 0)
	}
	return d
}

// hold publishes a drain if it is new, ends it if its time is over, and writes the outcome
// into its status (in memory).
func (c *Controller) hold(ctx context.Context, view *engine.View, drain *api.Drain) ctrl.Result {
	no := func(reason, message string, again time.Duration) ctrl.Result {
		condition.False(&drain.Status.Conditions, api.ConditionActive, reason, message, drain.Generation)
		return ctrl.Result{RequeueAfter: again}
	}
	d := valueOf(view.Self, drain)
	held := stored(view, d.ID)
	left := time.Duration(0)
	begins, ends := window(drain)
	if !ends.IsZero() {
		drain.Status.EndsAt = &metav1.Time{Time: ends}
		left = ends.Sub(c.now())
	}
	switch {
	case drain.Status.EndedAt != nil:
		return ctrl.Result{}
	case !view.Configured || view.Self == "" || !view.StoreSynced:
		condition.Unknown(&drain.Status.Conditions, api.ConditionActive, api.ReasonPending, "waits until this cluster has read the policy store: "+view.Store.Message, drain.Generation)
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	case condition.Because(drain.Status.Conditions, api.ConditionActive, api.ReasonSuperseded): // noted first: the revocation goes with the value
		if c.engine.RemoveDrain(ctx, d.ID) != nil {
			return ctrl.Result{RequeueAfter: finalizer.Retry}
		}
		drain.Status.EndedAt = &metav1.Time{Time: c.now()}
		return ctrl.Result{RequeueAfter: KeptFor}
	case view.Revoked[d.ID] != "":
		return no(api.ReasonSuperseded, fmt.Sprintf("cluster %s has ended the drain: traffic comes back to %s", view.Revoked[d.ID], d.Place()), finalizer.Retry)
	case !ends.IsZero() && left <= 0:
		if err := c.engine.RemoveDrain(ctx, d.ID); err != nil && !view.NoAuthor {
			return no(api.ReasonStoreUnreachable, "the drain has expired, and every member ends it by itself; retrying its removal from the policy store: "+err.Error(), finalizer.Retry)
		}
		drain.Status.EndedAt = &metav1.Time{Time: c.now()}
		return no(api.ReasonEnded, fmt.Sprintf("the drain has expired after %s: traffic comes back to %s", d.For, d.Place()), KeptFor)
	case d.For > maxLength:
		return no(api.ReasonInvalid, "the drain would last longer than 720h, so nothing is drained: create it again with an earlier spec.until, or without an end", 0)
	case drain.Spec.From != nil && c.now().Before(begins):
		return c.await(ctx, view, drain, d)
	case view.NoAuthor:
		judgeCopy(view, drain, d)
		return ctrl.Result{RequeueAfter: left}
	case held != nil && same(held.Drain, d) && !held.Holds:
		return no(api.ReasonPending, "the drain is published but not in force: "+held.Why, finalizer.Retry)
	case held != nil && same(held.Drain, d):
		c.draining(drain, d)
		return ctrl.Result{RequeueAfter: left}
	case refused(drain):
		return ctrl.Result{} // once and for all
	}
	switch reason, message := c.refusal(view, d, drain.Spec.Force); {
	case reason == api.ReasonPending:
		condition.Unknown(&drain.Status.Conditions, api.ConditionActive, reason, message, drain.Generation)
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	case reason != "" && held != nil: // of an earlier object of this name, which the sweep does not see
		if err := c.engine.RemoveDrain(ctx, d.ID); err != nil {
			return no(api.ReasonStoreUnreachable, "an earlier drain of this name must be removed from the policy store first: "+err.Error(), finalizer.Retry)
		}
		return no(reason, message, 0)
	case reason != "":
		return no(reason, message, 0)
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
	case errors.Is(err, policystore.ErrForbidden):
		return no(api.ReasonForbidden, "the policy store does not let this cluster write drains, so nothing is drained: create the Drain in a cluster that may write policies: "+err.Error(), 0)
	case err != nil:
		return no(api.ReasonStoreUnreachable, "writing to the policy store failed and is retried: "+err.Error(), finalizer.Retry)
	}
	d = valueOf(view.Self, drain)
	c.draining(drain, d)
	return ctrl.Result{RequeueAfter: left}
}

// same says whether two drains ask for the same: the store may hold that of an earlier object
// of the name.
func same(a, b federation.Drain) bool {
	a.For, a.Revision, b.For, b.Revision = 0, 0, 0, 0 // what is left of its time is published
	return a == b
}

// draining says that a drain holds, with who asked and why: the event is the audit's.
func (c *Controller) draining(drain *api.Drain, d federation.Drain) {
	message := fmt.Sprintf("%s asked for it: new connections to %s go elsewhere", d.By, d.Place())
	if d.For > 0 {
		message += fmt.Sprintf(", for %s", d.For)
	}
	if d.Why != "" {
		message += "; " + d.Why
	}
	condition.True(&drain.Status.Conditions, api.ConditionActive, api.ReasonDraining, message, drain.Generation)
}

// refused says whether a drain was not let through. It does not begin later by itself, when
// nobody looks.
func refused(drain *api.Drain) bool {
	return condition.Because(drain.Status.Conditions, api.ConditionActive, api.ReasonHomeless, api.ReasonUnknownPlace, api.ReasonInvalid, api.ReasonForbidden)
}

// refusal says what stands against a new drain; "" is nothing.
func (c *Controller) refusal(view *engine.View, d federation.Drain, force bool) (reason, message string) {
	if why := unknownPlace(view, d); why != "" {
		return api.ReasonUnknownPlace, why
	}
	if force && d.Zone == "" {
		return "", ""
	}
	p, err := c.engine.Plan(plan.Change{Drain: []federation.Drain{d}})
	if errors.Is(err, plan.ErrUnknownZone) {
		return api.ReasonUnknownPlace, err.Error()
	}
	if force {
		return "", ""
	}
	if errors.Is(err, engine.ErrNotLeading) || errors.Is(err, engine.ErrNotDecided) {
		return api.ReasonPending, "waits until the drain's effect can be computed: " + err.Error() // the leader has just changed
	}
	if err != nil {
		return api.ReasonInvalid, "the drain's effect cannot be computed, so nothing is drained; create it again with spec.force to drain anyway: " + err.Error()
	}
	if why := p.ZoneObstacle(); why != "" {
		return api.ReasonHomeless, why + "; nothing is drained; create it again with spec.force to drain anyway"
	}
	if why := p.DrainsActive(); why != "" {
		return api.ReasonHomeless, why + "; nothing is drained; create it again with spec.force to drain the other services"
	}
	if why := p.FailingHomes(); why != "" {
		return api.ReasonHomeless, why + ", and would have no eligible endpoints: nothing is drained; repair those pods, or create it again with spec.force to drain anyway"
	}
	homeless := p.Homeless()
	if len(homeless) == 0 {
		return "", ""
	}
	var names []string
	for _, svc := range homeless[:min(len(homeless), 10)] {
		names = append(names, svc.String())
	}
	return api.ReasonHomeless, fmt.Sprintf("it would leave %d services with no eligible endpoints, such as %s: nothing is drained; create it again with spec.force to drain anyway",
		len(homeless), strings.Join(names, ", "))
}
