package schema

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
)

// anyVersion is a version that Validate lets pass, with every field drawn.
func anyVersion(t *rapid.T, label string) federation.PolicyVersion {
	names := rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"a", "b", "c", "d"}), 1, 3, rapid.ID[string])
	places := func(name string) []string {
		if rapid.Bool().Draw(t, label+" no "+name) {
			return nil
		}
		return names.Draw(t, label+" "+name)
	}
	after := func(name string) time.Duration {
		return time.Duration(rapid.Int64Range(0, int64(168*time.Hour)).Draw(t, label+" "+name))
	}
	v := federation.PolicyVersion{
		Generation: rapid.Int64Range(1, 9).Draw(t, label+" generation"),
		Scope:      rapid.SampledFrom([]federation.PolicyScope{federation.ScopeName, federation.ScopeLabels, federation.ScopeNamespace}).Draw(t, label+" scope"),
		Rules: federation.Rules{
			OnPartition: federation.PartitionKeep, MaxRecordAge: after("age"), MaxAddedLatency: after("latency"),
			BeyondLatency: rapid.SampledFrom([]federation.BeyondLatency{"", federation.BeyondServe, federation.BeyondShed}).Draw(t, label+" beyond"),
			Spill: federation.Spill{
				Threshold: rapid.Uint16Range(0, 1000).Draw(t, label+" threshold"), Floor: rapid.Uint16Range(0, 1000).Draw(t, label+" floor"),
				Ramp: after("ramp"), Dwell: after("dwell"),
			},
			Mode:     rapid.SampledFrom([]federation.Mode{"", federation.ModeAdvise, federation.ModeManual}).Draw(t, label+" mode"),
			Degraded: rapid.SampledFrom([]federation.DegradedAction{"", federation.DegradedMoveOnFailure, federation.DegradedMove, federation.DegradedReport}).Draw(t, label+" degraded"),
			Priority: rapid.SampledFrom([]federation.Priority{"", federation.PriorityLow, federation.PriorityHigh}).Draw(t, label+" priority"),
			Residency: federation.Residency{
				AllowedRegions: texts[federation.Region](places("allowed")), DeniedRegions: texts[federation.Region](places("denied")),
				AllowedJurisdictions: texts[federation.Jurisdiction](places("allowed law")), DeniedJurisdictions: texts[federation.Jurisdiction](places("denied law")),
				MaxPolicyAge: after("policy age"),
			},
			Objectives: federation.Objectives{Availability: rapid.Uint32Range(0, 1e6).Draw(t, label+" availability"), LatencyP99: after("p99")},
		},
	}
	switch v.Scope {
	case federation.ScopeName:
		for _, name := range names.Draw(t, label+" targets") {
			v.Targets = append(v.Targets, federation.ServiceName{Namespace: "n", Name: name})
		}
	case federation.ScopeLabels:
		v.Labels = map[string]string{"tier": "front"}
	}
	if regions := texts[federation.Region](places("regions")); rapid.Bool().Draw(t, label+" weighted") {
		for _, r := range regions {
			v.Weights = append(v.Weights, federation.RegionWeight{Region: r, Weight: rapid.Uint32Range(0, 1000).Draw(t, label+" weight")})
		}
	} else {
		v.Regions = regions
	}
	return v
}

func texts[T ~string](in []string) []T {
	var out []T
	for _, s := range in {
		out = append(out, T(s))
	}
	return out
}

// What was written comes back, whatever the key held before: nothing that was taken back
// lives on.
func TestPoliciesComeBackAsTheyWereWritten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var before []byte
		for range 2 {
			p := federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "n", Name: "p"}, Order: 1, Revision: 7, Observed: 9, PolicyVersion: anyVersion(t, "newest")}
			if rapid.Bool().Draw(t, "a history") {
				p.History = []federation.PolicyVersion{anyVersion(t, "earlier")}
			}
			text, err := encodeValue(policyToValue(p), before)
			if err != nil {
				t.Fatal(err)
			}
			got, err := DecodePolicy(Ref{Cluster: "a", Namespace: "n", Name: "p"}, text, 7)
			if err != nil || !got.Same(p.PolicyVersion) || len(got.History) != len(p.History) {
				t.Fatalf("%v\n%s", err, cmp.Diff(p, got))
			}
			for i, v := range p.History {
				if !got.History[i].Same(v) {
					t.Fatal(cmp.Diff(v, got.History[i]))
				}
			}
			before = text
		}
	})
}

// policyWith is a policy's value as somebody wrote it, with rules and reach as they are.
func policyWith(t *testing.T, rules, reach string) (federation.Policy, error) {
	t.Helper()
	value := `{"schemaVersion":1,"order":1,"generation":1,"regions":[],"targets":[{"namespace":"n","name":"s"}],"rules":` + rules + `,"reach":` + reach + `}`
	if !json.Valid([]byte(value)) {
		t.Fatalf("not JSON: %s", value)
	}
	return DecodePolicy(Ref{Cluster: "a", Namespace: "n", Name: "p"}, []byte(value), 1)
}

