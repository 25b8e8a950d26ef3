package policystore

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
)

// succeed makes p the successor of what the store holds; nothing has order 0. A version
// that held everywhere, as there was no plan, and is given one now stands at the
// beginning of its own history: rollout.InForce reads it so. The versions that record
// speaks of, nil if there is none, are kept longest.
func succeed(p, old federation.Policy, record *federation.Rollout) federation.Policy {
	p.Observed = cmp.Or(p.Observed, p.Generation)
	p.Generation = nextGeneration(p, old)
	switch back, undone := undone(old); {
	case old.Order == 0:
		p.History = nil
	case undone && p.Observed > old.Observed: // what follows, follows what held
		p.History = withFirst(back, withFirst(old.PolicyVersion, old.History))
	case takenBack(old, record) && p.Observed > old.Observed && !reflect.DeepEqual(p.Rollout, old.Rollout):
		p.History = old.History // the same is tried again, under another plan
		if at := slices.IndexFunc(old.History, func(v federation.PolicyVersion) bool { return v.Generation == record.From }); at >= 0 {
			p.History = withFirst(old.History[at], withFirst(old.PolicyVersion, old.History))
		}
	case !p.Same(old.PolicyVersion) && !onlyGainsDefaultRetries(p, old):
		p.History = withFirst(old.PolicyVersion, old.History)
	case old.Rollout == nil && p.Rollout != nil:
		p.Generation, p.History = old.Generation, withFirst(old.PolicyVersion, old.History)
	default:
		p.Generation, p.History = old.Generation, old.History
	}
	p.History = rollout.Trim(p.History, record)
	return p
}

// nextGeneration is the number that p gets if it becomes a new version. Rollouts and undos tell versions apart by that number,
// so it rises even if the object's generation has not, as after an edit of an annotation.
func nextGeneration(p, old federation.Policy) int64 {
	switch {
	case old.Order == 0, p.Generation == 0, p.Observed < old.Observed: // no predecessor, no object, or a new object of that name
		return p.Generation
	case p.Observed == old.Observed && p.Active != old.Active: // the operator's own step of a promotion, which has no waves
		return max(p.Generation, old.Generation)
	}
	return max(p.Generation, old.Generation+1)
}

// onlyGainsDefaultRetries says whether p is the unedited object that release 0.10.0 has stored as old. That release stored
// default retries as none, or as a reset. A new version for them would begin a rollout again that a gate has rolled back.
func onlyGainsDefaultRetries(p, old federation.Policy) bool {
	if p.Observed == 0 || p.Observed != old.Observed || old.HTTP.Retries != nil {
		return false
	}
	old.HTTP.Retries = new(federation.DefaultHTTPRetries())
	old.Reset = slices.DeleteFunc(slices.Clone(old.Reset), func(s federation.Setting) bool { return s == "http.retries" })
	return p.Same(old.PolicyVersion)
}

// takenBack says whether the newest version was rolled out and taken back, as by a gate: for
// good, by its generation.
func takenBack(p federation.Policy, r *federation.Rollout) bool {
	return r != nil && r.Phase == federation.RolloutRolledBack && r.Order == p.Order && r.To == p.Generation
}

// undone is the version that an author has gone back to by hand.
func undone(p federation.Policy) (federation.PolicyVersion, bool) {
	for _, h := range p.History {
		if p.Undo != 0 && h.Generation == p.Undo {
			return h, true
		}
	}
	return federation.PolicyVersion{}, false
}

// withFirst is a history that begins with a version, once.
func withFirst(v federation.PolicyVersion, history []federation.PolicyVersion) []federation.PolicyVersion {
	out := []federation.PolicyVersion{v}
	for _, h := range history {
		if h.Generation != v.Generation {
			out = append(out, h)
		}
	}
	return out
}
