package reconcile

import (
	"maps"
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestWhichAdmissionsAreBelieved(t *testing.T) {
	type names = []federation.ClusterName
	type domains = map[federation.ClusterName]federation.TrustDomain
	own := func(c federation.ClusterName) federation.TrustDomain { return federation.ClusterTrustDomain("prod", c) }
	by := func(author, c federation.ClusterName) federation.Admission {
		return federation.Admission{Author: author, AuthorDomain: own(author), Cluster: c, TrustDomain: own(c)}
	}
	for name, c := range map[string]struct {
		stored             []federation.Admission
		stated, registered domains
		want               names
	}{
		"by an admitted author, in any order":  {stored: []federation.Admission{by("b", "c"), by("a", "b")}, want: names{"b", "c"}},
		"by an admitted non-author":            {stored: []federation.Admission{by("a", "d"), by("d", "e")}, want: names{"d"}},
		"authors that only admit each other":   {stored: []federation.Admission{by("b", "c"), by("c", "b"), by("b", "b")}},
		"the name of a member of another root": {stored: []federation.Admission{by("a", "d")}, registered: domains{"d": "mesh.example.org"}},
		"the trust domain of another member":   {stored: []federation.Admission{by("a", "d")}, registered: domains{"e": own("d")}},
		"the name of a seed":                   {stored: []federation.Admission{by("a", "d")}, stated: domains{"d": "mesh.example.org"}},
		"a trust domain of its choice":         {stored: []federation.Admission{{Author: "a", AuthorDomain: own("a"), Cluster: "d", TrustDomain: "mesh.example.org"}}},
	} {
		spec := &Spec{Federation: "prod", Authors: names{"a", "b", "c"}, Bundles: map[federation.TrustDomain][]byte{own("a"): []byte("root")}, Domains: c.stated}
		if got := slices.Sorted(maps.Keys(spec.Believe(c.stored, c.registered))); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
