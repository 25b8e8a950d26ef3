package reconcile

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestStatusWarnsWhileOneRegionHasAllAuthors(t *testing.T) {
	for name, c := range map[string]struct{ members, authors, want string }{
		"one author":                      {"a/us b/eu", "a", "all authors (a) are in region us"},
		"two authors in one region":       {"a/us b/us c/eu", "a b", "all authors (a, b) are in region us"},
		"the other author not registered": {"a/us b/eu", "a gone", "all authors (a) are in region us"},
		"authors in two regions":          {"a/us b/eu c/eu", "a c", ""},
		"every member an author":          {"a/us b/eu", "", ""},
		"no member elsewhere":             {"a/us b/us", "a", ""},
	} {
		var v View
		for member := range strings.FieldsSeq(c.members) {
			cluster, region, _ := strings.Cut(member, "/")
			v.Members = append(v.Members, MemberView{Member: federation.Member{Name: federation.ClusterName(cluster), Region: federation.Region(region)}})
		}
		for author := range strings.FieldsSeq(c.authors) {
			v.Authors = append(v.Authors, federation.ClusterName(author))
		}
		if got := v.Status().AuthorsWarning; !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
