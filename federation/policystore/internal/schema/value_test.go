package schema

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
)

// What was once said and is taken back must not live on in the field that is kept.
func TestOptionalFieldsAreTakenBack(t *testing.T) {
	policy := federation.Policy{
		ID: federation.PolicyID{Origin: "a", Namespace: "n", Name: "p"}, Order: 1, Revision: 7, Observed: 3, Undo: 1, Hold: true,
		PolicyVersion: federation.PolicyVersion{
			Generation: 2, Targets: []federation.ServiceName{{Namespace: "n", Name: "s"}}, Rules: federation.Rules{Regions: []federation.Region{"r"}, OnPartition: federation.PartitionWithdraw, MaxRecordAge: 90 * time.Second},
		},
		History: []federation.PolicyVersion{{Generation: 1, Targets: []federation.ServiceName{{Namespace: "n", Name: "s"}}, Rules: federation.Rules{Regions: []federation.Region{"r", "q"}}}},
		Rollout: &federation.RolloutPlan{
			Waves: []federation.Wave{{Regions: []federation.Region{"r"}}, {Clusters: []federation.ClusterName{"a"}}},
			Bake:  time.Minute, MaxErrors: federation.Measure{Known: true, PerMille: 10}, MaxLatency: time.Second,
		},
	}
	member := federation.Member{Name: "a", Region: "r", InstanceID: "uid", APIServerLost: true}
	var heldPolicy, heldMember []byte
	for range 2 {
		var err error
		if heldPolicy, err = encodeValue(policyToValue(policy), heldPolicy); err != nil {
			t.Fatal(err)
		}
		if heldMember, err = EncodeMember(member, heldMember); err != nil {
			t.Fatal(err)
		}
		gotPolicy, err := DecodePolicy(Ref{Cluster: "a", Namespace: "n", Name: "p"}, heldPolicy, 7)
		if d := cmp.Diff(policy, gotPolicy); err != nil || d != "" {
			t.Errorf("%v\n%s", err, d)
		}
		gotMember, err := DecodeMember(Ref{Cluster: "a"}, heldMember)
		if d := cmp.Diff(member, gotMember); err != nil || d != "" {
			t.Errorf("%v\n%s", err, d)
		}
		policy.OnPartition, policy.MaxRecordAge, member.APIServerLost = "", 0, false
		policy.History, policy.Rollout, policy.Undo, policy.Hold = nil, nil, 0, false
	}
}

func TestTheResidencyOfAnExportComesBackAndIsTakenBack(t *testing.T) {
	x := federation.Export{Cluster: "a", Service: federation.ServiceName{Namespace: "n", Name: "s"}, Order: 1}
	var held []byte
	for _, r := range []federation.Residency{
		{AllowedRegions: []federation.Region{"r"}, DeniedRegions: []federation.Region{"q"}, AllowedJurisdictions: []federation.Jurisdiction{"EU"}, DeniedJurisdictions: []federation.Jurisdiction{"US"}},
		{},
	} {
		x.Residency = r
		var err error
		if held, err = EncodeExport(x, held); err != nil {
			t.Fatal(err)
		}
		got, err := DecodeExport(Ref{Cluster: "a", Namespace: "n", Name: "s"}, held)
		if d := cmp.Diff(x, got); err != nil || d != "" {
			t.Errorf("%v\n%s", err, d)
		}
	}
}

func TestAnExportWhoseResidencyANewerVersionWroteIsClosed(t *testing.T) {
	for _, residency := range []string{`{"deniedProviders":["x"]}`, `{"maxPolicyAge":"1h0m0s"}`, `"EU only"`} {
		x, err := DecodeExport(Ref{}, []byte(`{"schemaVersion":1,"order":1,"residency":`+residency+`}`))
		if _, allowed := x.Residency.Permits(federation.Location{Region: "eu", Jurisdiction: "EU"}, true); err != nil || allowed {
			t.Errorf("%s: allowed %t, %v", residency, allowed, err)
		}
	}
	x, err := DecodeExport(Ref{}, []byte(`{"schemaVersion":1,"order":1}`))
	if err != nil || x.Residency.Asks() {
		t.Errorf("a stored export without a residency asks for %+v, %v", x.Residency, err)
	}
}

func TestPolicyWithAnAgeThatIsNoneIsRefused(t *testing.T) {
	for _, age := range []string{"soon", "-1s", "0s"} {
		value := `{"schemaVersion":1,"order":1,"targets":[],"regions":[],"generation":1,"maxRecordAge":"` + age + `"}`
		if p, err := DecodePolicy(Ref{}, []byte(value), 1); err == nil {
			t.Errorf("%s: %+v", age, p)
		}
	}
}

// keyNamed is the rule that ValidKeyPart spells out.
var keyNamed = regexp.MustCompile(`^[a-zA-Z0-9]([a-zA-Z0-9.-]{0,251}[a-zA-Z0-9])?$`)

func TestPartsOfKeysAreWhatTheirPatternSays(t *testing.T) {
	for _, s := range []string{"", "a", "-", "a-", "-a", "a.b-C9", "a b", "a/b", "ä", "a\n", "a\x00b", strings.Repeat("a", 253), strings.Repeat("a", 254)} {
		if ValidKeyPart(s) != keyNamed.MatchString(s) {
			t.Errorf("%q: %t", s, ValidKeyPart(s))
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		s := rapid.OneOf(rapid.String(), rapid.StringMatching(`[a-cX-Z.-]{0,4}`), rapid.StringMatching(`[!-~]{0,3}`), rapid.StringMatching(`[a-]{250,256}`)).Draw(t, "name")
		if ValidKeyPart(s) != keyNamed.MatchString(s) {
			t.Fatalf("%q: %t", s, ValidKeyPart(s))
		}
	})
}

// A newer version may mean something else by a field that we know: it is said that it is
// newer, not that the field is wrong.
func TestAValueOfANewerVersionIsRefusedAsThat(t *testing.T) {
	for value, want := range map[string]string{
		`{"schemaVersion":2,"order":1}`:            "schemaVersion 2",
		`{"schemaVersion":2,"order":"first"}`:      "schemaVersion 2",
		`{"order":"first","schemaVersion":2}`:      "schemaVersion 2",
		`{"order":1}`:                              "schemaVersion 0",
		`{"schemaVersion":1,"order":"first"}`:      "order",
		`{"schemaVersion":"1","order":1}`:          "schemaVersion",
		`{"schemaVersion":1,"order":1`:             "unexpected end",
		`[]`:                                       "array",
		`{"schemaVersion":1,"schemaVersion":2}`:    "schemaVersion 2",
		`{"schemaVersion":1,"order":1,"ports":{}}`: "ports",
		`{"schemaVersion":-1,"order":1}`:           "schemaVersion -1",
	} {
		if _, err := DecodeExport(Ref{}, []byte(value)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", value, err, want)
		}
	}
}
