package gateway_test

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/tunnel/transit"
)

// cable is a link that can be cut and mended. A connection that has lost bytes stays silent.
type cable struct{ cut atomic.Bool }

func (c *cable) before(t *testing.T, target string) string {
	t.Helper()
	return rawPod(t, func(near net.Conn) { c.join(near, target) })
}

func (c *cable) join(near net.Conn, target string) {
	far, err := net.Dial("tcp", target)
	if err != nil {
		_ = near.Close()
		return
	}
	var wg sync.WaitGroup
	wg.Go(func() { c.carry(far, near) })
	c.carry(near, far)
	wg.Wait()
}

func (c *cable) carry(to, from net.Conn) {
	defer func() { _ = to.Close() }()
	for buf, lost := make([]byte, 32<<10), false; ; {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		if lost = lost || c.cut.Load(); !lost {
			_, _ = to.Write(buf[:n]) // a failure ends the other direction's reader
		}
	}
}

// triangle has a client in eu-west, a service in us-east, and a relay in us-west.
type triangle struct {
	ca             *identitytest.CA
	eu, east, west *node
	direct         cable // between eu-west and us-east
	egress         string
}

const outboundOnly = "gw-1.outbound-only.invalid.:15443"

// newTriangle returns once the service is imported, and a direct path has its warm tunnels.
func newTriangle(t *testing.T, outbound bool) *triangle {
	t.Helper()
	s := newIdleTriangle(t, outbound)
	s.egress = s.imports(t, port, "")
	await(t, "warm tunnels", func() bool { return outbound || s.eu.path("us-east", "").Shared >= 2 })
	return s
}

// newIdleTriangle has no route yet. It returns once each gateway has a verdict on its paths. With outbound, only us-west can be dialled.
func newIdleTriangle(t *testing.T, outbound bool) *triangle {
	t.Helper()
	ca := identitytest.NewCA(t, domain)
	// A busy machine may take over a second for a handshake or a heartbeat, and only the cable may take a path down.
	slow := func(c *gateway.Config) { gateway.SetNetworkTimeout(c, 2*time.Second) }
	s := &triangle{ca: ca, eu: startWith(t, ca, "eu-west", slow)}
	s.east = startWith(t, ca, "us-east", func(c *gateway.Config) { slow(c); gateway.AwaitHandshakes(c) }) // or a silent relayed stream would give up its place at the relay
	s.west = startWith(t, ca, "us-west", func(c *gateway.Config) { slow(c); c.Drain = time.Minute })
	for _, ends := range [][2]*node{{s.eu, s.east}, {s.east, s.eu}} {
		n, other := ends[0], ends[1]
		across, fromRelay := outboundOnly, outboundOnly
		if !outbound {
			across, fromRelay = s.direct.before(t, other.address), n.address
		}
		s.west.publish(t, func(x *table.Table) { x.Transit, x.Peers[n.cluster] = true, peer(n, fromRelay) })
		n.publish(t, func(x *table.Table) {
			relay := peer(s.west, s.west.address)
			relay.Transit = true
			x.Peers[relay.Cluster], x.Peers[other.cluster] = relay, peer(other, across)
		})
	}
	s.east.serve(t, rawPod(t, named("east")))
	// A first dial fails if it comes before the peer's table. A route would make the gateway plan a relay for that.
	s.east.awaitPath(t, "us-west", "", table.PathUp)
	s.eu.awaitPath(t, "us-west", "", table.PathUp)
	if outbound {
		s.eu.awaitPath(t, "us-east", "", table.PathDown)
	} else {
		for _, n := range []*node{s.eu, s.east, s.west} {
			n.up(t, 2)
		}
	}
	return s
}

// imports routes a TCP port to us-east, and returns where clients connect.
func (s *triangle) imports(t *testing.T, p federation.ServicePort, appProtocol string) string {
	t.Helper()
	at := unusedAddress(t)
	s.eu.publish(t, func(x *table.Table) {
		x.Routes[p] = table.Route{Port: p, EgressPort: at.Port(), AppProtocol: appProtocol, Tiers: tiersOf("us-east")}
	})
	s.eu.awaitListening(t, at)
	return at.String()
}

