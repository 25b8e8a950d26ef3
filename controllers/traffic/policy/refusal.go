package policy

import (
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/fence"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// firstFenceWait is how long a first active cluster may take to become ready while another copy of the data serves.
// The manifests of a new service reach the clusters in any order.
const firstFenceWait = 5 * time.Minute

// neverByItself ends the message of a refusal whose cause may pass, if it holds back a promotion.
const neverByItself = "; spec.active will not take effect by itself: to promote, run `causewayctl promote` in an author, or raise spec.active.promotion there"

// activeChange says how a spec's active cluster differs from what is in force for its targets.
type activeChange struct {
	// fenced is true if some target has an active cluster.
	fenced bool
	// moves is true if the spec is a promotion, ends a pause, or would let a waiting copy of the data serve.
	moves bool
	// pauses is true if the spec would stop a cluster that serves.
	pauses bool
}

// inForce reports whether the spec asks for the promotion that is in force.
func (c activeChange) inForce() bool { return c.fenced && !c.moves && !c.pauses }

func changeOfActive(view *reconcile.View, want *federation.Policy) (out activeChange) {
	asked := want.Active
	if !asked.IsSet() {
		return out
	}
	policies := newest(view, want.ID.Namespace)
	for _, service := range want.Targets {
		exports := view.Exports[service]
		switch binds, stated := routing.Rule(policies, service, nil).Active, fence.Stated(exports); {
		case binds != nil:
			is := binds.Active
			out.fenced, out.pauses = true, out.pauses || asked.Paused && !is.Paused
			out.moves = out.moves || asked.Cluster != is.Cluster || asked.Promotion != is.Promotion || is.Paused && !asked.Paused
		case stated > 0: // the policy is lost, and the exporters remember its number
			out.moves = out.moves || asked.Promotion != stated
		default:
			out.moves = out.moves || slices.ContainsFunc(exports, func(e federation.Export) bool {
				return e.Cluster == asked.Cluster && e.Properties != nil && e.Properties.Standby
			})
		}
	}
	return out
}

// recordRefusal keeps status.refusedPromotion: once the condition Accepted refuses a spec that would change the active
// cluster, that value of spec.active is never published. Neither another reason, nor an edit of another field, nor a new
// leader clears the record.
func (c *Controller) recordRefusal(view *reconcile.View, policy *api.RoutingPolicy) {
	status, asked, accepted := &policy.Status, policy.Spec.Active, current(policy, api.ConditionAccepted)
	if asked == nil {
		status.RefusedPromotion = nil
		return
	}
	record := api.RefusedPromotion{Cluster: asked.Cluster, Promotion: asked.Promotion, Paused: asked.Paused, SkipDial: asked.SkipDial}
	if was := status.RefusedPromotion; was != nil {
		if record.Reason, record.Message = was.Reason, was.Message; record != *was {
			status.RefusedPromotion = nil
		}
	}
	switch {
	case accepted == nil || accepted.Status != metav1.ConditionFalse:
		return
	case accepted.Reason == api.ReasonNotPromoted || accepted.Reason == api.ReasonStalePromotion:
		record.Reason, record.Message = accepted.Reason, accepted.Message
	case status.RefusedPromotion == nil && c.refusesPromotion(view, policy, accepted):
		record.Reason = api.ReasonNotPromoted
		record.Message = fmt.Sprintf("promotion %d to %s was refused earlier (%.1000s)%s", asked.Promotion, asked.Cluster, accepted.Message, api.NotPromotedRemedy)
	default:
		return
	}
	status.RefusedPromotion = &record
}

// refusesPromotion reports whether a refusal for another cause than the promotion itself holds back a change of the active cluster.
func (c *Controller) refusesPromotion(view *reconcile.View, policy *api.RoutingPolicy, accepted *metav1.Condition) bool {
	if isPublished(policy) || isSuperseded(accepted) {
		return false
	}
	want, _ := Wanted(view.Self, policy)
	change := changeOfActive(view, &want)
	switch {
	case !view.StoreSynced && !change.fenced: // nothing is known of the fence, so only the number tells
		return want.Active.Promotion > 1 && policy.Status.PublishedGeneration != policy.Generation
	case accepted.Reason == api.ReasonClusterNotReady && c.now().Sub(accepted.LastTransitionTime.Time) < firstFenceWait:
		return false
	}
	return change.moves || change.pauses
}

// tellRefusal makes the condition Accepted say that a refused promotion is final.
func tellRefusal(policy *api.RoutingPolicy) {
	refused, accepted := policy.Status.RefusedPromotion, current(policy, api.ConditionAccepted)
	switch list := &policy.Status.Conditions; {
	case refused == nil || accepted == nil || accepted.Reason == refused.Reason || isSuperseded(accepted):
	case accepted.Status == metav1.ConditionUnknown:
		condition.False(list, api.ConditionAccepted, refused.Reason, refused.Message, policy.Generation)
	case accepted.Status == metav1.ConditionFalse && !strings.HasSuffix(accepted.Message, neverByItself):
		condition.False(list, api.ConditionAccepted, accepted.Reason, accepted.Message+neverByItself, policy.Generation)
	}
}
