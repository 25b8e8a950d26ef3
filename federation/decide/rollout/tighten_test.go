package rollout

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestTighteningIsOfResidencyForAnyService(t *testing.T) {
	eu, both := []federation.Region{"eu"}, []federation.Region{"eu", "us"}
	named := func(allowed []federation.Region, names ...string) federation.PolicyVersion {
		v := federation.PolicyVersion{Rules: federation.Rules{Residency: federation.Residency{AllowedRegions: allowed}}}
		for _, name := range names {
			v.Targets = append(v.Targets, federation.ServiceName{Namespace: "shop", Name: name})
		}
		return v
	}
	labelled := func(labels map[string]string) federation.PolicyVersion {
		v := named(eu)
		v.Scope, v.Labels = federation.ScopeLabels, labels
		return v
	}
	everything := named(eu)
	everything.Scope = federation.ScopeNamespace
	for name, c := range map[string]struct {
		before, after federation.PolicyVersion
		want          bool
	}{
		"a first residency":             {federation.PolicyVersion{}, named(eu, "a"), true},
		"a first policy without one":    {federation.PolicyVersion{}, named(nil, "a"), false},
		"fewer regions":                 {named(both, "a"), named(eu, "a"), true},
		"more regions":                  {named(eu, "a"), named(both, "a"), false},
		"none any more":                 {named(eu, "a"), named(nil, "a"), false},
		"one service more":              {named(eu, "a"), named(eu, "a", "b"), true},
		"one service less":              {named(eu, "a", "b"), named(eu, "a"), false},
		"the whole namespace":           {named(eu, "a"), everything, true},
		"a part of the namespace":       {everything, named(eu, "a"), false},
		"another label":                 {labelled(map[string]string{"x": "1"}), labelled(map[string]string{"x": "2"}), true},
		"fewer labels reach more":       {labelled(map[string]string{"x": "1", "y": "1"}), labelled(map[string]string{"x": "1"}), true},
		"more labels reach fewer":       {labelled(map[string]string{"x": "1"}), labelled(map[string]string{"x": "1", "y": "1"}), false},
		"another order, same residency": {named(eu, "a"), func() federation.PolicyVersion { v := named(eu, "a"); v.Regions = both; return v }(), false},
	} {
		if got := Tightens(c.before, c.after); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// The whole way, with the real rule: past the waves at once, and no undo goes behind it.
func TestATightenedResidencySkipsWavesAndNoUndoLoosensIt(t *testing.T) {
	member := federation.Member{Name: "last", Region: "far"}
	version := func(generation int64, allowed ...federation.Region) federation.PolicyVersion {
		return federation.PolicyVersion{
			Generation: generation, Targets: []federation.ServiceName{{Namespace: "shop", Name: "checkout"}},
			Rules: federation.Rules{Residency: federation.Residency{AllowedRegions: allowed}},
		}
	}
	p := federation.Policy{
		PolicyVersion: version(2, "eu"), History: []federation.PolicyVersion{version(1, "eu", "us")},
		Rollout: &federation.RolloutPlan{Waves: []federation.Wave{{Regions: []federation.Region{"near"}}}},
	}
	progressing := &federation.Rollout{To: 2, From: 1, Phase: federation.RolloutProgressing}
	if v, why, ok := InForce(p, progressing, member); !ok || v.Generation != 2 || why.Reason != ReasonTightened {
		t.Errorf("in the last wave: %+v, %+v", v, why)
	}
	p.Undo = 1
	if v, _, ok := InForce(p, progressing, member); !ok || v.Generation != 2 {
		t.Errorf("undone: %+v", v)
	}
}
