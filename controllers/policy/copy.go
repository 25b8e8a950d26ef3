package policy

import (
	"fmt"
	"reflect"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/condition"
	"github.com/causeway-mesh/causeway/controllers/standing"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// judgeCopy writes the status of a policy in a cluster that is no author. One application's chart puts the same policy
// into every cluster, so a copy of an author's policy is as healthy as that one.
func (c *Controller) judgeCopy(view *reconcile.View, policy *api.RoutingPolicy, want federation.Policy, invalid error) {
	status, why := &policy.Status, view.NotAnAuthor()
	for _, p := range view.Policies {
		if p.ID.Namespace != want.ID.Namespace || p.ID.Name != want.ID.Name {
			continue
		}
		want.Active.Halted = want.Active.Paused && p.Active.Halted
		others, exports := c.rivals(view, &p.Policy)
		switch winner := standing.Among(others, exports, &p.Policy).Winner; {
		case invalid != nil || !p.Same(want.PolicyVersion) || !reflect.DeepEqual(p.Rollout, want.Rollout) || p.Undo != 0:
			why = fmt.Sprintf("%s, and this copy differs from the RoutingPolicy %s/%s of cluster %s", view.NotAnAuthor(), p.ID.Namespace, p.ID.Name, p.ID.Origin)
		case winner != nil:
			why = fmt.Sprintf("%s, and the policy %s overrides this copy's original in cluster %s", view.NotAnAuthor(), winner.ID, p.ID.Origin)
		default:
			message := fmt.Sprintf("equals the policy of cluster %s, which is in force; a change takes effect when it is applied there", p.ID.Origin)
			condition.True(&status.Conditions, api.ConditionAccepted, api.ReasonCopy, message, policy.Generation)
			condition.True(&status.Conditions, api.ConditionPublished, api.ReasonCopy, message, policy.Generation)
			show(status, p)
			status.Active = c.activeStatus(view, p)
			return
		}
	}
	forbidden(status, policy.Generation, why)
}
