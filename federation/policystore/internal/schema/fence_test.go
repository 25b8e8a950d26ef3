package schema

import (
	"bytes"
	"encoding/json"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAFenceThatIsNotUnderstoodClosesItsService(t *testing.T) {
	fence := federation.Fence{State: federation.FenceClaimed, Term: 3, LastHeld: 1, Lease: time.Minute}
	for _, residency := range []federation.Residency{{}, {DeniedRegions: []federation.Region{"moon"}}} {
		value := exportResidencyToValue(residency, fence)
		if gotResidency, got := readExportResidency(value); got != fence || !cmp.Equal(gotResidency, residency) {
			t.Errorf("%s is read as %+v, %+v", value, gotResidency, got)
		}
		if got := readResidency(value); !cmp.Equal(got, federation.ClosedResidency()) {
			t.Errorf("as a plain residency, %s is read as %+v", value, got)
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
	p.Targets, p.Active = []federation.ServiceName{{Namespace: "shop", Name: "db"}}, federation.Active{Cluster: "b", Lease: time.Minute, Paused: true, Promotion: 1}
	fenced, err := EncodePolicy(&p, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	want := p.Active
	p.Active = federation.Active{}
	earlier, _ := encodeValue(policyToValue(p), fenced)
	if got, err := DecodePolicy(ref, earlier, 1); err != nil || got.Active != want {
		t.Errorf("after a write without the field: %+v, %v", got.Active, err)
	}
	lifted, _ := EncodePolicy(&p, fenced, nil)
	if got, err := DecodePolicy(ref, lifted, 1); err != nil || got.Active.IsSet() {
		t.Errorf("after its removal: %+v, %v", got.Active, err)
	}
}

func TestAPolicysCounterAndInstance(t *testing.T) {
	db := federation.ServiceName{Namespace: "shop", Name: "db"}
	id := federation.KeptFenceOf("a", db)
	keys := NewKeys("prod")
	ref, err := keys.Parse(keys.Policy(id))
	if err != nil {
		t.Fatal(err)
	}
	p := federation.Policy{ID: id, Order: 1, ActiveInstance: "uid"}
	p.Targets, p.Active = []federation.ServiceName{db}, federation.Active{Cluster: "b", Lease: time.Minute, Paused: true, Promotion: 7, Halted: true}
	value, err := EncodePolicy(&p, nil, nil)
	if got, readErr := DecodePolicy(ref, value, 1); err != nil || readErr != nil || got.ID != id || got.Active != p.Active || got.ActiveInstance != "uid" {
		t.Fatalf("%s is read as %+v: %v, %v", value, got, err, readErr)
	}

	// A stored value may have the active cluster without its number, beside the instance of an earlier write.
	for cluster, want := range map[federation.ClusterName]string{"b": "uid", "c": ""} {
		p.Active = federation.Active{Cluster: cluster, Lease: time.Minute, Promotion: 1, Unnumbered: true}
		written, _ := encodeValue(policyToValue(p), value)
		if got, err := DecodePolicy(ref, written, 1); err != nil || got.Active != p.Active || got.ActiveInstance != want {
			t.Errorf("with %s and no number: %+v, instance %q, %v", cluster, got.Active, got.ActiveInstance, err)
		}
	}
	p.ActiveInstance, p.Active.Cluster = "", "b"
	cleared, _ := EncodePolicy(&p, value, nil)
	if got, err := DecodePolicy(ref, cleared, 1); err != nil || got.ActiveInstance != "" {
		t.Errorf("the instance %q stays, %v", got.ActiveInstance, err)
	}
}

func TestStoredSpellingsOfTheFirstPromotionAndOfAMissingPrimary(t *testing.T) {
	for value, want := range map[string]federation.Fence{
		`{"fence":{"state":"Closed","first":true}}`:                   {State: federation.FenceClosed, Promotion: 1},
		`{"fence":{"state":"Closed","lacks":"Lease","primary":true}}`: {State: federation.FenceClosed, Lacks: federation.LacksPrimary},
	} {
		for _, text := range []json.RawMessage{json.RawMessage(value), exportResidencyToValue(federation.Residency{}, want)} {
			if _, got := readExportResidency(text); got != want {
				t.Errorf("%s is read as %+v", text, got)
			}
		}
	}
	if value := activeToValue(federation.Active{Cluster: "a", Promotion: 1, Unnumbered: true}); bytes.Contains(value, []byte("promotion")) {
		t.Errorf("a copy of an unnumbered policy is written as %s", value)
	}
}

func TestAStoredResidencyThatIsMarkedFencedAsksForNothing(t *testing.T) {
	if got := readResidency(json.RawMessage(`{"fenced":true}`)); got.Asks() {
		t.Errorf("it is read as %+v", got)
	}
}

func TestAStatementsPromotionAndLack(t *testing.T) {
	fence := federation.Fence{State: federation.FenceHeld, Term: 3, LastHeld: 3, Lease: time.Minute, Promotion: 7, Lacks: federation.LacksGateway}
	value := exportResidencyToValue(federation.Residency{}, fence)
	if _, got := readExportResidency(value); got != fence {
		t.Errorf("%s is read as %+v", value, got)
	}
	_, got := readExportResidency(json.RawMessage(`{"fence":{"state":"Closed","promotion":4294967295,"lacks":"Later"}}`))
	if want := (federation.Fence{State: federation.FenceClosed, Promotion: federation.MaxPromotion}); got != want {
		t.Errorf("values out of range are read as %#v", got)
	}
}
