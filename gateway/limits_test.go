package gateway_test

import (
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// docs/design/guarantees.md, row 28, at the ingress: a cluster that others fail over to serves them with what
// it can spare. Its own clients are never refused for them.
func TestOverloadedTargetRefusesPeersAndServesItsOwn(t *testing.T) {
	ca, consumer, east, _ := pair(t)
	west := start(t, ca, "us-west")
	link(t, consumer, west, west.address)
	egress := consumer.route(t, "us-east", "us-west")
	consumer.up(t, 2)
	const bears = 5
	address := endpoint(t, named("east"))
	east.publish(t, func(x *table.Table) {
		x.Served[port] = table.Served{Port: port, Endpoints: []string{address}, Limit: bears}
	})
	west.serve(t, endpoint(t, named("west")))
	own := east.route(t, "us-east")
	await(t, "the port's own try to end", func() bool { return east.gw.Report().Uses[port].InFlight == 0 })

	hold := func(address, want string) {
		t.Helper()
		c, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		if got, err := talk(c); err != nil || got != want {
			t.Fatalf("%q, %v, want %q", got, err, want)
		}
	}
	for range 2 { // three tenths of what the endpoints bear
		hold(own, "east hello")
	}
	for range bears - 2 {
		hold(egress, "east hello")
	}
	for range 10 {
		hold(egress, "west hello") // it spills
		hold(own, "east hello")
	}
	// After the first refusal the consumer asks elsewhere first.
	if n := east.count(t, "causeway_ingress_refused_total", tunnel.Overloaded.String()); n < 1 || n > 10 {
		t.Errorf("%v streams were refused as too many", n)
	}
}

// docs/design/guarantees.md, row 17. What an attacker says first, and never finishes.
func TestSlowlorisIsClosedInTimeAndCostsLittle(t *testing.T) {
	ca, _, east, egress := pair(t)
	east.serve(t, endpoint(t, named("east")))
	const attackers, helloLimit, handshakeLimit = 100, 5 * time.Second, 10 * time.Second
	slack := 5 * time.Second // busy machines
	hello := recordHello(t, ca.Source(id("eu-west", identity.RoleGateway)))

	for name, c := range map[string]struct {
		say   []byte
		limit time.Duration
		bytes int
	}{
		"a byte of a ClientHello":          {hello[:1], helloLimit, 16 << 10},
		"a ClientHello without its end":    {hello[:len(hello)-1], helloLimit, 16 << 10},
		"a handshake without its last leg": {hello, handshakeLimit, 24 << 10}, // 14 KiB of them are crypto/tls's own
	} {
		before := inUse()
		began := time.Now()
		conns := make([]net.Conn, attackers)
		for i := range conns {
			conn, err := net.Dial("tcp", east.address)
			if err != nil {
				t.Fatal(err)
			}
			conns[i] = conn
			_, _ = conn.Write(c.say)
		}
		await(t, "all of them to be in hand", func() bool { _, load := east.gw.Accepted(); return load.Handshakes >= attackers && load.Waiting == 0 })
		cost := (inUse() - before) / attackers
		if cost > c.bytes && !raceEnabled {
			t.Errorf("%s: %d bytes for each, at most %d are allowed", name, cost, c.bytes)
		}
		if got, err := ask(egress); err != nil || got != "east hello" {
			t.Errorf("%s: meanwhile a client gets %q, %v", name, got, err)
		}
		var wg sync.WaitGroup
		for _, conn := range conns {
			wg.Go(func() {
				_ = conn.SetReadDeadline(began.Add(c.limit + slack))
				_, err := io.Copy(io.Discard, conn)
				if errors.Is(err, os.ErrDeadlineExceeded) {
					t.Errorf("%s: still open after %s", name, time.Since(began))
				}
				_ = conn.Close()
			})
		}
		wg.Wait()
		await(t, "their places to be free", func() bool { _, load := east.gw.Accepted(); return load.Handshakes < attackers })
		t.Logf("%s: %d bytes for each", name, cost)
	}
}

// The operator's side has ended, and who had it opened says nothing and stays.
func TestSilentGossipStreamsKeepNoPlaces(t *testing.T) {
	t.Parallel()
	east := start(t, identitytest.NewCA(t, domain), "us-east")
	hello := firstFlight(t, func(c net.Conn) *tls.Conn {
		return tls.Client(c, &tls.Config{ServerName: federation.SeatServerName(fed, "us-east"), NextProtos: []string{federation.ALPNGossip}, MinVersion: tls.VersionTLS13})
	})
	seat := endpoint(t, func(c net.Conn) { _, _ = io.ReadFull(c, make([]byte, len(hello))) }) // and closes
	east.publish(t, func(x *table.Table) {
		x.Operators = []table.Operator{{Name: "op", GossipAddress: seat, Leader: true}}
	})
	c, err := net.Dial("tcp", east.address)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	if _, err := c.Write(hello); err != nil {
		t.Fatal(err)
	}
	_ = c.SetReadDeadline(time.Now().Add(time.Minute)) // GossipIdle is two
	if _, err := io.Copy(io.Discard, c); err != nil {
		t.Fatalf("the operator's end is not passed on: %v", err)
	}
	await(t, "its place to be free", func() bool { _, load := east.gw.Accepted(); return load.Gossip == 0 })
}

// recordHello is the ClientHello that a member would send to us-east.
func recordHello(t *testing.T, who *identity.Source) []byte {
	t.Helper()
	return firstFlight(t, func(c net.Conn) *tls.Conn { return tlsClient(c, who) })
}

// firstFlight is what a TLS client says first.
func firstFlight(t *testing.T, client func(net.Conn) *tls.Conn) []byte {
	t.Helper()
	near, far := net.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = client(near).Handshake() //nolint:noctx // ends with the pipe
	}()
	buf := make([]byte, 16<<10)
	n, err := far.Read(buf)
	if err != nil {
		t.Fatal(err)
	}
	_, _ = far.Close(), near.Close()
	<-done
	return buf[:n]
}

