package reconcile

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
)

// Initial says which entries of a Spec only stand in for the charter: those from the answer to a token, and
// a founder's word on itself. All other entries are settings, and win.
type Initial struct {
	// Founder says that no cluster has admitted this one, and that the others trust it by their tokens.
	Founder   bool
	Authors   bool
	Domains   map[federation.TrustDomain]bool
	Locations map[federation.ClusterName]bool
	// Charter is the one in the answer to the token.
	Charter federation.Charter
}

// Under returns the Spec as a charter changes it. With adds the locations.
func (s *Spec) Under(c federation.Charter) *Spec {
	if c.Sequence == 0 && len(s.Recovery.Hosts) == 0 {
		return s
	}
	out := *s
	if len(s.Authors) == 0 { // every member may sign, and must not place or promote itself
		c.Authors, c.Anchors, c.Placements, c.Voters = nil, nil, nil, nil
	}
	if out.Charter = c; s.Initial.Authors && len(c.Authors) > 0 {
		out.Authors = c.Authors
	}
	out.Authors = s.Recovery.withHosts(out.Authors, &c)
	out.Bundles, out.Locations = maps.Clone(s.Bundles), maps.Clone(s.Locations)
	for _, r := range c.Retired {
		if r.Token != "" || r.Cluster == s.Cluster {
			continue
		}
		if domain := federation.ClusterTrustDomain(s.Federation, r.Cluster); s.Initial.Domains[domain] {
			delete(out.Bundles, domain)
		}
		if s.Initial.Locations[r.Cluster] {
			delete(out.Locations, r.Cluster)
		}
	}
	return &out
}

// Incarnation returns which of the clusters that have had a name has it now. s has the admissions in force.
func (s *Spec) Incarnation(c federation.ClusterName) federation.Incarnation {
	return federation.Incarnation{Cluster: c, Token: s.Admissions[c].Token}
}

// Steward returns the author that does what any author could: the first by name that reaches the store.
func (s *Spec) Steward(st *policystore.State) (first federation.ClusterName) {
	for c := range st.Presence {
		if s.MayAuthor(c) && (first == "" || c < first) {
			first = c
		}
	}
	return first
}

// AmendObstacle says why this cluster may not change the charter; "" if it may.
func (s *Spec) AmendObstacle() string {
	if !s.MayAuthor(s.Cluster) {
		return fmt.Sprintf("cluster %s is not an author of the federation: give the --context of one of %v", s.Cluster, s.Authors)
	}
	return ""
}

// Amend returns the charter that a request leads to. s has the admissions in force.
func (s *Spec) Amend(st *policystore.State, a federation.Amendment) (federation.Charter, error) {
	next := st.Charter.Next(s.Cluster)
	if why := s.AmendObstacle(); why != "" {
		return next, errors.New(why)
	}
	if len(s.Authors) == 0 && (len(a.AddAuthors)+len(a.RemoveAuthors)+len(a.Voters) > 0 || a.Locate != nil) {
		return next, errors.New("the federation has no list of authors, so every member is one, and none may speak for the others: set authority.authors and authority.locations in every cluster")
	}
	named := slices.Concat(a.AddAuthors, a.Voters)
	if a.Locate != nil {
		named = append(named, a.Locate.Cluster)
	}
	for _, c := range named {
		if _, member := st.Members[c]; !member {
			return next, fmt.Errorf("the federation has no member %.80q: its members are %v", c, slices.Sorted(maps.Keys(st.Members)))
		}
	}
	if err := s.amendAuthors(&next, a); err != nil {
		return next, err
	}
	if a.Locate != nil {
		if err := jointoken.ValidateNewcomer(a.Locate.Cluster, a.Locate.Location()); err != nil {
			return next, err
		}
		place(&next, s.Incarnation(a.Locate.Cluster), a.Locate.Location())
	}
	if len(a.Voters) > 0 {
		next.Voters = sortedSet(a.Voters)
	}
	for _, r := range a.Revoke {
		if _, done := next.Revokes(r.ID(), r.Order); !done && (stores(st, r) || s.keeps(st, r)) {
			r.By = s.Cluster
			next.Revoked = append(next.Revoked, r)
		}
	}
	s.anchor(&next)
	return next, next.Validate()
}

func (s *Spec) amendAuthors(next *federation.Charter, a federation.Amendment) error {
	if len(a.AddAuthors)+len(a.RemoveAuthors) == 0 {
		return nil
	}
	if slices.Contains(a.RemoveAuthors, s.Cluster) {
		return fmt.Errorf("%s cannot dismiss itself, because another author has to inherit what it has signed: give the --context of another author; "+
			"if it is the last one, first add one with `causewayctl authors add`", s.Cluster)
	}
	for _, c := range a.RemoveAuthors {
		if why := s.heirObstacle(c); why != "" {
			return errors.New(why)
		}
	}
	if len(next.Authors) == 0 {
		next.Authors = s.Authors
	}
	// This cluster stays: its own settings may make it an author where the charter does not.
	next.Authors = sortedSet(slices.Concat(next.Authors, a.AddAuthors, []federation.ClusterName{s.Cluster}))
	next.Authors = slices.DeleteFunc(next.Authors, func(c federation.ClusterName) bool { return slices.Contains(a.RemoveAuthors, c) })
	next.Anchors = slices.DeleteFunc(next.Anchors, func(x federation.Anchor) bool { return slices.Contains(a.RemoveAuthors, x.Cluster) })
	return nil
}

