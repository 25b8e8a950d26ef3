package policy

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/rule"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// proposal is a policy's newest spec, with what is already known against it.
type proposal struct {
	// have is the published version, or nil.
	want, have *federation.Policy
	// invalid says what the spec cannot mean, and stale why it is older than the promotion in force.
	invalid, stale string
	// refused is the condition that has refused its promotion before, or nil.
	refused *metav1.Condition
}

// objection says why a proposal may not be published, or with the reason Pending not yet. fault is empty if it may.
func (c *Controller) objection(view *reconcile.View, policy *api.RoutingPolicy, p proposal) (reason, fault string) {
	want, have := p.want, p.have
	switch {
	case want.Active.IsSet() && slices.ContainsFunc(want.Targets, view.Fencing().Withholds):
		return api.ReasonVotersUnknown, view.NoNewFence
	case p.stale != "":
		return api.ReasonStalePromotion, p.stale
	case p.refused != nil:
		return p.refused.Reason, p.refused.Message
	case p.invalid != "":
		return api.ReasonInvalid, p.invalid
	}
	if promotes := have != nil && have.Active.IsSet() && have.Active != want.Active; !promotes { // a promotion skips the waves
		if fault = cmp.Or(rule.UnknownRegions(view, rule.Places(want.Rules)), unknownWaves(view, want.Rollout)); fault != "" {
			return api.ReasonUnknownRegion, fault
		}
	}
	if have != nil && have.Same(want.PolicyVersion) {
		return "", ""
	}
	if reason, fault = refuseClusters(view, want); fault != "" {
		return reason, fault
	}
	if fault = unfencedCallers(view, want); fault != "" {
		return api.ReasonNotPromoted, fault + api.NotPromotedRemedy
	}
	return c.dialStandby(view, policy, want)
}
