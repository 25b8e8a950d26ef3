package reconcile

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// HeldPolicy is a policy as the store has it, and what of it holds in this cluster. It is
// immutable.
type HeldPolicy struct {
	federation.Policy
	// Version holds here, if Holds. Why says why, or why none does.
	Version federation.PolicyVersion
	Holds   bool
	Why     rollout.Why
	// Standing is how far the newest version has come in the federation; the zero value
	// for a policy without a plan, whose newest version holds everywhere.
	Standing rollout.Standing

	source   *federation.Policy // the State's
	followed *federation.Policy // source with Version in the place of the newest
}

// Holdings are the policies of one State and what of them holds in one cluster. The zero
// value has none. Nobody may change them.
type Holdings struct {
	// Held are all policies, by Order.
	Held []*HeldPolicy
	// Followed are those that hold, each with the version that does: what routing follows.
	Followed []*federation.Policy

	state policystore.State
	self  federation.Member
	plain bool // Followed are state.Policies themselves
}

// Next returns the Holdings of another State for the cluster self, of which only Name and Region are read.
// It examines only the policies that have changed, unless members, presence or rollouts have.
func (h Holdings) Next(state policystore.State, self federation.Member) Holdings {
	moved := h.self.Name != self.Name || h.self.Region != self.Region || !federation.SameMap(h.state.Rollouts, state.Rollouts) ||
		!federation.SameMap(h.state.Members, state.Members) || !federation.SameMap(h.state.Presence, state.Presence)
	first, last := 0, 0
	if !moved {
		first, last = federation.Common(h.state.Policies, state.Policies)
	}
	out := Holdings{Held: make([]*HeldPolicy, 0, len(state.Policies)), state: state, self: self, plain: h.plain || first+last == 0}
	out.Held = append(out.Held, h.Held[:first]...)
	past := h.Held[first : len(h.Held)-last]
	for _, p := range state.Policies[first : len(state.Policies)-last] {
		for len(past) > 0 && past[0].Order < p.Order { // both are by Order
			past = past[1:]
		}
		var now *HeldPolicy
		if len(past) > 0 && past[0].source == p {
			now = past[0]
		}
		if now == nil || moved && p.Rollout != nil {
			now = held(p, now, state, self)
		}
		out.Held = append(out.Held, now)
		out.plain = out.plain && now.followed == p
	}
	out.Held = append(out.Held, h.Held[len(h.Held)-last:]...)
	out.Followed = state.Policies
	if !out.plain {
		out.Followed = inForce(out.Held)
	}
	return out
}

// held finds the version of a policy that is in force in the cluster self. was is the previous result for
// the same policy, or nil.
func held(p *federation.Policy, was *HeldPolicy, state policystore.State, self federation.Member) *HeldPolicy {
	h := &HeldPolicy{Policy: *p, source: p}
	var record *federation.Rollout
	if r, ok := state.Rollouts[p.ID]; ok {
		record = &r
	}
	h.Version, h.Why, h.Holds = rollout.InForce(*p, record, self)
	if p.Rollout != nil {
		h.Standing = rollout.Progress(*p, record, state.Members, state.Presence)
	}
	switch {
	case !h.Holds:
	case h.Why.Reason == rollout.ReasonNoPlan: // it is the newest
		h.followed = p
	case h.Version.Generation == p.Generation && h.Version.Same(p.PolicyVersion):
		h.followed = p
	case was != nil && was.Holds && was.Version.Generation == h.Version.Generation:
		h.followed = was.followed // the router compares pointers
	default:
		h.followed = h.InForce()
	}
	return h
}

// InForce is the policy with the version that holds in the place of the newest.
func (h *HeldPolicy) InForce() *federation.Policy {
	if h.followed != nil {
		return h.followed
	}
	out := h.Policy
	out.PolicyVersion = h.Version
	return &out
}

// InForce are the policies that routing follows here, each with the version that holds,
// by their order: the first that selects a service decides.
func (r *RuleState) InForce() []*federation.Policy { return inForce(r.Policies) }

func inForce(all []*HeldPolicy) []*federation.Policy {
	var out []*federation.Policy
	for _, p := range all {
		if p.Holds {
			out = append(out, p.InForce())
		}
	}
	return out
}
