package reconcile

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// declaredFleet is three members, of which a is the founder, and the commits of their repository.
type declaredFleet struct {
	state   policystore.State
	commits [][]federation.Declaration
	// admitted are the roots that each secret has admitted.
	admitted map[string]string
	secrets  int
}

func declaredNames() []federation.ClusterName { return []federation.ClusterName{"a", "b", "c"} }

func newDeclaredFleet() *declaredFleet {
	f := &declaredFleet{admitted: map[string]string{}, commits: make([][]federation.Declaration, 1)}
	f.state.Members = map[federation.ClusterName]federation.Member{}
	for _, c := range declaredNames() {
		f.state.Members[c] = federation.Member{Name: c}
		f.commits[0] = append(f.commits[0], federation.Declaration{Cluster: c, Revision: 1, Author: c == "a", Location: federation.Location{Region: "r"}, SecretHash: f.secret()})
	}
	return f
}

func (f *declaredFleet) secret() string {
	f.secrets++
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, f.secrets)))
}

func (f *declaredFleet) spec(self federation.ClusterName) *Spec {
	s := &Spec{Federation: "prod", Cluster: self, Authors: []federation.ClusterName{"a"}, Initial: Initial{Authors: true}}
	return s.Under(f.state.Charter).With(nil)
}

// apply reports whether a manifest has changed the charter.
func (f *declaredFleet) apply(self federation.ClusterName, members []federation.Declaration) (bool, map[federation.ClusterName]error) {
	if !f.spec(self).MayAuthor(self) {
		return false, nil
	}
	was := f.state.Charter
	next, refused := f.spec(self).Declare(&f.state, Manifest{Members: members})
	f.state.Charter = next
	return !next.SameContent(was), refused
}

func (f *declaredFleet) edit(t *rapid.T) {
	next := slices.Clone(f.commits[len(f.commits)-1])
	d := &next[rapid.IntRange(1, 2).Draw(t, "entry")]
	d.Revision++
	d.Author, d.Voter = rapid.Bool().Draw(t, "author"), rapid.Bool().Draw(t, "voter")
	d.Location.Jurisdiction = rapid.SampledFrom([]federation.Jurisdiction{"EU", "US"}).Draw(t, "jurisdiction")
	d.SecretHash = rapid.SampledFrom([]string{d.SecretHash, "", f.secret()}).Draw(t, "secret")
	f.commits = append(f.commits, next)
}

func (f *declaredFleet) redeem(t *rapid.T) {
	d := rapid.SampledFrom(slices.Concat(f.commits...)).Draw(t, "declaration")
	root := rapid.SampledFrom([]string{"one", "other"}).Draw(t, "root")
	roster, err := f.state.Charter.Roster.Spend(d, root)
	current := d.SecretHash != "" && d.Revision == roster.Entry(d.Cluster).Revision
	if want := current && cmp.Or(f.admitted[d.SecretHash], root) == root; want != (err == nil) {
		t.Fatalf("%+v for root %s, after root %q: %v", d, root, f.admitted[d.SecretHash], err)
	}
	if err == nil {
		f.state.Charter.Roster, f.admitted[d.SecretHash] = roster, root
	}
}

// Commits reach any author in any order. The newest decides, no older one changes anything afterwards, and a secret
// admits one root, also if a stored charter has a stale roster.
func TestManifestsConvergeInAnyOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f, rosters := newDeclaredFleet(), make([]federation.Roster, 1, 64)
		t.Repeat(map[string]func(*rapid.T){
			"commit": f.edit, "redeem": f.redeem,
			"sync": func(t *rapid.T) {
				f.apply(rapid.SampledFrom(declaredNames()).Draw(t, "cluster"), rapid.SampledFrom(f.commits).Draw(t, "commit"))
				rosters = append(rosters, f.state.Charter.Roster)
			},
			"stale roster": func(t *rapid.T) {
				held := f.state.Charter.Roster
				if merged := rapid.SampledFrom(rosters).Draw(t, "stale").Merge(held, func(federation.ClusterName) bool { return false }); !merged.Equal(held) {
					t.Fatalf("%+v has become %+v", held, merged)
				}
			},
		})
		head := f.commits[len(f.commits)-1]
		f.apply("a", head)
		for _, d := range head {
			if s := f.spec("a"); s.MayAuthor(d.Cluster) != d.Author || slices.Contains(s.Charter.Voters, d.Cluster) != d.Voter || d.Revision > 1 && s.Locations[d.Cluster] != d.Location {
				t.Fatalf("%+v is not in force: %+v", d, s.Charter)
			}
			for _, old := range append(f.commits, nil) {
				if changed, _ := f.apply(d.Cluster, old); changed {
					t.Fatalf("%+v has changed the charter", old)
				}
			}
		}
	})
}

func TestFaultyDeclarationsAdmitNobody(t *testing.T) {
	f := newDeclaredFleet()
	members := f.commits[0]
	members[1].Author = true
	f.apply("a", members)
	admits := func(want bool, d federation.Declaration) {
		t.Helper()
		if _, err := f.state.Charter.Roster.Spend(d, "root"); want != (err == nil) {
			t.Errorf("%+v: %v", d, err)
		}
	}
	t.Log("Two authors differ, and then agree.")
	other := members[2]
	other.SecretHash = f.secret()
	f.apply("b", []federation.Declaration{other})
	f.apply("a", members)
	admits(false, other)
	admits(false, members[2])
	f.apply("b", members)
	admits(true, members[2])

	t.Log("A secret serves one name, and stays revoked.")
	other.Revision++
	f.apply("a", []federation.Declaration{other})
	for _, hash := range []string{other.SecretHash, members[2].SecretHash, f.secret()} {
		twins := []federation.Declaration{other, other}
		twins[0].Cluster, twins[0].SecretHash, twins[1].Cluster, twins[1].SecretHash = "d", hash, "e", hash
		f.apply("a", twins)
		admits(false, twins[0])
		admits(false, twins[1])
	}

	t.Log("A dismissed author's dispute ends, and a restore closes a secret under every revision.")
	differing := other
	differing.Voter = true
	f.apply("b", []federation.Declaration{differing})
	members[1].Revision, members[1].Author = 2, false
	f.apply("a", members)
	f.apply("a", members)
	admits(true, other)
	f.state.Charter.Roster.MinRevision = 100
	for _, other.Revision = range []int64{2, 50, 100} {
		f.apply("a", []federation.Declaration{other})
		admits(false, other)
	}

	members[0].Revision, members[0].Author = 2, false
	if _, refused := f.apply("a", members); !strings.Contains(fmt.Sprint(refused["a"]), "another author") {
		t.Errorf("dismissing itself: %v", refused)
	}
}

func TestAFounderDoubtsOnlyVotersThatItHasNeverKnown(t *testing.T) {
	s := &Spec{Cluster: "a", UnknownVoters: []federation.ClusterName{"b", "c"}}
	st := &policystore.State{Removed: map[federation.ClusterName]policystore.Removed{"b": {}}}
	if why := s.noNewFence(st); !strings.Contains(why, "names [c]") {
		t.Error(why)
	}
	if s.Charter.Voters = []federation.ClusterName{"c"}; s.noNewFence(st) != "" {
		t.Error("a voter that has left keeps fences closed")
	}
}
