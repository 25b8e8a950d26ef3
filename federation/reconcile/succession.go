package reconcile

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/fence"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// succession puts the inherited values among the others, and takes the revoked ones out, before anything
// else reads the store's state. Its results keep their addresses while their sources do, as Inputs requires.
type succession struct {
	spec    *Spec
	in, out *policystore.State
	// revoked are this cluster's own values that another author has deleted, with that author.
	revoked map[federation.PolicyID]federation.ClusterName
}

func (f *succession) apply(spec *Spec, st *policystore.State) *policystore.State {
	if spec == nil || st == nil || len(st.Inherited)+len(st.InheritedRules)+len(spec.Charter.Revoked) == 0 {
		*f = succession{}
		return st
	}
	if f.spec == spec && f.in == st {
		return f.out
	}
	out := *st
	if f.spec == spec && slices.Equal(f.in.Policies, st.Policies) && slices.Equal(f.in.Inherited, st.Inherited) {
		out.Policies = f.out.Policies
	} else {
		out.Policies = spec.policiesOf(st)
	}
	out.ExportRules = spec.exportRulesOf(st)
	out.Drains = slices.DeleteFunc(slices.Clone(st.Drains), func(d federation.Drain) bool { return spec.revokes(d.ID, 0) })
	*f = succession{spec: spec, in: st, out: &out}
	for _, r := range spec.Charter.Revoked {
		if r.Origin == spec.Cluster && stores(&policystore.State{Policies: st.Policies, ExportRules: st.ExportRules, Drains: st.Drains}, r) && !spec.awaited(st, r.ID()) {
			if f.revoked == nil {
				f.revoked = map[federation.PolicyID]federation.ClusterName{}
			}
			f.revoked[r.ID()] = r.By
		}
	}
	return f.out
}

func (s *Spec) revokes(id federation.PolicyID, order uint64) bool {
	_, revoked := s.Charter.Revokes(id, order)
	return revoked
}

// awaited says that id is a revoked kept fence that an exporter has yet to lift.
func (s *Spec) awaited(st *policystore.State, id federation.PolicyID) bool {
	_, kept := id.KeptFence()
	return kept && fence.Awaited(id, s.policiesOf(st), st.Exports)
}

// FencesOf returns what stays of policies that are dropped with their author.
func (s *Spec) FencesOf(st *policystore.State, dropped []federation.Policy) (out []federation.Policy) {
	inForce := s.policiesOf(st)
	for i := range dropped {
		p := &dropped[i]
		kept := fence.Kept(p, nil)
		if _, is := p.ID.KeptFence(); is {
			kept = []federation.Policy{*p}
		}
		for _, k := range kept {
			if slices.ContainsFunc(inForce, func(o *federation.Policy) bool { return o.ID == k.ID && o.Active.Supersedes(k.Active) }) {
				continue
			}
			if at := slices.IndexFunc(out, func(o federation.Policy) bool { return o.ID == k.ID }); at < 0 {
				out = append(out, k)
			} else if k.Active.Supersedes(out[at].Active) {
				out[at] = k
			}
		}
	}
	return out
}

// heritable is a kind of value that heirs copy.
type heritable interface{ Signer() federation.ClusterName }

// counting returns one value for each ID: the original, unless only a copy is signed by an author.
func counting[V heritable](s *Spec, originals, copies []V, identify func(V) (federation.PolicyID, uint64)) []V {
	var out []V
	at := map[federation.PolicyID]int{}
	for i, v := range slices.Concat(originals, copies) {
		id, order := identify(v)
		switch held, taken := at[id]; {
		case s.revokes(id, order) || i >= len(originals) && !s.MayAuthor(v.Signer()):
		case !taken:
			at[id], out = len(out), append(out, v)
		case !s.MayAuthor(out[held].Signer()):
			out[held] = v
		}
	}
	return out
}

func (s *Spec) policiesOf(st *policystore.State) []*federation.Policy {
	copies := slices.SortedStableFunc(slices.Values(st.Inherited), fence.LatestFirst) // two heirs may have different versions
	out := counting(s, st.Policies, copies, func(p *federation.Policy) (federation.PolicyID, uint64) { return p.ID, p.Order })
	slices.SortStableFunc(out, func(a, b *federation.Policy) int { return cmp.Compare(a.Order, b.Order) })
	return out
}

func (s *Spec) exportRulesOf(st *policystore.State) []federation.ExportRules {
	return counting(s, st.ExportRules, st.InheritedRules, func(r federation.ExportRules) (federation.PolicyID, uint64) {
		return federation.ExportRulesOf(r.Author), 0
	})
}

