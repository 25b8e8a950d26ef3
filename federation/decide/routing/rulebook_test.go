package routing

import (
	"fmt"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
)

// Whatever policies there are, the book finds what a search through all of them does.
func TestPropertyRulebookIsWhatASearchFinds(t *testing.T) {
	services := []federation.ServiceName{{Namespace: "shop", Name: "a"}, {Namespace: "shop", Name: "b"}, {Namespace: "bank", Name: "a"}}
	cut := map[string]string{}
	for i := range federation.MaxExportLabels {
		cut[fmt.Sprint("a", i)] = "x"
	}
	labels := rapid.SampledFrom([]map[string]string{nil, {"pii": "yes"}, {"pii": "no"}, {"pii": "yes", "tier": "front"}, {"tier": "front"}, cut})
	rapid.Check(t, func(t *rapid.T) {
		var policies []*federation.Policy
		for i := range rapid.IntRange(0, 8).Draw(t, "policies") {
			p := &federation.Policy{Order: uint64(i + 1)} //nolint:gosec // small
			p.ID.Namespace = rapid.SampledFrom([]string{"shop", "bank"}).Draw(t, "namespace")
			p.Scope = federation.PolicyScope(rapid.IntRange(0, int(federation.ScopeUnknown)).Draw(t, "scope")) //nolint:gosec // small
			p.Targets, p.Labels = services[:rapid.IntRange(0, 3).Draw(t, "targets")], labels.Draw(t, "labels")
			if rapid.Bool().Draw(t, "restricts") {
				p.Residency.AllowedRegions = []federation.Region{"eu"}
			}
			policies = append(policies, p)
		}
		var book *rulebook
		for _, svc := range services {
			book = book.of(policies)
			exports := []federation.Export{{Labels: labels.Draw(t, "first")}, {Labels: labels.Draw(t, "second")}}
			if got, want := book.rule(svc, exports), Rule(policies, svc, exports); !reflect.DeepEqual(got, want) {
				t.Fatalf("%s: %+v, want %+v", svc, got, want)
			}
			overlaps := NewOverlaps(policies, map[federation.ServiceName][]federation.Export{svc: exports})
			for _, p := range policies {
				if few, their := overlaps.Of(p); reaches(p, svc, exports[:1], has) && !reflect.DeepEqual(Rule(few, svc, their[svc]), Rule(policies, svc, exports)) {
					t.Fatalf("%s is decided otherwise among the overlaps of %+v", svc, p)
				}
			}
		}
	})
}
