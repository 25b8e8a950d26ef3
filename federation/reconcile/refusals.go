package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/rollout"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// refusals are the policies that we have read and do not follow. Without them a rollout would count this
// cluster as a success. all is false if the limit has cut off one that a rollout waits for.
func (s *State) refusals(r *round) (out []federation.Refusal, all bool) {
	found := map[federation.PolicyID]federation.Refusal{}
	waits := map[federation.PolicyID]bool{} // a rollout waits for our answer
	for id, refused := range r.stored.Refused {
		found[id] = federation.Refusal{Policy: id, Reason: federation.RefusedInvalid, Message: refused.Why}
		waits[id] = refused.Rollout
	}
	for _, p := range r.stored.Policies {
		if _, invalid := found[p.ID]; !invalid && !r.Spec.MayAuthor(p.Signer()) {
			found[p.ID] = federation.Refusal{Policy: p.ID, Reason: federation.RefusedNoAuthority, Message: fmt.Sprintf("%s is not among spec.authority.authors here", p.ID.Origin)}
		}
	}
	for id, record := range r.stored.Rollouts {
		if !underWay(record) {
			continue
		}
		waits[id] = true
		if _, refused := found[id]; refused {
			continue
		}
		if by := s.overruled(r, id, record.To); by != nil {
			found[id] = federation.Refusal{Policy: id, Reason: federation.RefusedConflict, Message: fmt.Sprintf("policy %s takes precedence for every service that this one selects", by.ID)}
		}
	}
	out = slices.SortedFunc(maps.Values(found), func(a, b federation.Refusal) int {
		if waits[a.Policy] != waits[b.Policy] {
			return map[bool]int{true: -1, false: 1}[waits[a.Policy]]
		}
		return cmp.Compare(a.Policy.String(), b.Policy.String())
	})
	if len(out) <= federation.MaxRefusals {
		return out, true
	}
	return out[:federation.MaxRefusals], !waits[out[federation.MaxRefusals].Policy]
}

// refusedBy are our own policies that other members say they do not follow.
func refusedBy(r *round) map[federation.PolicyID][]rollout.Refusal {
	out := map[federation.PolicyID][]rollout.Refusal{}
	for cluster, p := range r.stored.Presence {
		for _, refusal := range p.Refusals {
			if _, member := r.stored.Members[cluster]; member && refusal.Policy.Origin == r.self {
				out[refusal.Policy] = append(out[refusal.Policy], rollout.Refusal{Cluster: cluster, Refusal: refusal})
			}
		}
	}
	for _, all := range out {
		slices.SortFunc(all, func(a, b rollout.Refusal) int { return cmp.Compare(a.Cluster, b.Cluster) })
	}
	return out
}

// overruled returns a policy that takes precedence over a generation of another that is in force here.
// It is nil if that one decides for any service, or selects none that is exported. Defaults of the
// federation are not overruled by narrower policies.
func (s *State) overruled(r *round, id federation.PolicyID, generation int64) (by *federation.Policy) {
	at := slices.IndexFunc(s.policies.Held, func(h *HeldPolicy) bool { return h.ID == id })
	if at < 0 || !s.policies.Held[at].Holds || s.policies.Held[at].Version.Generation != generation {
		return nil // its wave has not come here
	}
	p := s.policies.Held[at].InForce()
	if p.OnlyResidency() {
		return nil // residency applies whichever policy decides
	}
	alone := []*federation.Policy{p}
	for _, svc := range selected(r, p) {
		if routing.Rule(alone, svc, r.stored.Exports[svc]).Policy == nil {
			continue
		}
		winner := s.routes.router.Ruling(svc).Policy
		if winner == nil || winner.ID == p.ID || winner.SameRules(p.Rules) {
			return nil
		}
		if (p.Scope != federation.ScopeFederation || winner.Scope == p.Scope) && (by == nil || winner.Order < by.Order) {
			by = winner
		}
	}
	return by
}
