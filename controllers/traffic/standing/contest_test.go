package standing

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func at(scope federation.PolicyScope, name string, order uint64, regions ...federation.Region) *federation.Policy {
	p := &federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "shop", Name: name}, Order: order}
	p.Scope, p.Regions = scope, regions
	switch scope {
	case federation.ScopeName:
		p.Targets = []federation.ServiceName{{Namespace: "shop", Name: "checkout"}}
	case federation.ScopeLabels:
		p.Labels = map[string]string{"tier": "front"}
	case federation.ScopeFederation:
		p.ID = federation.DefaultsOf(federation.ClusterName(name))
	}
	return p
}

func exports(names ...string) map[federation.ServiceName][]federation.Export {
	out := map[federation.ServiceName][]federation.Export{{Namespace: "bank", Name: "checkout"}: {{}}}
	for _, name := range names {
		out[federation.ServiceName{Namespace: "shop", Name: name}] = []federation.Export{{Labels: map[string]string{"tier": "front"}}}
	}
	return out
}

func TestConflictsAcrossScopesNameTheWinner(t *testing.T) {
	name, labels, all := at(federation.ScopeName, "name", 9, "x"), at(federation.ScopeLabels, "labels", 5, "y"), at(federation.ScopeNamespace, "all", 1, "z")
	policies := []*federation.Policy{all, labels, name}
	for what, c := range map[string]struct {
		p          *federation.Policy
		exported   []string
		winner     string
		narrower   bool
		exceptions string
	}{
		"the narrowest, though it is the youngest":  {name, []string{"checkout"}, "", false, ""},
		"labels, one of whose two has its own":      {labels, []string{"checkout", "cart"}, "", false, "checkout (a:shop/name)"},
		"the namespace, of which nothing is left":   {all, []string{"checkout", "cart"}, "labels", true, ""},
		"the namespace, in which nothing is yet":    {all, nil, "", false, ""},
		"a second one for the namespace":            {at(federation.ScopeNamespace, "second", 2, "x"), []string{"other"}, "labels", true, ""},
		"a second one by labels":                    {at(federation.ScopeLabels, "second", 6, "x"), []string{"cart"}, "labels", false, ""},
		"a second one with the same rules":          {at(federation.ScopeLabels, "second", 6, "y"), []string{"cart"}, "", false, ""},
		"an older one by labels, which takes over":  {at(federation.ScopeLabels, "older", 4, "x"), []string{"cart"}, "", false, ""},
		"a second one by name, exported by nobody":  {at(federation.ScopeName, "second", 10, "y"), nil, "name", false, ""},
		"an older one by name, which has the floor": {at(federation.ScopeName, "older", 8, "y"), nil, "", false, ""},
	} {
		got := Among(policies, exports(c.exported...), c.p)
		winner := ""
		if got.Winner != nil {
			winner = got.Winner.ID.Name
		}
		if winner != c.winner || got.Narrower != c.narrower || !strings.Contains(got.Exceptions(), c.exceptions) || c.exceptions == "" && got.Exceptions() != "" {
			t.Errorf("%s: %q, narrower %t, except %q", what, winner, got.Narrower, got.Exceptions())
		}
	}
}

func TestDefaultsOfTheFederationFollowTheFirstThatWereStated(t *testing.T) {
	first, second := at(federation.ScopeFederation, "b", 3, "x"), at(federation.ScopeFederation, "a", 4, "y")
	policies := []*federation.Policy{first, second}
	if got := Among(policies, nil, second); got.Winner == nil || got.Winner.ID.Origin != "b" {
		t.Errorf("%+v", got)
	}
	if got := Among(policies, nil, first); got.Winner != nil {
		t.Errorf("%+v", got)
	}
}
