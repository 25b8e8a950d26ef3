package dependents

import (
	"strings"
	"testing"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

func clusters(names string) (out []federation.ClusterName) {
	for name := range strings.FieldsSeq(names) {
		out = append(out, federation.ClusterName(name))
	}
	return out
}

func TestOthersDependOnAVoterAndOnTheOnlyAuthor(t *testing.T) {
	for name, c := range map[string]struct {
		others, authors, voters, reason string
		says                            []string
	}{
		"alone":                    {authors: "a", voters: "a"},
		"every member an author":   {others: "b"},
		"no author":                {others: "b", authors: "b", voters: "b"},
		"no author, like the rest": {others: "b", authors: "gone"},
		"one of two authors":       {others: "b c", authors: "a b", voters: "b c"},
		"the founder": {"b c", "a", "a", api.ReasonStoreVoter,
			[]string{"holds the policy store, on which b, c depend", "only author", "store grow", "store remove-member a"}},
		"one of three voters":             {"b c", "a b c", "a b c", api.ReasonStoreVoter, []string{"run `causewayctl store remove-member a`"}},
		"a voter and the only author":     {"b c", "a", "a b c", api.ReasonStoreVoter, []string{"authors add NAME", "store remove-member a"}},
		"the other author not registered": {"b", "a gone", "", api.ReasonOnlyAuthor, []string{"on which b depend", "authors add NAME"}},
		"many dependents":                 {"b c d e f g h i j k", "a", "", api.ReasonOnlyAuthor, []string{"h, i and 2 more depend"}},
	} {
		got, depend := On(Cluster{Name: "a", Others: clusters(c.others), Authors: clusters(c.authors), Voters: clusters(c.voters)})
		if got.Reason != c.reason || depend != (c.reason != "") {
			t.Errorf("%s: got %+v, %t; want the reason %q", name, got, depend, c.reason)
		}
		for _, words := range c.says {
			if !strings.Contains(got.Message, words) {
				t.Errorf("%s: %q lacks %q", name, got.Message, words)
			}
		}
	}
}
