package policy

import (
	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/condition"
	"github.com/causeway-mesh/causeway/controllers/standing"
	"github.com/causeway-mesh/causeway/federation"
)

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
