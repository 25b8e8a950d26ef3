package schema

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

// Whatever a target list looks like, it reads as encoding/json alone would read it.
func FuzzTargetsReadAsJSON(f *testing.F) {
	for _, seed := range []string{
		`[]`, `null`, `[{"namespace":"shop","name":"a"}]`, `[{"namespace":"shop","name":"a"},{"namespace":"","name":"b"}]`,
		`[{"name":"a","namespace":"shop"}]`, `[{"namespace":"shop","name":"\u0061\\"}]`, `[ {"namespace":"shop","name":"a"} ]`,
		`[{"namespace":"shop","name":"é"}]`, `[{"namespace":"shop","name":"a","name":"b"}]`, `[{"namespace":"shop"}]`, `[{"namespace":"shop","name":"a"}{}]`, `{}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if !json.Valid(data) {
			return // encoding/json refuses it before anybody else is asked
		}
		var got targetValues
		var want []targetValue
		gotErr, wantErr := json.Unmarshal(data, &got), json.Unmarshal(data, &want)
		if (gotErr == nil) != (wantErr == nil) {
			t.Fatalf("%s: %v, want %v", data, gotErr, wantErr)
		}
		if diff := cmp.Diff(want, []targetValue(got)); diff != "" && wantErr == nil {
			t.Fatalf("%s (-want +got):\n%s", data, diff)
		}
	})
}

func TestTargetsThatWeWriteAreCutOutOfTheText(t *testing.T) {
	text, err := json.Marshal(targetValues{{"shop", "a"}, {"shop", "b"}})
	if err != nil {
		t.Fatal(err)
	}
	if got, ok := plainTargets(string(text)); !ok || len(got) != 2 {
		t.Errorf("%s: %v, %t", text, got, ok)
	}
}

// Whatever a policy's value looks like, it reads as encoding/json alone would read it.
func FuzzPoliciesReadAsJSON(f *testing.F) {
	p := federation.Policy{Order: 7, Undo: 1}
	p.Generation, p.Targets = 3, []federation.ServiceName{{Namespace: "shop", Name: "a"}, {Namespace: "shop", Name: "b"}}
	p.History = []federation.PolicyVersion{p.PolicyVersion}
	written, err := encodeValue(policyToValue(p), nil)
	if err != nil {
		f.Fatal(err)
	}
	if _, targets, found := withoutTargets(written); !found || len(targets) != 2 {
		f.Fatalf("the targets of what we write are not found: %s", written)
	}
	for _, seed := range []string{
		string(written), `{"schemaVersion":1,"targets":[],"undo":0}`, `{"schemaVersion":1,"targets":[{"namespace":"a","name":"b"}],"undo":0}`,
		`{"schemaVersion":1,"targets":[{"namespace":"a","name":"b"}],"undo":-1}`, `{"schemaVersion":1,"targets":[{"namespace":"a","name":"b"}],"undo":0} `,
		`{"schemaVersion":1,"targets":[],"targets":[{"namespace":"a","name":"b"}],"undo":0}`, `{"targets":[{"namespace":"a","name":"b"}],"Targets":[],"undo":0}`,
		`{"schemaVersion":1,"history":[{"generation":1,"targets":[{"namespace":"a","name":"b"}]}],"undo":0}`,
		`{"schemaVersion":1,"history":[{"generation":1,"targets":[{"namespace":"a","name":"b"}],"undo":0}]}`,
		`{"schemaVersion":1,"regions":["x,"targets":[],"undo":0}`, `{"x":{"schemaVersion":1,"targets":[],"undo":0}`, `{"schemaVersion":1,"targets":[],"undo":00}`,
		`{"schemaVersion":1,"targets":],"undo":0}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var want policyValue
		wantErr := decodeValue(data, &want)
		got, gotErr := readPolicy(data)
		if (gotErr == nil) != (wantErr == nil) {
			t.Fatalf("%s: %v, want %v", data, gotErr, wantErr)
		}
		if diff := cmp.Diff(want, got, cmp.AllowUnexported(policyValue{}, versionValue{})); diff != "" && wantErr == nil {
			t.Fatalf("%s (-want +got):\n%s", data, diff)
		}
	})
}
