package policy

import (
	"context"
	"errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// publishResidency keeps the residency rule of the newest spec in the policy store while that spec is not published,
// whatever the reason. It runs after publish, so the rule is withdrawn only once the policy itself has it. It reports
// whether a write must be tried again.
func (c *Controller) publishResidency(ctx context.Context, view *reconcile.View, policy *api.RoutingPolicy) (retry bool) {
	if !view.Configured || isSuperseded(current(policy, api.ConditionAccepted)) {
		return false
	}
	want, _ := Wanted(view.Self, policy) // no fault concerns the targets or the residency rule
	part := want.ResidencyPart()
	stored := published(view, part.ID)
	_, revoked := view.Revoked[part.ID]
	writable := view.StoreSynced && view.Store.Connected && view.NameConflict == "" && !view.NoAuthor
	if isPublished(policy) || !tightens(published(view, want.ID), &want) {
		return writable && (stored != nil || revoked) && c.engine.RemovePolicy(ctx, part.ID) != nil
	}
	where := "; its residency rule applies only in this cluster"
	switch {
	case stored != nil && stored.Same(part.PolicyVersion):
		where = everywhere(part.ID)
	case !writable:
	case revoked: // the policy itself was not deleted and still has the rule, so the next pass publishes it anew
		_ = c.engine.RemovePolicy(ctx, part.ID)
		retry = true
	default:
		if _, err := c.engine.SetPolicy(ctx, part); err != nil {
			where, retry = where+": "+err.Error(), true
		} else {
			where = everywhere(part.ID)
		}
	}
	if is := current(policy, api.ConditionPublished); is != nil {
		is.Message += where // publish has just written it
	}
	return retry
}

func everywhere(id federation.PolicyID) string {
	return "; its residency rule applies in every member, as the policy " + id.Namespace + "/" + id.Name
}

func isPublished(policy *api.RoutingPolicy) bool {
	c := current(policy, api.ConditionPublished)
	return c != nil && c.Status == metav1.ConditionTrue
}

// tightens reports whether want has a residency rule that the published version does not enforce. have may be nil.
func tightens(have *reconcile.HeldPolicy, want *federation.Policy) bool {
	if have == nil {
		return want.Residency.Asks()
	}
	return rollout.TightensResidency(have.PolicyVersion, want.PolicyVersion)
}

// remove deletes a policy from the store, together with the residency rule of a spec that was not published.
func (c *Controller) remove(ctx context.Context, view *reconcile.View, id federation.PolicyID) error {
	err := c.engine.RemovePolicy(ctx, id)
	part := federation.UnacceptedOf(id)
	if _, revoked := view.Revoked[part]; revoked || published(view, part) != nil {
		err = errors.Join(err, c.engine.RemovePolicy(ctx, part))
	}
	return err
}
