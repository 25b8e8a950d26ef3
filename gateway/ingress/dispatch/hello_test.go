package dispatch

import (
	"crypto/tls"
	"errors"
	"flag"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

// clientHello is what crypto/tls sends.
func clientHello(t testing.TB, config *tls.Config) []byte {
	t.Helper()
	client, server := net.Pipe()
	go func() {
		_ = tls.Client(client, config).Handshake()
		_ = client.Close()
	}()
	buf := make([]byte, 1<<14)
	n, err := server.Read(buf)
	if err != nil && !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	_ = server.Close()
	return buf[:n]
}

func TestHelloOfTheStandardLibrary(t *testing.T) {
	b := clientHello(t, &tls.Config{ServerName: "us-east.seat.prod.causeway.internal", NextProtos: []string{"causeway-gossip/1"}}) //nolint:gosec // only its hello is used
	h, err := parseHello(b)
	if err != nil || h.ServerName != "us-east.seat.prod.causeway.internal" || len(h.Protocols) != 1 || h.Protocols[0] != "causeway-gossip/1" {
		t.Fatalf("%+v, %v", h, err)
	}
	for i := range b {
		if _, err := parseHello(b[:i]); !errors.Is(err, errNeedMore) {
			t.Fatalf("cut at %d: %v, want to be asked for more", i, err)
		}
	}
	if _, err := parseHello([]byte("GET / HTTP/1.1\r\n")); err == nil || errors.Is(err, errNeedMore) {
		t.Errorf("HTTP: %v", err)
	}
}

func TestALaterReleaseMayOfferMoreThanOneVersion(t *testing.T) {
	for _, c := range []struct {
		offers         []string
		tunnel, gossip bool
	}{
		{[]string{"causeway-tunnel/1"}, true, false},
		{[]string{"causeway-tunnel/2", "causeway-tunnel/1"}, true, false},
		{[]string{"causeway-gossip/1", "causeway-gossip/2"}, false, true},
		{[]string{"causeway-tunnel/2"}, false, false},
		{[]string{"causeway-tunnel/1", "causeway-gossip/1"}, false, false},
		{[]string{"causeway-tunnel/1", "h2"}, false, false},
		{nil, false, false},
	} {
		h := Hello{Protocols: c.offers}
		if tunnel, gossip := h.speaks(federation.ALPNTunnel), h.speaks(federation.ALPNGossip); tunnel != c.tunnel || gossip != c.gossip {
			t.Errorf("%q: tunnel %t, gossip %t", c.offers, tunnel, gossip)
		}
	}
}

// docs/design/guarantees.md, row 18: names that two readers could understand differently.
func TestOnlyCanonicalNames(t *testing.T) {
	for name, want := range map[string]bool{
		"us-east.seat.prod.causeway.internal": true, "a": true,
		"": false, "a.": false, ".a": false, "a..b": false, "A.b": false, "a\x00b": false, "10.0.0.1": false, "a b": false, "[::1]": false,
		string(make([]byte, 300)): false,
	} {
		if canonical(name) != want {
			t.Errorf("canonical(%q) is %t", name, !want)
		}
	}
}

var mutations = flag.Int("mutations", 20_000, "how many broken ClientHellos TestMutatedHellos reads")

// TestMutatedHellos is FuzzParseHello without a feeling for coverage, and a thousand times as
// fast: hellos of which a few bytes are changed, lost or repeated.
func TestMutatedHellos(t *testing.T) {
	seed := clientHello(t, &tls.Config{ServerName: "us-east.gateway.prod.causeway.internal", NextProtos: []string{"causeway-tunnel/1", "h2"}}) //nolint:gosec // only its hello is used
	random := rand.New(rand.NewPCG(1, 2))                                                                                                      //nolint:gosec // the same each time
	accepted := 0
	for range *mutations {
		b := slices.Clone(seed)
		for range 1 + random.IntN(4) {
			at := random.IntN(len(b))
			upTo := min(len(b), at+1+random.IntN(8))
			switch random.IntN(4) {
			case 0:
				b[at] = byte(random.Uint32())
			case 1:
				b[at] += byte(1 - 2*random.IntN(2)) // lengths that are nearly right
			case 2:
				b = slices.Delete(b, at, upTo)
			case 3:
				b = slices.Insert(b, at, slices.Clone(b[at:upTo])...)
			}
		}
		h, err := parseHello(b)
		if err != nil {
			continue
		}
		if accepted++; h.ServerName != "" && !canonical(h.ServerName) {
			t.Fatalf("the name %q was let through: %x", h.ServerName, b)
		}
	}
	t.Logf("%d of %d were accepted", accepted, *mutations)
}

func FuzzParseHello(f *testing.F) {
	f.Add(clientHello(f, &tls.Config{ServerName: "us-east.gateway.prod.causeway.internal", NextProtos: []string{"causeway-tunnel/1"}})) //nolint:gosec // only its hello is used
	f.Add(clientHello(f, &tls.Config{InsecureSkipVerify: true}))                                                                        //nolint:gosec // only its hello is used
	f.Add([]byte{22, 3, 1, 0, 0})
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, data []byte) {
		h, err := parseHello(data)
		if err == nil && h.ServerName != "" && !canonical(h.ServerName) {
			t.Fatalf("the name %q was let through", h.ServerName)
		}
	})
}