// An older reader must not let bytes go where a newer version forbids it.
func TestAResidencyThatANewerVersionWroteAllowsNothing(t *testing.T) {
	for _, residency := range []string{
		`{"allowedRegions":["eu"],"deniedProviders":["x"]}`,
		`{"allowedRegions":[{"region":"eu","zone":"a"}]}`,
		`{"maxPolicyAge":"a while"}`,
		`["eu"]`,
		`"EU only"`,
	} {
		p, err := policyWith(t, `{"residency":`+residency+`}`, "null")
		if err != nil {
			t.Errorf("%s: %v", residency, err)
		}
		for _, region := range []federation.Region{"eu", "us", ""} {
			if _, allowed := p.Residency.Permits(federation.Location{Region: region, Jurisdiction: "EU"}, true); allowed {
				t.Errorf("%s allows region %q", residency, region)
			}
		}
	}
}

func TestAScopeThatANewerVersionWroteBindsItsNamespaceByResidencyAlone(t *testing.T) {
	p, err := policyWith(t, `{"mode":"Manual","residency":{"allowedRegions":["eu"]}}`, `{"scope":"Zone","zones":["a"]}`)
	want := federation.Rules{Residency: federation.Residency{AllowedRegions: []federation.Region{"eu"}}}
	if err != nil || p.Scope != federation.ScopeUnknown || !p.SameRules(want) {
		t.Errorf("%v: %+v", err, p.PolicyVersion)
	}
}

func TestWordsThatANewerVersionWroteMeanTheDefault(t *testing.T) {
	p, err := policyWith(t, `{"mode":"Predict","priority":"Urgent","beyondLatency":"Ask","spillColour":"red"}`, "null")
	if err != nil || !p.SameRules(federation.Rules{}) {
		t.Errorf("%v: %+v", err, p.Rules)
	}
}

// What admission refuses is refused by every reader too: not everybody writes through it.
func TestAReaderRefusesWhatCannotBeMeant(t *testing.T) {
	target := `{"namespace":"n","name":"s"}`
	for says, value := range map[string]string{
		"goes round in a circle":                   `"targets":[` + target + `],"regions":["a","b","a"]`,
		"without a target":                         `"targets":[],"regions":["a"]`,
		"10000 targets, at most 64":                `"targets":[` + strings.TrimSuffix(strings.Repeat(`{},`, 10000), ",") + `],"regions":["a"]`,
		"10000 regions, at most 64":                `"targets":[` + target + `],"regions":[` + strings.TrimSuffix(strings.Repeat(`"a",`, 10000), ",") + `]`,
		"lies outside its namespace":               `"targets":[{"namespace":"other","name":"s"}],"regions":["a"]`,
		"both an order of regions and weights":     `"targets":[` + target + `],"regions":["a"],"rules":{"weights":[{"region":"a","weight":1}]}`,
		"that is no MeshFederation's":              `"targets":[],"regions":["a"],"reach":{"scope":"Federation"}`,
		"value is too large":                       `"targets":[` + target + `],"regions":["` + strings.Repeat("a", 14<<17) + `"]`, // 1.75 MiB
		`maxAddedLatency: "-1s" is not a positive`: `"targets":[` + target + `],"regions":["a"],"rules":{"maxAddedLatency":"-1s"}`,
	} {
		_, err := DecodePolicy(Ref{Cluster: "a", Namespace: "n", Name: "p"}, []byte(`{"schemaVersion":1,"order":1,"generation":1,`+value+`}`), 1)
		if err == nil || !strings.Contains(err.Error(), says) {
			text := "nothing"
			if err != nil {
				text = err.Error()[:min(len(err.Error()), 200)]
			}
			t.Errorf("want a refusal that says %q, got %s", says, text)
		}
	}
}

func TestLongHistoriesMakeRoomForTheNewestVersion(t *testing.T) {
	long := federation.PolicyVersion{Generation: 1, Scope: federation.ScopeNamespace}
	for i := range federation.MaxPolicyList {
		long.Regions = append(long.Regions, federation.Region(strings.Repeat("r", 100)+string(rune('A'+i))))
	}
	p := federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "n", Name: "p"}, Order: 1, PolicyVersion: long, History: slices.Repeat([]federation.PolicyVersion{long}, 10)}
	for i := range p.History {
		p.History[i].Generation = int64(10 - i)
	}
	record := &federation.Rollout{From: 1}
	text, err := EncodePolicy(&p, nil, record)
	if err != nil || len(text) > MaxValueBytes-signatureReserve {
		t.Fatalf("%d bytes, %v", len(text), err)
	}
	if n := len(p.History); n == 0 || n == 10 || p.History[n-1].Generation != 1 {
		t.Errorf("%d versions are left, the last one generation %d, which clusters may stand on", n, p.History[n-1].Generation)
	}
}
