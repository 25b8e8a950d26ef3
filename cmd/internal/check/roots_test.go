package check

import (
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestOneFaultIsOneResultWithTheGravestStatus(t *testing.T) {
	port := func(name string, d explain.Diagnosis) *explain.Service {
		d.Finding = "of " + name + "."
		return &explain.Service{Service: "shop/" + name, Port: 80, Diagnosis: &d}
	}
	front := port("front", explain.Diagnosis{Cause: explain.CauseDependency, Failing: 1, Root: &explain.Root{Service: "shop/back", Port: 80, Through: []string{"shop/middle"}}})
	middle := port("middle", explain.Diagnosis{Cause: explain.CauseDependency, Root: &explain.Root{Service: "shop/back", Port: 80}})
	back, apart := port("back", explain.Diagnosis{Cause: explain.CausePodsSlow}), port("apart", explain.Diagnosis{Cause: explain.CausePodsSlow})

	got := byRoot([]*explain.Service{front, apart, middle, back})
	if len(got) != 2 || got[0].Message != "shop/back:80: of back. It affects shop/middle, shop/front." || got[0].Status != Failed || got[0].Advisory || !got[1].Advisory {
		t.Errorf("%+v", got)
	}
	if got := byRoot([]*explain.Service{front, middle}); len(got) != 1 || !strings.HasPrefix(got[0].Message, "shop/middle:80: of middle.") {
		t.Errorf("with a root that has no cause of its own: %+v", got)
	}
	middle.Candidates = []explain.Candidate{{Share: 1, Degraded: &explain.Degraded{}}}
	if got := byRoot([]*explain.Service{middle, back}); len(got) != 1 || got[0].Status != Failed {
		t.Errorf("with a degraded cluster that keeps its calls: %+v", got)
	}
}

func TestResidencyGapsAreOnlyAdvisory(t *testing.T) {
	for _, gaps := range []int{1, explain.MaxCallFindings} {
		f := healthy(2)
		before := len(Judge(f).Results(Warning))
		for range gaps {
			f.Status.Value.ResidencyGaps = append(f.Status.Value.ResidencyGaps,
				explain.ResidencyGap{Caller: "shop/checkout", Service: "shop/back", Clusters: []string{"b"}}, explain.ResidencyGap{Caller: "bank/other"})
		}
		report := Judge(f)
		warnings := report.Results(Warning)
		found := slices.DeleteFunc(slices.Clone(warnings), func(r Result) bool { return r.Check != "residency-gap" })
		if len(found) != min(gaps, maxListed+1) || len(warnings) != before+len(found) || report.Status == Failed || report.Status == Skipped {
			t.Fatalf("%s with %+v", report.Status, warnings)
		}
		if slices.ContainsFunc(found, func(r Result) bool { return !r.Advisory }) {
			t.Errorf("would fail --strict: %+v", found)
		}
		if r := found[0]; !strings.Contains(r.Message, "calls shop/back, which may be served in b") || !strings.Contains(r.Fix, "give shop/back the same rule") {
			t.Errorf("%+v", r)
		}
	}
}
