package policy

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/publish"
	"github.com/causeway-mesh/causeway/federation"
	prediction "github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func failbackOf(spec *api.Failback) (holdAfter time.Duration, release uint32) {
	if spec == nil {
		return 0, 0
	}
	if spec.Mode == api.FailbackManual {
		holdAfter = cmp.Or(spec.After, &metav1.Duration{Duration: federation.DefaultHoldAfter}).Duration
	}
	return holdAfter, uint32(max(spec.Release, 0))
}

func failbackSpec(p *federation.Policy) *api.Failback {
	if p.HoldAfter == 0 {
		return nil
	}
	return &api.Failback{Mode: api.FailbackManual, After: &metav1.Duration{Duration: p.HoldAfter}, Release: releaseOf(p)}
}

func releaseOf(p *federation.Policy) int32 { return int32(p.Release) } //nolint:gosec // at most federation.MaxRelease

// release handles a raised spec.failback.release. It keeps want.Release at the stored number until the held clusters have
// been checked, without delaying the rest of the spec. A refused number is never retried, because the clusters' data may be
// stale again by the time the checks pass.
func (c *Controller) release(view *reconcile.View, policy *api.RoutingPolicy, want, stored *federation.Policy) (again ctrl.Result) {
	spec, status := policy.Spec.Failback, &policy.Status
	if stored == nil {
		if status.Failback != nil { // the store has lost the policy, which is no reason to skip the checks
			want.Release = uint32(max(status.Failback.Release, 0))
		}
		return again
	}
	raised := *stored
	raised.Release, want.Release = want.Release, stored.Release
	if spec == nil {
		status.Failback = nil
		meta.RemoveStatusCondition(&status.Conditions, api.ConditionReleased)
		return again
	}
	status.Failback = cmp.Or(status.Failback, &api.FailbackStatus{})
	status.Failback.Release, status.Failback.Holds = releaseOf(stored), requestedHolds(view, policy)
	if spec.Release <= max(status.Failback.Release, status.Failback.Refused) || !view.StoreSynced {
		return again
	}
	switch d := c.decideRelease(policy, raised); d.Action {
	case federation.MoveWait:
		again.RequeueAfter = publish.LookAgain
	case federation.MoveRefuse:
		status.Failback.Refused = spec.Release
		message := fmt.Sprintf("release %d is refused, because %s: repair that, or skip the checks with --skip-checks or spec.failback.skipChecks. Then run `causewayctl failback` again, or raise spec.failback.release", spec.Release, d.Why)
		condition.False(&status.Conditions, api.ConditionReleased, api.ReasonDestinationFails, message, policy.Generation)
	case federation.MoveProceed, federation.MoveWarn:
		want.Release = raised.Release
		meta.RemoveStatusCondition(&status.Conditions, api.ConditionReleased)
	}
	return again
}

// refuseRelease refuses a raised spec.failback.release for good if the spec that has it is refused.
func refuseRelease(policy *api.RoutingPolicy) {
	spec, status, accepted := policy.Spec.Failback, policy.Status.Failback, current(policy, api.ConditionAccepted)
	if spec == nil || status == nil || spec.Release <= max(status.Release, status.Refused) ||
		accepted == nil || accepted.Status != metav1.ConditionFalse || isPublished(policy) {
		return
	}
	status.Refused = spec.Release
	message := fmt.Sprintf("release %d is refused, because the policy is not accepted: see the condition Accepted. Then run `causewayctl failback` again, or raise spec.failback.release", spec.Release)
	condition.False(&policy.Status.Conditions, api.ConditionReleased, api.ReasonNotAccepted, message, policy.Generation)
}

// requestedHolds answers api.AnnotationHoldsRequest; nil if the policy has none. It tells nothing of other namespaces.
func requestedHolds(view *reconcile.View, policy *api.RoutingPolicy) *api.NamespaceHolds {
	request, asked := policy.Annotations[api.AnnotationHoldsRequest]
	if !asked {
		return nil
	}
	out := &api.NamespaceHolds{Request: fmt.Sprintf("%.*s", api.MaxHoldsRequest, request), StoreConnected: view.Store.Connected && view.StoreSynced}
	for _, h := range view.HoldStatus() {
		switch name, ours := strings.CutPrefix(h.Service, policy.Namespace+"/"); {
		case !ours:
		case len(out.Items) == api.MaxListedHolds:
			out.More++
		default:
			out.Items = append(out.Items, api.ServiceHold{
				Service: name, Cluster: h.Cluster, Policy: h.Policy, Since: metav1.NewTime(h.Since).Rfc3339Copy(), Cause: h.Cause, Fault: h.Fault,
				Release: int32(h.Release), //nolint:gosec // at most federation.MaxRelease
			})
		}
	}
	for _, u := range view.Unheld {
		if name, ours := strings.CutPrefix(u.Service, policy.Namespace+"/"); ours && len(out.Unheld) < api.MaxListedHolds {
			out.Unheld = append(out.Unheld, api.UnheldCluster{Service: name, Cluster: u.Cluster, Fault: u.Fault, Reason: string(u.Reason)})
		}
	}
	return out
}

func (c *Controller) decideRelease(policy *api.RoutingPolicy, raised federation.Policy) federation.MoveDecision {
	looker, looks := c.engine.(publish.Looker)
	if !looks || policy.Spec.Failback.SkipChecks {
		return federation.MoveDecision{Action: federation.MoveProceed}
	}
	change := prediction.Change{Apply: []federation.Policy{raised}}
	p, err := looker.Plan(change)
	newLeader := errors.Is(err, engine.ErrNotLeading) || errors.Is(err, engine.ErrNotDecided)
	looking := newLeader || !looker.Look(fmt.Sprint("release ", policy.UID, raised.Release), p.Look)
	if !looking {
		p, _ = looker.Plan(change) // without a plan the destinations are unknown, which refuses nothing
	}
	return p.Decide(federation.MoveRelease, looking)
}