// Estate returns what counts here by the signature of one cluster, and its fences that exporters have yet to
// lift. s has the admissions in force, and stored are all that are validly signed.
func (s *Spec) Estate(st *policystore.State, stored []federation.Admission, of federation.ClusterName) (e policystore.Estate) {
	if !s.MayAuthor(of) {
		return e
	}
	self := federation.Member{Name: s.Cluster, Region: s.Region}
	lifting := slices.DeleteFunc(slices.Concat(st.Policies, st.Inherited), func(p *federation.Policy) bool { return !s.revokes(p.ID, p.Order) || !s.awaited(st, p.ID) })
	for _, p := range append(s.policiesOf(st), lifting...) {
		if p.Signer() != of {
			continue
		}
		if h := held(p, nil, *st, self); h.Holds {
			e.Policies = append(e.Policies, federation.Policy{ID: p.ID, PolicyVersion: h.Version, Observed: h.Version.Generation, Order: p.Order, ActiveInstance: p.ActiveInstance})
		}
	}
	e.ExportRules = slices.DeleteFunc(s.exportRulesOf(st), func(r federation.ExportRules) bool { return r.Signer() != of })
	for _, a := range stored {
		if a.Author == of && a.Cluster != of && s.Incarnation(a.Cluster) == a.Incarnation() {
			e.Admissions = append(e.Admissions, a)
		}
	}
	return e
}

// Dismissal is the Estate of an author that stays a member. Its own admission may rest on itself alone.
func (s *Spec) Dismissal(st *policystore.State, stored []federation.Admission, of federation.ClusterName) policystore.Estate {
	e := s.Estate(st, stored, of)
	if own, admitted := s.Admissions[of]; admitted && own.Author == of {
		e.Admissions = append(e.Admissions, own)
	}
	return e
}

// heirObstacle says why this cluster cannot inherit from an author; "" if it can.
func (s *Spec) heirObstacle(of federation.ClusterName) string {
	if s.MayAuthor(of) || !slices.Contains(s.Charter.Authors, of) {
		return ""
	}
	return fmt.Sprintf("authority.authors in %s lacks the author %s, so its policies would end: empty that setting, or use another author", s.Cluster, of)
}

// Unclaimed returns the policies and export rules of authors that have left, of which no member has a copy.
// Their admissions are inherited when their own is withdrawn.
func (s *Spec) Unclaimed(st *policystore.State) (out policystore.Estate) {
	member := func(c federation.ClusterName) bool { _, is := st.Members[c]; return is && s.MayAuthor(c) }
	left, claimed := map[federation.ClusterName]bool{}, map[federation.PolicyID]bool{}
	note := func(id federation.PolicyID, signer federation.ClusterName) {
		if member(signer) {
			claimed[id] = true
		} else {
			left[signer] = true
		}
	}
	for _, p := range slices.Concat(st.Policies, st.Inherited) {
		note(p.ID, p.Signer())
	}
	for _, r := range slices.Concat(st.ExportRules, st.InheritedRules) {
		note(federation.ExportRulesOf(r.Author), r.Signer())
	}
	for c := range left {
		e := s.Estate(st, nil, c)
		out.Policies = append(out.Policies, slices.DeleteFunc(e.Policies, func(p federation.Policy) bool { return claimed[p.ID] })...)
		out.ExportRules = append(out.ExportRules, slices.DeleteFunc(e.ExportRules, func(r federation.ExportRules) bool { return claimed[federation.ExportRulesOf(r.Author)] })...)
	}
	return out
}

// Needless returns this cluster's copies that are revoked, or whose origin is back as an author and publishes
// the value itself.
func (s *Spec) Needless(st *policystore.State) (out []federation.PolicyID) {
	if len(st.Inherited)+len(st.InheritedRules) == 0 {
		return nil
	}
	published := map[federation.PolicyID]bool{}
	note := func(id federation.PolicyID, order uint64) {
		_, member := st.Members[id.Origin]
		// This cluster's settings may name an author that the other members follow no more.
		chartered := len(s.Charter.Authors) == 0 || slices.Contains(s.Charter.Authors, id.Origin)
		published[id] = member && chartered && s.MayAuthor(id.Origin) && !s.revokes(id, order)
	}
	for _, p := range st.Policies {
		note(p.ID, p.Order)
	}
	for _, r := range st.ExportRules {
		note(federation.ExportRulesOf(r.Author), 0)
	}
	check := func(heir federation.ClusterName, id federation.PolicyID, order uint64) {
		if heir == s.Cluster && (published[id] || s.revokes(id, order) && !s.awaited(st, id)) {
			out = append(out, id)
		}
	}
	for _, p := range st.Inherited {
		check(p.Heir, p.ID, p.Order)
	}
	for _, r := range st.InheritedRules {
		check(r.Heir, federation.ExportRulesOf(r.Author), 0)
	}
	return out
}
