package gossip

import (
	"bytes"
	"crypto/x509"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/routefeed/wiretest"
)

var (
	wirePort     = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}
	wireVersion  = federation.Version{Epoch: 3, Sequence: 40}
	wireHoldings = []holding{{Owner: "us-east", Epoch: 3, Base: 12, Upto: 40, Ticks: 7}, {Owner: "eu-west"}}
	wireBeat     = beacon{Owner: "us-east", Version: wireVersion, Ticks: 300, Knot: knot{1, 2, 3}, Age: 1500 * time.Millisecond}
	wireLegs     = []federation.Leg{
		{To: "eu-west", Down: true, Unheard: true, Age: 2 * time.Second},
		{To: "us-west", Up: true, RTT: 64 * time.Millisecond, Jitter: 1500 * time.Microsecond, Loss: 0.0125},
	}
)

// wireFrames are all kinds of frames but the signed ones, which are never the same twice.
var wireFrames = map[string]frame{
	"frame-packet": {framePacket, time.Second, []byte("memberlist's")},
	"frame-ping":   {framePing, 1500 * time.Microsecond, []byte{}},
	"frame-pong":   {framePong, time.Hour, []byte{}},
	"frame-hello":  {frameHello, 0, encodeHello(wireHoldings[0])},
	"frame-beat":   {frameBeat, time.Second, encodeBeacon(wireBeat)},
	"frame-digest": {frameDigest, time.Second, encodeHoldings(wireHoldings)},
	"frame-lack":   {frameLack, time.Second, encodeHoldings(wireHoldings[1:])},
	"frame-silent": {frameSilent, time.Second, []byte("eu-west")},
	"frame-legs":   {frameLegs, time.Minute, encodeLegs(wireLegs, 500*time.Millisecond)},
	"frame-clock":  {frameClock, time.Minute, encodeClock(time.UnixMilli(1_700_000_000_123))},
}

var wirePreambles = map[string]byte{"preamble-link": kindLink, "preamble-stream": kindStream, "preamble-follow": kindFollow}

// What the version before this one sends is what we would send, byte by byte: so each reads
// the other.
func TestWireIsThatOfTheFixtures(t *testing.T) {
	names := map[string]bool{"frame-from-a-later-version": true, "frame-key": true, "frame-batch": true, "frames-compact": true}
	for _, n := range []string{"hello", "digest", "beat", "flip", "snapshot", "knot"} {
		names["signed-"+n] = true // TestFramesOfSignedGossipAreThoseOfTheFixtures
	}
	for name, want := range wireFrames {
		names[name] = true
		data := wiretest.Same(t, name, appendFrame(nil, want.kind, want.sent, want.body))
		got, err := readFrame(bytes.NewReader(data), 1<<16)
		if d := cmp.Diff(want, got, cmp.AllowUnexported(frame{})); err != nil || d != "" {
			t.Errorf("%s: %v\n%s", name, err, d)
		}
	}
	for name, want := range wirePreambles {
		names[name] = true
		if got, err := readPreamble(bytes.NewReader(wiretest.Same(t, name, preamble(want)))); err != nil || got != want {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	wiretest.Complete(t, names)
}

// A key and a batch under it, as us-east's leader of the version before this one has signed it.
func TestWordSignedByTheVersionBeforeIsBelieved(t *testing.T) {
	read := func(name string, kind byte) frame {
		f, err := readFrame(bytes.NewReader(wiretest.Bytes(t, name, nil)), 1<<16)
		if err != nil || f.kind != kind {
			t.Fatalf("%s: type %d, %v", name, f.kind, err)
		}
		return f
	}
	ring := newKeyring(func([]*x509.Certificate) (federation.ClusterName, error) { return "us-east", nil }, time.Hour)
	if _, err := ring.learn(read("frame-key", frameKey).body, 0); err != nil {
		t.Fatal(err)
	}
	age, sealed, err := splitBatch(read("frame-batch", frameBatch).body)
	if err != nil || age != 1500*time.Millisecond {
		t.Errorf("%s old, %v", age, err)
	}
	owner, payload, err := ring.open(sealed, 0)
	if err != nil || owner != "us-east" {
		t.Fatalf("%q, %v", owner, err)
	}
	want := signedPayloads()["signed-snapshot"]
	got, err := decodeItems(payload, testBounds.services)
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}

func TestFrameTypesOfALaterVersionAreReadToBeSkipped(t *testing.T) {
	data := wiretest.Same(t, "frame-from-a-later-version", appendFrame(nil, 77, time.Second, []byte("who knows")))
	f, err := readFrame(bytes.NewReader(data), 1<<16)
	if err != nil || !f.unknown() {
		t.Errorf("%+v, %v", f, err)
	}
}