func sortedSet(names []federation.ClusterName) []federation.ClusterName {
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

func place(c *federation.Charter, who federation.Incarnation, at federation.Location) {
	p := federation.Placement{Incarnation: who, Region: at.Region, Jurisdiction: at.Jurisdiction}
	if i := slices.IndexFunc(c.Placements, func(o federation.Placement) bool { return o.Cluster == who.Cluster }); i >= 0 {
		c.Placements[i] = p
	} else {
		c.Placements = append(c.Placements, p)
	}
}

// anchor restates the admissions of the authors that lack an anchor. It changes none that is there, so
// authors whose settings differ do not undo each other's work.
func (s *Spec) anchor(c *federation.Charter) {
	authors := c.Authors
	if len(authors) == 0 {
		authors = s.Authors
	}
	for _, author := range authors {
		a, admitted := s.Admissions[author]
		if admitted && !c.Anchored(author) && !slices.Contains(c.Retired, a.Incarnation()) && len(c.Anchors) < federation.MaxAuthors {
			c.Anchors = append(c.Anchors, a.Anchor())
		}
	}
}

// Anchored returns the next charter, in which every author has an anchor.
func (s *Spec) Anchored(st *policystore.State) federation.Charter {
	next := st.Charter.Next(s.Cluster)
	s.anchor(&next)
	return next
}

// Retire returns the next charter, in which the cluster that has a name now is trusted no more. The name
// stays among the authors and voters, for the cluster that gets it next.
func (s *Spec) Retire(st *policystore.State, cluster federation.ClusterName) federation.Charter {
	next := s.Anchored(st)
	if who := s.Incarnation(cluster); !slices.Contains(next.Retired, who) && (who.Token != "" || next.Founder == cluster) {
		next.Retired = append(next.Retired, who)
	}
	forget(&next, func(c federation.ClusterName) bool { return c == cluster })
	return next
}

func forget(c *federation.Charter, gone func(federation.ClusterName) bool) {
	if gone(c.Founder) {
		c.Founder = ""
	}
	c.Anchors = slices.DeleteFunc(c.Anchors, func(a federation.Anchor) bool { return gone(a.Cluster) })
	c.Placements = slices.DeleteFunc(c.Placements, func(p federation.Placement) bool { return gone(p.Cluster) })
}

// recoveryLeap is added to the number of a recovery's charter, so that it follows those which only a lost cluster has seen.
const recoveryLeap = 1000

// Upkeep returns the next charter as this author keeps it without being asked. A founder states where it
// is, and the host of a recovery that it is an author. The steward anchors the authors, and drops what nothing depends on. stored are the validly signed admissions.
func (s *Spec) Upkeep(st *policystore.State, stored []federation.Admission) federation.Charter {
	next, own := st.Charter.Next(s.Cluster), federation.Incarnation{Cluster: s.Cluster}
	if s.Initial.Founder && next.Founder == "" && !slices.Contains(next.Retired, own) {
		next.Founder = s.Cluster
		place(&next, own, s.Locations[s.Cluster])
	}
	_, present := st.Presence[s.Cluster] // the command ends with this charter, and a promotion needs the presence
	if joined := s.Recovery.Joined; present && joined.Host == s.Cluster && joined.Follows(next.Recovered.Recovery) {
		next.Sequence, next.Recovered, next.Voters = next.Sequence+recoveryLeap, joined, []federation.ClusterName{s.Cluster}
		next.Authors = sortedSet(slices.Concat(next.Authors, s.Authors))
		s.anchor(&next)
		return next
	}
	if s.Steward(st) != s.Cluster {
		return next
	}
	s.anchor(&next)
	removed := func(c federation.ClusterName) bool { _, is := st.Removed[c]; return is }
	forget(&next, removed)
	next.Recovered.Lost = slices.DeleteFunc(next.Recovered.Lost, func(c federation.ClusterName) bool { _, back := st.Presence[c]; return back || removed(c) })
	next.Voters, next.Roster = slices.DeleteFunc(next.Voters, removed), next.Roster.Without(removed)
	if left := slices.DeleteFunc(slices.Clone(next.Authors), removed); len(left) > 0 {
		next.Authors = left
	}
	admitted := func(who federation.Incarnation) bool {
		return who.Token == "" || slices.ContainsFunc(stored, func(a federation.Admission) bool { return a.Incarnation() == who })
	}
	next.Retired = slices.DeleteFunc(next.Retired, func(who federation.Incarnation) bool { return !admitted(who) })
	next.Placements = slices.DeleteFunc(next.Placements, func(p federation.Placement) bool { return !admitted(p.Incarnation) && !next.Anchored(p.Cluster) })
	next.Revoked = slices.DeleteFunc(next.Revoked, func(r federation.Revocation) bool {
		// An origin that is away may write its value back into a store that was restored.
		_, present := st.Presence[r.Origin]
		trusted := s.Bundles[federation.ClusterTrustDomain(s.Federation, r.Origin)] != nil || st.Members[r.Origin].Name != ""
		return !stores(st, r) && (present || removed(r.Origin) || !trusted) && !s.keeps(st, r)
	})
	return next
}

// stores reports whether the store has the value that a revocation names, or a copy of it.
func stores(st *policystore.State, r federation.Revocation) bool {
	policy := func(p *federation.Policy) bool { return p.ID == r.ID() && p.Order == r.Order }
	rules := func(x federation.ExportRules) bool { return federation.ExportRulesOf(x.Author) == r.ID() }
	_, unreadable := st.Refused[r.ID()]
	return unreadable || slices.ContainsFunc(st.Policies, policy) || slices.ContainsFunc(st.Inherited, policy) ||
		slices.ContainsFunc(st.ExportRules, rules) || slices.ContainsFunc(st.InheritedRules, rules) ||
		slices.ContainsFunc(st.Drains, func(d federation.Drain) bool { return d.ID == r.ID() })
}
