package schema

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

func TestUnacceptedPoliciesKeepTheirFormatAndEndWithTheirMistake(t *testing.T) {
	const fixture = `"unaccepted":[{"namespace":"shop","name":"p","targets":["cart"],"message":"a typo"}]`
	want := []federation.UnacceptedPolicy{{Namespace: "shop", Name: "p", Targets: []string{"cart"}, Message: "a typo"}}
	old, err := EncodePresence(federation.Presence{Unaccepted: want}, nil)
	if err != nil || !strings.Contains(string(old), fixture) {
		t.Fatalf("%s, %v", old, err)
	}
	if got, err := DecodePresence(Ref{}, old); err != nil || cmp.Diff(want, got.Unaccepted) != "" {
		t.Errorf("%+v, %v", got, err)
	}
	value, err := EncodePresence(federation.Presence{}, old)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := DecodePresence(Ref{}, value); err != nil || len(got.Unaccepted) > 0 {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestUnacceptedPoliciesAreBounded(t *testing.T) {
	long := strings.Repeat("x", 5000)
	large := federation.UnacceptedPolicy{Namespace: "shop", Name: "p", Targets: slices.Repeat([]string{long}, 100), Message: long}
	got := boundedUnaccepted(append([]federation.UnacceptedPolicy{{Name: long}}, slices.Repeat([]federation.UnacceptedPolicy{large}, 100)...))
	if len(got) != federation.MaxUnaccepted-1 || len(got[0].Targets) != federation.MaxUnaccepted || len(got[0].Targets[0]) > 64 || len(got[0].Message) > federation.MaxRefusalText {
		t.Errorf("%d policies, the first is %+v", len(got), got[0])
	}
}
