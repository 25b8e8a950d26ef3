package gateway_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/ingress"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

const refusals = "causeway_ingress_refused_total"

// loadBalancer forwards to target while trusts is set, and closes connections while not.
func loadBalancer(t *testing.T, target string, trusts *atomic.Bool) string {
	t.Helper()
	return endpoint(t, func(client net.Conn) {
		if !trusts.Load() {
			return
		}
		server, err := net.Dial("tcp", target)
		if err != nil {
			return
		}
		hangUp := func() { _, _ = server.Close(), client.Close() }
		defer context.AfterFunc(t.Context(), hangUp)()
		var wg sync.WaitGroup
		wg.Go(func() { _, _ = io.Copy(server, client); hangUp() })
		_, _ = io.Copy(client, server)
		hangUp()
		wg.Wait()
	})
}

func TestANewGatewayIsAvailableOnlyOncePeersGetIn(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	consumer, east := start(t, ca, "eu-west"), startWith(t, ca, "us-east", func(c *gateway.Config) { c.PeerWait = time.Hour })
	var trusts atomic.Bool
	link(t, consumer, east, loadBalancer(t, east.address, &trusts))
	east.up(t, 1)
	await(t, "the balancer to turn the peer away", func() bool { return consumer.gw.Paths()[0].State == table.PathDown })
	if ready, _ := east.gw.Ready(); !ready {
		t.Error("it does not serve meanwhile")
	}
	if available, why := east.gw.Available(); available || !strings.Contains(why, "load balancer") {
		t.Errorf("available: %t, %s", available, why)
	}
	if callers := east.gw.Report().Callers; callers == nil || len(callers) > 0 {
		t.Errorf("callers %#v", callers)
	}

	trusts.Store(true)
	await(t, "the end of the wait", func() bool { available, _ := east.gw.Available(); return available })
	if callers := east.gw.Report().Callers; !slices.Equal(callers, []federation.ClusterName{"eu-west"}) {
		t.Errorf("callers %v", callers)
	}

	consumer.stop()
	await(t, "the peer to be gone", func() bool { return len(east.gw.Report().Callers) == 0 })
	if available, why := east.gw.Available(); !available {
		t.Errorf("a peer's failure makes the gateway unavailable: %s", why)
	}
}

// The name has an address that refuses, one that accepts and says nothing, and the gateway's. It resolves once.
func TestTunnelsAreDialledByHostnameDuringADNSOutage(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	var outage atomic.Bool
	lookup := func(_ context.Context, name string) ([]netip.Addr, error) {
		if outage.Load() || name != "gw.us-east.test." {
			return nil, &net.DNSError{Err: "server misbehaving", Name: name}
		}
		return []netip.Addr{netip.MustParseAddr("127.0.0.2"), netip.MustParseAddr("127.0.0.3"), netip.MustParseAddr("127.0.0.1")}, nil
	}
	consumer, east := startNodeWith(t, ca, "eu-west", func(*gateway.Config) {}, gateway.Deps{Lookup: lookup}), start(t, ca, "us-east")
	_, port, _ := net.SplitHostPort(east.address)
	silent, err := net.Listen("tcp", "127.0.0.3:"+port)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = silent.Close() }()
	link(t, consumer, east, "gw.us-east.test:"+port)
	consumer.up(t, 1)

	outage.Store(true)
	consumer.publish(t, func(x *table.Table) { delete(x.Peers, "us-east") })
	consumer.up(t, 0)
	link(t, consumer, east, "gw.us-east.test:"+port)
	consumer.up(t, 1)
}

// gossipClient opens gossip connections to a gateway whose operator answers each with "ok".
type gossipClient struct {
	t     *testing.T
	to    string
	hello []byte
}

func newGossipClient(t *testing.T, n *node) gossipClient {
	t.Helper()
	hello := firstFlight(t, func(c net.Conn) *tls.Conn {
		return tls.Client(c, &tls.Config{ServerName: federation.SeatServerName(fed, n.cluster), NextProtos: []string{federation.ALPNGossip}, MinVersion: tls.VersionTLS13})
	})
	operator := endpoint(t, func(c net.Conn) {
		_, _ = io.ReadFull(c, make([]byte, len(hello)))
		_, _ = io.WriteString(c, "ok")
		_, _ = io.Copy(io.Discard, c)
	})
	n.publish(t, func(x *table.Table) {
		x.Operators = []table.Operator{{Name: "op", GossipAddress: operator, Leader: true}}
	})
	return gossipClient{t: t, to: n.address, hello: hello}
}

// relayed says whether a connection that begins with header reaches the operator. It stays open.
func (g gossipClient) relayed(from string, header []byte) bool {
	c := dialFrom(g.t, from, g.to)
	_, _ = c.Write(slices.Concat(header, g.hello))
	answer := make([]byte, 2)
	_, _ = io.ReadFull(c, answer)
	return string(answer) == "ok"
}

func dialFrom(t *testing.T, from, to string) net.Conn {
	t.Helper()
	c, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).Dial("tcp", to)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	return c
}