func TestSlowlorisCrowdCostsAtMost16KiBEach(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	east := start(t, ca, "us-east")
	east.serve(t)
	const attackers, sources = 1200, 4
	hello, before := recordHello(t, ca.Source(id("eu-west", identity.RoleGateway))), inUse()
	for i := range attackers {
		from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(1+i%sources))}}
		conn, err := from.Dial("tcp", east.address)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		_, _ = conn.Write(hello)
	}
	await(t, "the first ones to have made way", func() bool { return east.count(t, "causeway_ingress_refused_total", "handshake") > 0 })
	_, load := east.gw.Accepted()
	cost := (inUse() - before) / max(1, load.Handshakes)
	t.Logf("%d attackers in hand, %d bytes for each", load.Handshakes, cost)
	if cost > 16<<10 && !raceEnabled {
		t.Error("at most 16 KiB are allowed")
	}
}

// inUse is the memory that a collection leaves, stacks included.
func inUse() int {
	for range 6 { // pools are emptied by the second, and stacks halved by each
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc + m.StackInuse) //nolint:gosec // fits
}

// Bytes that are no TLS cost no handshake.
func TestNoiseIsRefusedAtOnce(t *testing.T) {
	_, _, east, _ := pair(t)
	for range 50 {
		c, err := net.Dial("tcp", east.address)
		if err != nil {
			t.Fatal(err)
		}
		noise := make([]byte, 4096)
		_, _ = rand.Read(noise)
		noise[0] = 'G'
		_, _ = c.Write(noise)
		_ = c.SetReadDeadline(time.Now().Add(4 * time.Second)) // less than a ClientHello may take
		if _, err := io.Copy(io.Discard, c); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal("it is still open")
		}
		_ = c.Close()
	}
}

func TestNobodyGetsMoreConnectionsThanALimitSays(t *testing.T) {
	for name, limit := range map[string]func(*gateway.Config){
		"a peer":    func(c *gateway.Config) { c.MaxPeerStreams = 2 },
		"a service": func(c *gateway.Config) { c.MaxServiceStreams = 2 },
		"a target":  func(c *gateway.Config) { c.Resilience.MaxConnections = 2 },
	} {
		t.Run(name, func(t *testing.T) {
			ca := identitytest.NewCA(t, domain)
			consumer, east := startWith(t, ca, "eu-west", limit), startWith(t, ca, "us-east", limit)
			link(t, consumer, east, east.address)
			egress := consumer.route(t, "us-east")
			east.serve(t, endpoint(t, named("east")))
			first, _ := hold(t, egress), hold(t, egress)
			if got, err := ask(egress); err == nil {
				t.Errorf("the third one gets %q", got)
			}
			_ = first.Close()
			await(t, "room for another one", func() bool { _, err := ask(egress); return err == nil })
		})
	}
}
