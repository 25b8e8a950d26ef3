package main

import (
	"io"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestAResidencyGapIsShownAndChangesNoExitCode(t *testing.T) {
	gap := explain.ResidencyGap{Caller: "shop/middle", Service: "shop/back", Clusters: []string{"us-west"}}
	services := throughJSON(t, []explain.Service{{Service: gap.Caller, Port: 80, ResidencyGaps: []explain.ResidencyGap{gap}}})
	wantLine(t, table(t, func(w io.Writer) { explainTable(w, services) }),
		"Advisory: shop/middle has a residency rule, and calls shop/back, which may be served in us-west, outside that rule")

	report := check.Report{Status: check.Warning, Groups: []check.Group{{Results: []check.Result{{Check: "residency-gap", Status: check.Warning, Advisory: true}}}}}
	if err := (&checkOptions{strict: true}).outcome(report); err != nil {
		t.Errorf("check --strict: %v", err)
	}
}

func TestAPredictionSuggestsNearOnlyForAPairWithoutIt(t *testing.T) {
	for _, declared := range []bool{false, true} {
		var out strings.Builder
		callEffectsText(&out, &explain.CallEffects{PulledApart: []explain.PulledApart{{Caller: "shop/middle", Service: "shop/back", Declared: declared}}})
		if text := out.String(); strings.Contains(text, "list the called service") == declared || strings.Contains(text, "in spite of its spec.near") != declared {
			t.Errorf("declared: %v: %s", declared, text)
		}
	}
}
