package fence

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Stored is what the policy store holds at the revision at which an author writes or deletes a policy. The
// author's controller may have judged the change by an earlier one.
type Stored struct {
	// Policies are the authors' own values, and Inherited the heirs' copies. Both include revoked ones.
	Policies, Inherited []*federation.Policy
	Exports             map[federation.ServiceName][]federation.Export
	Charter             federation.Charter
	// LastOrder is the last place in the order that was given.
	LastOrder uint64
}

// Writes are the changes of kept fences that belong into one transaction with a change of their policy.
type Writes struct {
	Put    []federation.Policy
	Delete []federation.PolicyID
	// LastOrder is the last new place in the order that they take; 0 is none.
	LastOrder uint64
}

// Put returns the writes that go with a policy's new version, which has its Order. It is false if that version
// would overwrite a later promotion, or give a number a second meaning.
func (s *Stored) Put(p *federation.Policy) (Writes, bool) {
	if s.revoked(p) { // it will not count, so it can take no fence back
		return Writes{}, true
	}
	inForce := s.inForce()
	var takenBack []federation.PolicyID
	for _, o := range inForce {
		service, kept := o.ID.KeptFence()
		ownFence := kept && o.ID.Origin == p.ID.Origin && fences(p, service) && !p.Active.Unnumbered
		if (o.ID == p.ID || ownFence) && Reverts(p, o) || sharesNumber(p, o) {
			return Writes{}, false
		}
		if ownFence && o.Heir == "" {
			takenBack = append(takenBack, o.ID)
		}
	}
	out := s.keep(p.ID, p, inForce)
	out.Delete = takenBack
	return out, true
}

// Delete returns the writes that go with a policy's deletion. It is false for a kept fence that must stay.
func (s *Stored) Delete(p *federation.Policy) (Writes, bool) {
	inForce := s.inForce()
	if s.revoked(p) {
		return Writes{}, !Awaited(p.ID, inForce, s.Exports)
	}
	return s.keep(p.ID, nil, inForce), !Needed(p, inForce)
}

// keep returns the fences that outlive the version in force of a policy.
func (s *Stored) keep(id federation.PolicyID, next *federation.Policy, inForce []*federation.Policy) (out Writes) {
	at := slices.IndexFunc(inForce, func(o *federation.Policy) bool { return o.ID == id })
	if at < 0 {
		return out
	}
	for _, kept := range Kept(inForce[at], next) {
		if slices.ContainsFunc(inForce, func(o *federation.Policy) bool {
			return o.ID == kept.ID && (o.Active.Supersedes(kept.Active) || o.Active.Unnumbered && o.Active == kept.Active)
		}) {
			continue
		}
		if s.revoked(&kept) { // an earlier fence in this place was lifted, which must not lift this one
			out.LastOrder = max(out.LastOrder, s.LastOrder) + 1
			kept.Order = out.LastOrder
		}
		out.Put = append(out.Put, kept)
	}
	return out
}

// inForce are the values that are not revoked. Of those with one ID, the first counts.
func (s *Stored) inForce() []*federation.Policy {
	copies := slices.SortedStableFunc(slices.Values(s.Inherited), LatestFirst)
	return slices.DeleteFunc(slices.Concat(s.Policies, copies), s.revoked)
}

func (s *Stored) revoked(p *federation.Policy) bool {
	_, revoked := s.Charter.Revokes(p.ID, p.Order)
	return revoked
}

// sharesNumber says whether two policies give one number to different clusters, which may have had the same name.
func sharesNumber(p, o *federation.Policy) bool {
	otherInstance := p.ActiveInstance != o.ActiveInstance && p.ActiveInstance != "" && o.ActiveInstance != ""
	return !p.Active.Unnumbered && !o.Active.Unnumbered && p.Active.Promotion == o.Active.Promotion && compete(p, o) && (p.Active.Cluster != o.Active.Cluster || otherInstance)
}
