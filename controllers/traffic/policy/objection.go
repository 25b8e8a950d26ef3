package policy

import (
	"cmp"
	"slices"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/traffic/rule"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// restInForce ends the message of a policy that is published with a mistake.
const restInForce = "; the rest of the policy is in force"

// proposal is a policy's newest spec, with what is already known against it.
type proposal struct {
	// have is the published version, or nil.
	want, have *federation.Policy
	// invalid says what the spec cannot mean, and stale why it is older than the promotion in force.
	invalid, stale string
}

// objection is what speaks against a proposal. The zero value is nothing.
type objection struct {
	// reason is that of the condition Accepted. With api.ReasonPending, the proposal may be published later.
	reason, message string
	// partial is true if the proposal is published all the same, and the faulty entries have no effect.
	partial bool
}

func (c *Controller) objectionTo(view *reconcile.View, policy *api.RoutingPolicy, p proposal) objection {
	switch refused := policy.Status.RefusedPromotion; {
	case p.want.Active.IsSet() && slices.ContainsFunc(p.want.Targets, view.Fencing().Withholds):
		return objection{reason: api.ReasonVotersUnknown, message: view.NoNewFence}
	case p.stale != "":
		return objection{reason: api.ReasonStalePromotion, message: p.stale}
	case refused != nil:
		return objection{reason: refused.Reason, message: refused.Message}
	}
	mistake := findMistake(view, policy, p)
	if mistake.reason != "" && !mistake.partial || !p.want.Active.IsSet() || p.have != nil && p.have.Same(p.want.PolicyVersion) {
		return mistake
	}
	if reason, fault := refuseClusters(view, p.want); fault != "" {
		return objection{reason: reason, message: fault}
	}
	if fault := unfencedCallers(view, policy, p.want); fault != "" {
		return objection{reason: api.ReasonNotPromoted, message: fault + api.NotPromotedRemedy}
	}
	if reason, fault := c.dialStandby(view, policy, p.want); fault != "" {
		return objection{reason: reason, message: fault}
	}
	return mistake
}

// findMistake looks for invalid values and unknown names. None of them holds up an edit that sets or pauses a fence.
func findMistake(view *reconcile.View, policy *api.RoutingPolicy, p proposal) objection {
	want, have := p.want, cmp.Or(p.have, &federation.Policy{})
	changed := want.Active.IsSet() && (have.Active != want.Active || !slices.Equal(have.Targets, want.Targets))
	closes := changed && !changeOfActive(view, want).moves && policy.Spec.Active.Promotion >= 0
	switch waves := unknownWaves(view, want.Rollout); {
	case p.invalid != "":
		return objection{api.ReasonInvalid, p.invalid, closes}
	case waves != "" && (!changed || closes): // a promotion skips the waves
		return objection{api.ReasonUnknownRegion, waves, closes}
	case want.Active.IsSet():
		return objection{}
	}
	reason, message := rule.UnknownInOrder(view, &want.Rules)
	return objection{reason, message, reason != "" && !want.OrderWaits(&have.Rules, view.Registered())}
}