func (s *triangle) awaitRelayed(t *testing.T) {
	t.Helper()
	s.eu.awaitPath(t, "us-east", "us-west", table.PathUp)
}

// path is the first to a cluster through a relay, or through none.
func (n *node) path(to, via federation.ClusterName) tunnel.View {
	for _, v := range n.gw.Paths() {
		if v.Cluster == to && v.Via == via {
			return v
		}
	}
	return tunnel.View{}
}

func (n *node) awaitPath(t *testing.T, to, via federation.ClusterName, state table.PathState) {
	t.Helper()
	await(t, "the path to "+string(to)+" via "+string(via)+" to be "+string(state), func() bool { return n.path(to, via).State == state })
}

// keepAsking makes one call after the other, none of which may fail, until the returned function has seen ten more.
func keepAsking(t *testing.T, egress string) (stop func()) {
	t.Helper()
	var wg sync.WaitGroup
	var stopped atomic.Bool
	wg.Go(func() {
		for left := 10; left > 0 && t.Context().Err() == nil; <-time.After(5 * time.Millisecond) { // each uses up a port of the machine's
			if got, err := ask(egress); err != nil || got != "east hello" {
				t.Errorf("a call has got %q, %v", got, err)
				return
			}
			if stopped.Load() {
				left--
			}
		}
	})
	t.Cleanup(wg.Wait)
	return func() { stopped.Store(true); wg.Wait() }
}

// ownPaths are paths with the identity of a gateway of eu-west, on which a test asks for what a gateway would not.
type ownPaths struct {
	*tunnel.Set
	table *table.Table
}

// pathTo keeps one path to a node, over the connections that connect makes.
func (s *triangle) pathTo(t *testing.T, n *node, connect func(context.Context) (net.Conn, error)) ownPaths {
	t.Helper()
	config := s.ca.Source(id("eu-west", identity.RoleGateway)).ClientConfig(identity.Exactly(id(n.cluster, identity.RoleGateway)),
		federation.GatewayServerName(fed, n.cluster), federation.ALPNTunnel)
	cfg, began := tunnel.DefaultPathConfig(), time.Now()
	cfg.Instance, cfg.Cluster = "gw-9", "eu-west"
	set, err := tunnel.NewSet(cfg, tunnel.PathDeps{
		Budget: tunnel.NewBudget(func() int64 { return 64 << 20 }), Now: func() time.Duration { return time.Since(began) },
		Dial: func(ctx context.Context, _ tunnel.Key) (net.Conn, error) {
			raw, err := connect(ctx)
			if err != nil {
				return nil, err
			}
			conn := tls.Client(raw, config)
			if err := conn.HandshakeContext(ctx); err != nil {
				_ = raw.Close()
				return nil, err
			}
			return conn, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	to := peer(n, n.address)
	set.Sync([]tunnel.Key{tunnel.KeyOf(n.cluster, to.Gateways[0])})
	var wg sync.WaitGroup
	wg.Go(func() { _ = set.Run(t.Context()) })
	t.Cleanup(wg.Wait)
	await(t, "the test's own path", func() bool { return set.Views()[0].State == table.PathUp })
	return ownPaths{set, &table.Table{Peers: map[federation.ClusterName]table.Peer{n.cluster: to}}}
}

func (s *triangle) pathToRelay(t *testing.T) ownPaths {
	t.Helper()
	return s.pathTo(t, s.west, func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", s.west.address)
	})
}

// onward asks the gateway at the end of the path for a stream to a gateway of another cluster.
func (p ownPaths) onward(ctx context.Context, to federation.ClusterName, instance string) (net.Conn, error) {
	return transit.Dial(ctx, p.Set, p.table, tunnel.Key{Cluster: to, Instance: instance, Via: p.Views()[0].Cluster})
}
