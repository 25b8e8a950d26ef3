package policy

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// maxBurningNamed is how many pairs of service and calling cluster the condition names.
const maxBurningNamed = 5

// warnBurning keeps the condition WithinErrorBudget while any member's callers burn the error budget of a service that has an
// objective from the policy. The message has no figures, so it is written only when a burn begins or ends.
func warnBurning(view *reconcile.View, policy *api.RoutingPolicy) {
	var burning []string
	for caller := range view.Presence {
		for _, calls := range view.Presence[caller].Calls {
			if !calls.Burning || calls.Service.Namespace != policy.Namespace {
				continue
			}
			// The origin is left out of the comparison, so that a copy in another cluster reports the same.
			ours := func(p *federation.Policy) bool {
				return p != nil && p.ID.Namespace == policy.Namespace && p.ID.Name == policy.Name
			}
			if r := routing.Rule(view.InForce(), calls.Service, view.Exports[calls.Service]); ours(r.From(federation.SettingAvailability)) || ours(r.From(federation.SettingLatencyP99)) {
				burning = append(burning, fmt.Sprintf("%s from %s", calls.Service, caller))
			}
		}
	}
	if len(burning) == 0 {
		meta.RemoveStatusCondition(&policy.Status.Conditions, api.ConditionWithinErrorBudget)
		return
	}
	slices.Sort(burning)
	message := fmt.Sprintf("calls to %s use up the error budget much faster than spec.objectives allows, so rollouts wait and drills are refused; `causewayctl explain` in the calling cluster has the rate",
		federation.Abridge(burning, ", ", maxBurningNamed))
	condition.False(&policy.Status.Conditions, api.ConditionWithinErrorBudget, api.ReasonBudgetBurns, message, policy.Generation)
}
