package healthlog

import (
	"bytes"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/routefeed/wiretest"
)

func TestEncodingsAreThoseOfTheFixtures(t *testing.T) {
	digest := []Position{{Owner: "us-east", Epoch: 3, Base: 12, Upto: 40, Ticks: 7}, {Owner: "eu-west"}}
	heartbeat := Heartbeat{Owner: "us-east", Version: federation.Version{Epoch: 3, Sequence: 40}, Ticks: 300, Token: Token{1, 2, 3}, Age: 1500 * time.Millisecond}
	wiretest.Complete(t, map[string]bool{"signed-digest": true, "signed-beat": true, "signed-flip": true, "signed-snapshot": true, "signed-knot": true})
	if got, err := DecodeDigest(wiretest.Same(t, "signed-digest", EncodeDigest(digest)), testLimits); err != nil || cmp.Diff(digest, got) != "" {
		t.Errorf("digest %+v, %v", got, err)
	}
	if got, err := DecodeHeartbeat(wiretest.Same(t, "signed-beat", EncodeHeartbeat(heartbeat))); err != nil || got != heartbeat {
		t.Errorf("heartbeat %+v, %v", got, err)
	}
	for name, want := range signedPayloads() {
		got, err := decodeItems(wiretest.Same(t, name, want.Encode()), testLimits.Services)
		if d := cmp.Diff(want, got, cmp.AllowUnexported(Batch{})); err != nil || d != "" {
			t.Errorf("%s: %v\n%s", name, err, d)
		}
	}
	if k := (Token{1, 2, 3}).next(); !bytes.Equal(k[:], wiretest.Same(t, "signed-knot", k[:])) {
		t.Errorf("the next token is %x now", k)
	}
}

func signedPayloads() map[string]Batch {
	return map[string]Batch{
		"signed-flip": {Version: federation.Version{Epoch: 3, Sequence: 41}, Stamp: 90 * time.Second, Anchor: Token{9},
			Items: []Item{{Port: wirePort, Health: federation.Health{Ready: 2, Total: 3}}}},
		"signed-snapshot": {Version: federation.Version{Epoch: 3, Sequence: 40}, Stamp: time.Hour, Anchor: Token{8}, Snapshot: true, Items: []Item{
			{Port: wirePort, Health: federation.Health{Ready: 1, Total: 2, Capacity: 100, Load: federation.Measure{Known: true, PerMille: 250},
				Errors: federation.Measure{Known: true}, Zones: []federation.ZoneCount{{Zone: "us-east-1a", Ready: 1, Total: 2}}}},
			{Port: federation.ServicePort{Service: wirePort.Service, Port: 443}, Withdrawn: true}}},
	}
}
