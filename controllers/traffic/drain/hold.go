package drain

import (
	"cmp"
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/internal/audit"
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
	d.Except, _ = exceptions(drain) // hold refuses a drain whose exceptions cannot be read
	d.Ramp, d.ReturnRamp, d.CloseAfter = length(drain.Spec.Ramp), length(drain.Spec.ReturnRamp), length(drain.Spec.CloseAfter)
	if begins, ends := window(drain); !ends.IsZero() {
		d.For = max(ends.Sub(begins), 0)
	}
	return d
}

func length(d *metav1.Duration) time.Duration { return cmp.Or(d, &metav1.Duration{}).Duration }

func exceptions(drain *api.Drain) (federation.ServiceSet, error) {
	var names []string
	for _, service := range *cmp.Or(drain.Spec.Except, &[]api.DrainedService{}) {
		names = append(names, federation.ServiceName(service).String())
	}
	return federation.ParseServiceSet(names)
}

// hold publishes a drain if it is new, ends it if its time is over, and writes the outcome
// into its status (in memory).
func (c *Controller) hold(ctx context.Context, view *reconcile.View, drain *api.Drain) ctrl.Result {
	d, no := valueOf(view.Self, drain), inactive(drain)
	held := stored(view, d.ID)
	left := time.Duration(0)
	begins, ends := window(drain)
	if !ends.IsZero() {
		drain.Status.EndsAt = &metav1.Time{Time: ends}
		left = ends.Sub(c.now())
	}
	switch _, unreadable := exceptions(drain); {
	case drain.Status.EndedAt != nil:
		return ctrl.Result{}
	case !view.Configured || view.Self == "" || !view.StoreSynced:
		if !refused(drain) { // the condition is the only record of a refusal
			condition.Unknown(&drain.Status.Conditions, api.ConditionActive, api.ReasonPending, "waits until this cluster has read the policy store: "+view.Store.Message, drain.Generation)
		}
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	case condition.Because(drain.Status.Conditions, api.ConditionActive, api.ReasonSuperseded): // noted first: the revocation goes with the value
		revocation, _ := view.Charter.Revokes(d.ID, 0)
		if c.engine.RemoveDrain(audit.WithRequester(ctx, audit.Requester{Cluster: string(revocation.By), Account: revocation.Account}), d.ID) != nil {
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
		if refused(drain) {
			return no(api.ReasonEnded, "its time is over, and it was refused throughout: nothing was drained", KeptFor)
		}
		return no(api.ReasonEnded, fmt.Sprintf("the drain has expired after %s: traffic comes back to %s", d.For, d.Place()), KeptFor)
	case d.For > maxLength:
		return no(api.ReasonInvalid, "the drain would last longer than 720h, so nothing is drained: create it again with an earlier spec.until, or without an end", 0)
	case unreadable != nil:
		return no(api.ReasonInvalid, "spec.except: "+unreadable.Error()+"; nothing is drained", 0)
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
	case refused(drain) && !retried(drain):
		return ctrl.Result{} // once and for all
	case refused(drain) && !c.planDue(drain):
		return ctrl.Result{RequeueAfter: min(planEvery, left)}
	}
	return c.begin(ctx, view, drain, d, left)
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

// refused says whether a drain was not let through. Unless it is a window, it does not begin later by itself, when
// nobody looks.
func refused(drain *api.Drain) bool {
	return condition.Because(drain.Status.Conditions, api.ConditionActive,
		api.ReasonHomeless, api.ReasonDestinationFails, api.ReasonUnknownPlace, api.ReasonInvalid, api.ReasonForbidden)
}
