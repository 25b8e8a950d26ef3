package routefeed

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func withHTTP(sequence uint64, http federation.HTTPPolicy) table.Table {
	t := wireTable()
	route := t.Routes[checkout]
	t.Version.Sequence, route.HTTP = sequence, http
	t.Routes[checkout] = route
	return t
}

var tunedHTTP = federation.HTTPPolicy{
	Timeout: 24 * time.Hour, PerTryTimeout: 1500 * time.Microsecond,
	Retries: &federation.HTTPRetries{Attempts: 3, Codes: []int{429, 503}, Backoff: 50 * time.Millisecond},
}

func TestWireHTTPPolicyKeepsItsMeaning(t *testing.T) {
	want := withHTTP(8, tunedHTTP)
	var stored pb.OperatorMessage
	fixture(t, "operator-full-with-http", full(want), &stored)
	got, err := (&Client{}).next(nil, &stored)
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}

func TestAChangeOfOnlyHTTPTravelsInADeltaAndIsKept(t *testing.T) {
	held := wireTable()
	for _, http := range []federation.HTTPPolicy{tunedHTTP, {Retries: &federation.HTTPRetries{}}, {Timeout: time.Second}, {},
		{Session: federation.HTTPSession{Cookie: "route", Secure: true, SameSite: "None", Partitioned: true}}} {
		want := withHTTP(held.Version.Sequence+1, http)
		got, err := apply(held, diff(held, want))
		if d := cmp.Diff(want, got); err != nil || d != "" {
			t.Fatalf("delta: %v\n%s", err, d)
		}
		data, err := Encode(got)
		if err != nil {
			t.Fatal(err)
		}
		held, err = Decode(data)
		if d := cmp.Diff(want, held); err != nil || d != "" {
			t.Fatalf("kept: %v\n%s", err, d)
		}
	}
}

func TestHTTPBeyondItsBoundsIsCutDown(t *testing.T) {
	got := httpFromPB(&pb.HTTPPolicy{TimeoutUs: math.MaxUint64, Retries: &pb.HTTPRetries{
		Attempts: math.MaxUint32, Codes: slices.Repeat([]uint32{200, 503, math.MaxUint32}, 100), BackoffUs: math.MaxUint64,
	}})
	if err := got.Validate(); err != nil || got.Retries.Attempts != federation.MaxHTTPRetries {
		t.Errorf("%v: %+v", err, got.Retries)
	}
}
