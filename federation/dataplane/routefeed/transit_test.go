package routefeed

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestAChangeOfOnlyTransitTravelsInADeltaAndIsKept(t *testing.T) {
	held := wireTable()
	for _, on := range []struct{ own, peers bool }{{true, false}, {true, true}, {false, true}, {false, false}} {
		want := wireTable()
		want.Version.Sequence, want.Transit = held.Version.Sequence+1, on.own
		for name, peer := range want.Peers {
			peer.Transit = on.peers
			want.Peers[name] = peer
		}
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

func TestRelayedPathsAreReported(t *testing.T) {
	want := wireReport()
	want.Relayed = []table.RelayedPath{{Cluster: "us-east", Via: "us-west", RTT: 212 * time.Millisecond}}
	got, err := reportFromPB(reportToPB(want))
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}
