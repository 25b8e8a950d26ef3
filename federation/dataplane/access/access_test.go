package access

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
)

var (
	web    = Caller{"shop", "web"}
	batch  = Caller{"shop", "batch"}
	euWest = []federation.ClusterName{"eu-west"}
)

func TestDecide(t *testing.T) {
	only := func(r Rule) *Rules { return Compile([]Policy{{Name: "p", Allow: []Rule{r}}}, false) }
	wide := Policy{Name: "wide", Allow: []Rule{{Clusters: euWest}}}
	trial := Policy{Name: "trial", Audit: true, Allow: []Rule{{Callers: []Caller{web}}}}
	for name, c := range map[string]struct {
		rules *Rules
		from  Source
		want  Decision
	}{
		"no rules":                  {Compile(nil, false), Source{}, Decision{Allow, NoPolicy, ""}},
		"default deny":              {Compile(nil, true), Source{"eu-west", "eu", web}, Decision{Deny, DefaultDeny, ""}},
		"a policy beats default":    {Compile([]Policy{wide}, true), Source{Cluster: "eu-west"}, Decision{Allow, RuleMatched, "wide"}},
		"another cluster":           {only(Rule{Clusters: euWest}), Source{"us-east", "us", web}, Decision{Deny, ClusterNotAllowed, "p"}},
		"a region not attested":     {only(Rule{Regions: []federation.Region{"eu", ""}}), Source{Cluster: "eu-west"}, Decision{Deny, ClusterNotAllowed, "p"}},
		"a whole namespace":         {only(Rule{Callers: []Caller{{Namespace: "shop"}}}), Source{"eu-west", "", batch}, Decision{Allow, RuleMatched, "p"}},
		"another service account":   {only(Rule{Callers: []Caller{web}}), Source{"eu-west", "", batch}, Decision{Deny, CallerNotAllowed, "p"}},
		"an unknown caller":         {only(Rule{Callers: []Caller{web, {}}}), Source{Cluster: "eu-west"}, Decision{Deny, CallerUnknown, "p"}},
		"the caller, elsewhere":     {only(Rule{Clusters: euWest, Callers: []Caller{web}}), Source{"us-east", "", web}, Decision{Deny, ClusterNotAllowed, "p"}},
		"a rule that names nothing": {only(Rule{}), Source{"eu-west", "eu", web}, Decision{Deny, ClusterNotAllowed, "p"}},
		"audit alone":               {Compile([]Policy{trial}, false), Source{"eu-west", "", batch}, Decision{Audit, CallerNotAllowed, "trial"}},
		"audit of a narrower rule":  {Compile([]Policy{trial, wide}, false), Source{"eu-west", "", batch}, Decision{Audit, CallerNotAllowed, "trial"}},
		"audit opens nothing":       {Compile([]Policy{trial, wide}, false), Source{"us-east", "", web}, Decision{Deny, ClusterNotAllowed, "wide"}},
		"audit keeps default deny":  {Compile([]Policy{trial}, true), Source{"eu-west", "", web}, Decision{Deny, DefaultDeny, ""}},
	} {
		if got := c.rules.Decide(c.from); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestTheIndexAgreesWithAScanOfTheRules(t *testing.T) {
	cluster := rapid.SampledFrom([]federation.ClusterName{"a", "b", "c", "d", "e", "f"})
	region := rapid.SampledFrom([]federation.Region{"eu", "us", "ap"})
	caller := rapid.SampledFrom([]Caller{web, batch, {Namespace: "shop"}, {"bank", "web"}})
	rule := rapid.Custom(func(t *rapid.T) Rule {
		return Rule{rapid.SliceOfN(cluster, 0, 2).Draw(t, "clusters"), rapid.SliceOfN(region, 0, 2).Draw(t, "regions"), rapid.SliceOfN(caller, 0, 2).Draw(t, "callers")}
	})
	rapid.Check(t, func(t *rapid.T) {
		// The padding moves the drawn rules across the words of the bitmaps.
		rules := slices.Repeat([]Rule{{Clusters: []federation.ClusterName{"z"}}}, rapid.IntRange(0, 130).Draw(t, "padding"))
		rules = append(rules, rapid.SliceOfN(rule, 0, 6).Draw(t, "rules")...)
		from := Source{cluster.Draw(t, "cluster"), region.Draw(t, "region"), rapid.SampledFrom([]Caller{web, batch, {"bank", "web"}, {}}).Draw(t, "caller")}
		admits, allows := false, false
		for _, r := range rules {
			here := !r.Equal(Rule{}) && (len(r.Clusters) == 0 || slices.Contains(r.Clusters, from.Cluster)) && (len(r.Regions) == 0 || slices.Contains(r.Regions, from.Region))
			admits = admits || here
			allows = allows || here && (len(r.Callers) == 0 || slices.Contains(r.Callers, from.Caller) || slices.Contains(r.Callers, Caller{Namespace: from.Caller.Namespace}))
		}
		compiled := Compile([]Policy{{Name: "p", Allow: rules}}, false)
		if got := compiled.Decide(from); got.Allowed() != allows || compiled.Admits(from.Cluster, from.Region) != admits {
			t.Fatalf("got %+v, want allowed %t and admitted %t", got, allows, admits)
		}
	})
}

func TestOnlyKubernetesNamesAreValidCallers(t *testing.T) {
	for c, want := range map[Caller]bool{
		web: true, {"a-1", "b.c"}: true, {}: false, {Namespace: "shop"}: false, {"shop", "a\r\nb"}: false, {"shop", `a"`}: false,
		{strings.Repeat("a", 64), "web"}: false, {"shop", strings.Repeat("a", 253)}: true, {"shop", strings.Repeat("a", 254)}: false,
	} {
		if c.Valid() != want {
			t.Errorf("%q: valid is %t", c, !want)
		}
	}
}

func BenchmarkDecideByTheLastOf1000Rules(b *testing.B) {
	p := Policy{Name: "p"}
	for i := range 999 {
		p.Allow = append(p.Allow, Rule{Clusters: euWest, Callers: []Caller{{"shop", fmt.Sprint("account-", i)}}})
	}
	p.Allow = append(p.Allow, Rule{Clusters: euWest, Regions: []federation.Region{"eu"}, Callers: []Caller{web}})
	rules := Compile([]Policy{p}, false)
	b.ReportAllocs()
	for b.Loop() {
		if !rules.Decide(Source{"eu-west", "eu", web}).Allowed() {
			b.Fatal("refused")
		}
	}
}
