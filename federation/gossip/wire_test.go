package gossip

import (
	"bytes"
	"crypto/x509"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/routefeed/wiretest"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/healthlog"
)

var (
	wirePort     = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}
	wireVersion  = federation.Version{Epoch: 3, Sequence: 40}
	wireHoldings = []healthlog.Position{{Owner: "us-east", Epoch: 3, Base: 12, Upto: 40, Ticks: 7}, {Owner: "eu-west"}}
	wireBeat     = healthlog.Heartbeat{Owner: "us-east", Version: wireVersion, Ticks: 300, Token: healthlog.Token{1, 2, 3}, Age: 1500 * time.Millisecond}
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
	"frame-beat":   {frameBeat, time.Second, healthlog.EncodeHeartbeat(wireBeat)},
	"frame-digest": {frameDigest, time.Second, healthlog.EncodeDigest(wireHoldings)},
	"frame-lack":   {frameLack, time.Second, healthlog.EncodeDigest(wireHoldings[1:])},
	"frame-silent": {frameSilent, time.Second, []byte("eu-west")},
	"frame-legs":   {frameLegs, time.Minute, encodeLegs(wireLegs, 500*time.Millisecond)},
	"frame-clock":  {frameClock, time.Minute, encodeClock(time.UnixMilli(1_700_000_000_123))},
}

var wirePreambles = map[string]byte{"preamble-link": kindLink, "preamble-stream": kindStream, "preamble-follow": kindFollow}

// What the version before this one sends is what we would send, byte by byte: so each reads
// the other.
func TestWireIsThatOfTheFixtures(t *testing.T) {
	names := map[string]bool{"frame-from-a-later-version": true, "frame-key": true, "frame-batch": true, "frames-compact": true, "signed-hello": true}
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
	ring := healthlog.NewKeyring(func([]*x509.Certificate) (federation.ClusterName, error) { return "us-east", nil }, time.Hour)
	if _, err := ring.Learn(read("frame-key", frameKey).body, 0); err != nil {
		t.Fatal(err)
	}
	age, sealed, err := healthlog.DecodeAged(read("frame-batch", frameBatch).body)
	if err != nil || age != 1500*time.Millisecond {
		t.Errorf("%s old, %v", age, err)
	}
	owner, payload, err := ring.Open(sealed, 0)
	if err != nil || owner != "us-east" {
		t.Fatalf("%q, %v", owner, err)
	}
	want := healthlog.Batch{Version: wireVersion, Stamp: time.Hour, Anchor: healthlog.Token{8}, Snapshot: true, Items: []healthlog.Item{
		{Port: wirePort, Health: federation.Health{Ready: 1, Total: 2, Capacity: 100, Load: federation.Measure{Known: true, PerMille: 250},
			Errors: federation.Measure{Known: true}, Zones: []federation.ZoneCount{{Zone: "us-east-1a", Ready: 1, Total: 2}}}},
		{Port: federation.ServicePort{Service: wirePort.Service, Port: 443}, Withdrawn: true},
	}}
	if _, err := healthlog.DecodeBatch(payload, testBounds.Services); err != nil || !bytes.Equal(payload, want.Encode()) {
		t.Errorf("payload %x, want %x: %v", payload, want.Encode(), err)
	}
}

func TestFrameTypesOfALaterVersionAreReadToBeSkipped(t *testing.T) {
	data := wiretest.Same(t, "frame-from-a-later-version", appendFrame(nil, 77, time.Second, []byte("who knows")))
	f, err := readFrame(bytes.NewReader(data), 1<<16)
	if err != nil || !f.unknown() {
		t.Errorf("%+v, %v", f, err)
	}
}

func TestHelloIsThatOfTheFixture(t *testing.T) {
	if got, err := decodeHello(wiretest.Same(t, "signed-hello", encodeHello(wireHoldings[0])), "us-east"); err != nil || got != wireHoldings[0] {
		t.Errorf("hello %+v, %v", got, err)
	}
}

var flip = healthlog.Batch{
	Version: federation.Version{Epoch: 12, Sequence: 4711}, Stamp: 40 * time.Hour, Anchor: healthlog.Token{7},
	Items: []healthlog.Item{{Port: wirePort, Health: federation.Health{Ready: 2, Total: 3}}},
}

// The figure flip_signed_bytes: one endpoint's change, for a service of the demo.
func TestFlipIsSmall(t *testing.T) {
	if n := len(flip.Encode()); n > 64 {
		t.Errorf("payload of %d bytes, at most 64 are wanted", n)
	}
	if n := frameHeader + len(healthlog.EncodeAged(time.Second, flip.Encode())) + healthlog.SignatureBytes; n > 200 {
		t.Errorf("signed frame of %d bytes, at most 200 are wanted", n)
	}
}
