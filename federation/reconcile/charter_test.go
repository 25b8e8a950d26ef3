package reconcile

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

func charterState(members ...federation.ClusterName) *policystore.State {
	st := &policystore.State{Members: map[federation.ClusterName]federation.Member{}}
	for _, name := range members {
		st.Members[name] = federation.Member{Name: name}
	}
	return st
}

func TestWithoutAListOfAuthorsNobodyPlacesOrPromotesItself(t *testing.T) {
	s := &Spec{Cluster: "a", Initial: Initial{Authors: true}}
	own := federation.Placement{Incarnation: federation.Incarnation{Cluster: "b"}, Region: "b", Jurisdiction: "EU"}
	under := s.Under(federation.Charter{
		Sequence: 1, Authors: []federation.ClusterName{"b"}, Voters: []federation.ClusterName{"b"},
		Placements: []federation.Placement{own}, Anchors: []federation.Anchor{{Placement: own}},
	})
	if got := under.With(under.Believe(nil, nil)); !got.MayAuthor("a") || len(got.Locations)+len(got.Admissions)+len(got.Charter.Voters) > 0 {
		t.Errorf("got %+v", got)
	}
	if _, err := s.Amend(charterState("a", "b"), federation.Amendment{Locate: &own}); err == nil || !strings.Contains(err.Error(), "no list of authors") {
		t.Errorf("got %v", err)
	}
}

func TestTheCharterHasLimits(t *testing.T) {
	s, st := &Spec{Cluster: "a", Authors: []federation.ClusterName{"a"}}, charterState("a")
	var authors, drains federation.Amendment
	for i := range federation.MaxRevocations + 1 {
		name := federation.ClusterName(fmt.Sprint("c", i))
		st.Members[name] = federation.Member{Name: name}
		st.Drains = append(st.Drains, federation.Drain{ID: federation.PolicyID{Origin: "b", Name: string(name)}})
		authors.AddAuthors, drains.Revoke = append(authors.AddAuthors, name), append(drains.Revoke, federation.Revocation{Origin: "b", Name: string(name)})
	}
	for says, a := range map[string]federation.Amendment{"at most 16 are allowed": authors, "which is the limit": drains} {
		if _, err := s.Amend(st, a); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("got %v, want %q", err, says)
		}
	}
}

func TestWhichOfAPolicyAndItsCopiesCounts(t *testing.T) {
	id := federation.PolicyID{Origin: "origin", Namespace: "shop", Name: "p"}
	by := func(heir federation.ClusterName, order uint64) []*federation.Policy {
		return []*federation.Policy{{ID: id, Order: order, Heir: heir}}
	}
	revoked := []federation.Revocation{{Origin: id.Origin, Namespace: id.Namespace, Name: id.Name, Order: 1}}
	for name, c := range map[string]struct {
		authors           []federation.ClusterName
		originals, copies []*federation.Policy
		revoked           []federation.Revocation
		want              string
	}{
		"the original of an author":  {[]federation.ClusterName{"origin", "heir"}, by("", 1), by("heir", 1), nil, "origin"},
		"the copy after a dismissal": {[]federation.ClusterName{"heir"}, by("", 1), by("heir", 1), nil, "heir"},
		"one of two copies":          {nil, nil, slices.Concat(by("heir", 1), by("other", 1)), nil, "heir"},
		"no copy by a member":        {[]federation.ClusterName{"origin"}, nil, by("heir", 1), nil, ""},
		"neither when revoked":       {nil, by("", 1), by("heir", 1), revoked, ""},
		"one that is published anew": {nil, by("", 2), by("heir", 1), revoked, "origin"},
	} {
		s, got := &Spec{Authors: c.authors, Charter: federation.Charter{Revoked: c.revoked}}, ""
		for _, p := range s.admitted(s.policiesOf(&policystore.State{Policies: c.originals, Inherited: c.copies})) {
			got += string(p.Signer())
		}
		if got != c.want {
			t.Errorf("%s: those signed by %q count, want %q", name, got, c.want)
		}
	}
}

// The founder is removed, so its heir's admission has only that heir's own signature.
func TestADismissedAuthorStaysAMember(t *testing.T) {
	admission := func(by, c federation.ClusterName) federation.Admission {
		return federation.Admission{
			Author: by, AuthorDomain: federation.ClusterTrustDomain("x", by), Cluster: c, TrustDomain: federation.ClusterTrustDomain("x", c), Token: string(c), Bundle: "pem",
		}
	}
	stored, st := []federation.Admission{admission("a", "a"), admission("a", "b")}, charterState("a", "b")
	st.Charter = federation.Charter{Sequence: 3, Authors: []federation.ClusterName{"a", "b"}, Anchors: []federation.Anchor{stored[0].Anchor(), stored[1].Anchor()}}
	settings := &Spec{Federation: "x", Cluster: "b", Authors: []federation.ClusterName{"founder"}, Initial: Initial{Authors: true}}
	s := settings.Under(st.Charter)
	s = s.With(s.Believe(stored, nil))
	next, err := s.Amend(st, federation.Amendment{RemoveAuthors: []federation.ClusterName{"a"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range s.Dismissal(st, stored, "a").Admissions {
		stored = append(stored, admission("b", a.Cluster))
	}
	if got := settings.Under(next).Believe(stored, nil)["a"]; got.Author != "b" {
		t.Errorf("its admission is %+v", got)
	}
}

func TestAnHeirsOwnListOfAuthorsEndsNoPolicy(t *testing.T) {
	dismiss := federation.Amendment{RemoveAuthors: []federation.ClusterName{"a"}}
	id := federation.PolicyID{Origin: "a", Namespace: "shop", Name: "p"}
	s, st := &Spec{Cluster: "b", Authors: []federation.ClusterName{"a", "b"}}, charterState("a", "b")
	st.Policies, st.Inherited = []*federation.Policy{{ID: id, Order: 1}}, []*federation.Policy{{ID: id, Order: 1, Heir: "b"}}
	next, err := s.Amend(st, dismiss)
	if needless := s.Under(next).Needless(st); err != nil || len(needless) > 0 {
		t.Errorf("it would delete its copies %v: %v", needless, err)
	}

	st.Charter = federation.Charter{Sequence: 1, Authors: s.Authors}
	s = (&Spec{Cluster: "b", Authors: []federation.ClusterName{"b", "c"}}).Under(st.Charter)
	_, err = s.Amend(st, dismiss)
	if why := s.Removal(st, "a").Obstacle; !strings.Contains(why, "lacks the author a") || err == nil || err.Error() != why {
		t.Errorf("of an author that it does not follow, the removal gets %q, and the dismissal %v", why, err)
	}
}
