package schema

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAnExportsFenceClosesItsServiceToEarlierReleases(t *testing.T) {
	fence := federation.Fence{State: federation.FenceClaimed, Term: 3, LastHeld: 1, Lease: time.Minute}
	for _, residency := range []federation.Residency{{}, {DeniedRegions: []federation.Region{"moon"}}} {
		value := exportResidencyToValue(residency, fence)
		if gotResidency, got := readExportResidency(value); got != fence || !cmp.Equal(gotResidency, residency) {
			t.Errorf("%s is read as %+v, %+v", value, gotResidency, got)
		}
		if got := readResidency(value); !cmp.Equal(got, federation.ClosedResidency()) {
			t.Errorf("an earlier release reads %s as %+v", value, got)
		}
	}
	for _, value := range []string{`{"fence":{"state":"Later","term":1}}`, `{"fence":7}`, `{"fence":{"state":"Closed","term":1,"lastHeld":2}}`} {
		if residency, got := readExportResidency(json.RawMessage(value)); got.IsSet() || !cmp.Equal(residency, federation.ClosedResidency()) {
			t.Errorf("%s is read as %+v, %+v", value, residency, got)
		}
	}
}

func TestOnlyAnAuthorThatKnowsTheActiveClusterRemovesIt(t *testing.T) {
	ref := Ref{Cluster: "a", Namespace: "shop", Name: "db"}
	p := federation.Policy{Order: 1}
	p.Targets, p.Active = []federation.ServiceName{{Namespace: "shop", Name: "db"}}, federation.Active{Cluster: "b", Lease: time.Minute, Paused: true}
	fenced, err := EncodePolicy(&p, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	want := p.Active
	p.Active = federation.Active{}
	earlier, _ := encodeValue(policyToValue(p), fenced)
	if got, err := DecodePolicy(ref, earlier, 1); err != nil || got.Active != want {
		t.Errorf("after an earlier release's write: %+v, %v", got.Active, err)
	}
	lifted, _ := EncodePolicy(&p, fenced, nil)
	if got, err := DecodePolicy(ref, lifted, 1); err != nil || got.Active.IsSet() {
		t.Errorf("after its removal: %+v, %v", got.Active, err)
	}
}