func TestAHundredClustersShareOneSourceAddress(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	east := start(t, ca, "us-east")
	const clusters = 100
	name := func(i int) federation.ClusterName { return federation.ClusterName(fmt.Sprint("c", i)) }
	east.publish(t, func(x *table.Table) {
		for i := range clusters {
			x.Peers[name(i)] = table.Peer{Cluster: name(i), TrustDomain: domain}
		}
	})
	gossip := newGossipClient(t, east)
	var wg sync.WaitGroup
	for i := range clusters {
		conn := tlsClient(dialFrom(t, "127.0.0.1", east.address), ca.Source(id(name(i), identity.RoleGateway)))
		wg.Go(func() {
			if _, err := conn.Read(make([]byte, 1)); err != nil { // of the gateway's HELLO
				t.Errorf("the tunnel of %s: %v", name(i), err)
			}
		})
	}
	wg.Wait()
	for i := range 3 * clusters { // a link, its successor and a stream of memberlist's
		if !gossip.relayed("127.0.0.1", nil) {
			t.Fatalf("gossip connection %d is refused", i+1)
		}
	}
	for i := range 65 {
		if got := gossip.relayed("127.0.1.1", nil); got != (i < 64) {
			t.Fatalf("gossip connection %d of a source where no member is: relayed %t", i+1, got)
		}
	}
}

func behindBalancer(c *gateway.Config) {
	c.ProxyProtocolFrom, c.MaxSourceGossip = []netip.Prefix{netip.MustParsePrefix("127.0.1.0/24")}, 1
}

func proxyHeader(client string) []byte {
	return socket.ProxyHeader(netip.MustParseAddrPort(client), net.TCPAddrFromAddrPort(netip.MustParseAddrPort("192.0.2.100:15443")))
}

func TestTheProxyProtocolNamesTheSourceOnlyFromStatedNetworks(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	east := startWith(t, ca, "us-east", behindBalancer)
	gossip := newGossipClient(t, east)
	for _, c := range []struct {
		name, from string
		header     []byte
		relayed    bool
	}{
		{"version 2", "127.0.1.1", proxyHeader("192.0.2.1:1"), true},
		{"another client", "127.0.1.1", proxyHeader("[2001:db8::1]:1"), true},
		{"version 1", "127.0.1.1", []byte("PROXY TCP4 192.0.2.3 192.0.2.100 1 15443\r\n"), true},
		{"the first client beyond its limit, by another balancer", "127.0.1.2", proxyHeader("192.0.2.1:2"), false},
		{"no header", "127.0.1.1", nil, true},
		{"a header without a client counts for the balancer", "127.0.1.1", socket.ProxyHeader(netip.AddrPort{}, nil), false},
		{"a malformed header", "127.0.1.3", []byte("PROXY TCP4 nobody\r\n"), false},
		{"a header of 2 KiB", "127.0.1.3", slices.Concat(proxyHeader("192.0.2.5:1")[:14], []byte{8, 0}, make([]byte, 2<<10)), false},
		{"a header from elsewhere", "127.0.2.1", proxyHeader("192.0.2.4:1"), false},
	} {
		if got := gossip.relayed(c.from, c.header); got != c.relayed {
			t.Errorf("%s: relayed %t", c.name, got)
		}
	}
	for reason, want := range map[string]float64{"gossip_limit": 2, "bad_proxy_header": 2, "bad_hello": 1} {
		if got := east.count(t, refusals, reason); got != want {
			t.Errorf("%v refusals for %s, want %v", got, reason, want)
		}
	}

	east.publish(t, func(x *table.Table) { x.Peers["eu-west"] = table.Peer{Cluster: "eu-west", TrustDomain: domain} })
	raw := dialFrom(t, "127.0.1.1", east.address)
	_, _ = raw.Write(proxyHeader("192.0.2.9:7"))
	if err := tlsClient(raw, ca.Source(id("eu-west", identity.RoleGateway))).HandshakeContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	await(t, "a tunnel from the client's address, and no handshake left over", func() bool {
		tunnels, load := east.gw.Accepted()
		return load.Handshakes == 0 && slices.ContainsFunc(tunnels, func(v ingress.View) bool { return v.Remote == "192.0.2.9:7" })
	})
}

func TestHealthChecksAreNotRefusals(t *testing.T) {
	east := startWith(t, identitytest.NewCA(t, domain), "us-east", behindBalancer)
	east.serve(t)
	for _, check := range []struct {
		from   string
		header []byte
	}{{"127.0.0.1", nil}, {"127.0.1.1", nil}, {"127.0.1.1", socket.ProxyHeader(netip.AddrPort{}, nil)}, {"127.0.1.1", proxyHeader("192.0.2.1:1")}} {
		aborted := dialFrom(t, check.from, east.address).(*net.TCPConn)
		_, _ = aborted.Write(check.header)
		_, _ = aborted.SetLinger(0), aborted.Close()
		c := dialFrom(t, check.from, east.address).(*net.TCPConn)
		_, _ = c.Write(check.header)
		_ = c.CloseWrite()
		if answer, err := io.ReadAll(c); len(answer) > 0 || err != nil {
			t.Errorf("%+v is answered with %q, %v", check, answer, err)
		}
	}
	await(t, "the checks to be over", func() bool { _, load := east.gw.Accepted(); return load.Handshakes == 0 })
	for _, reason := range []string{"bad_hello", "bad_proxy_header", "slow_hello"} {
		if n := east.count(t, refusals, reason); n > 0 {
			t.Errorf("%v refusals for %s", n, reason)
		}
	}
}
