package schema

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAnAudienceComesBackAndIsTakenBack(t *testing.T) {
	var held []byte
	for _, audience := range []*federation.Audience{
		{Restricted: true, Clusters: []federation.ClusterName{"b"}, NeedsCallers: true, Guarded: true},
		{Restricted: true, Guarded: true, HidePods: true},
		{},
		nil,
	} {
		x := largestExport()
		x.Audience = audience
		var err error
		if held, err = EncodeExport(x, held); err != nil {
			t.Fatal(err)
		}
		if got, err := DecodeExport(exportRef, held); err != nil || !reflect.DeepEqual(got, x) {
			t.Errorf("%+v came back as %+v with %d sets of pods; error %v", audience, got.Audience, len(got.Pods), err)
		}
	}
}

func TestHiddenPodsOfAStoredExportAreReadAndThenCleared(t *testing.T) {
	stored := []byte(`{"schemaVersion":1,"order":1,"audience":{"guarded":true,"hidePods":true},"hiddenPods":[{"pods":[{"hostname":"db-0","addresses":["10.0.0.1"]}]}]}`)
	x, err := DecodeExport(exportRef, stored)
	if err != nil || len(x.Pods) != 1 {
		t.Fatalf("%+v, %v", x, err)
	}
	x.Pods = nil
	if next, err := EncodeExport(x, stored); err != nil || bytes.Contains(next, []byte("db-0")) {
		t.Errorf("without its pods, the export is written as %s, %v", next, err)
	}
}
