package udp_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway/egress"
	"github.com/causeway-mesh/causeway/gateway/ingress"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	domain  = "mesh.example.org"
	fed     = "prod"
	home    = federation.ClusterName("home")
	timeout = 30 * time.Second
)

var (
	dns   = federation.ServicePort{Service: federation.ServiceName{Namespace: "infra", Name: "dns"}, Port: 53, Protocol: federation.UDP}
	quiet = slog.New(slog.DiscardHandler)
	start = time.Now()
)

func now() time.Duration { return time.Since(start) + time.Second }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	polltest.AwaitFor(t, timeout, what, ok)
}

// background runs f until the returned function is called, or the test ends.
func background(t *testing.T, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { f(ctx) })
	stop = func() { cancel(); wg.Wait() }
	t.Cleanup(stop)
	return stop
}

// side is what an egress and an ingress under test have in common.
type side struct {
	name      federation.ClusterName
	table     atomic.Pointer[table.Table]
	forbidden atomic.Value // a federation.ClusterName
	metrics   *prometheus.Registry
	stop      func()
}

func (s *side) permits(port federation.ServicePort, c federation.ClusterName) *table.Forbidden {
	if s.forbidden.Load() == c {
		return &table.Forbidden{Port: port, Cluster: c}
	}
	return nil
}

func (s *side) change(f func(*table.Table)) {
	next := *s.table.Load()
	next.Routes, next.Peers = maps.Clone(next.Routes), maps.Clone(next.Peers)
	f(&next)
	s.table.Store(&next)
}

func (s *side) serve(served table.Served) {
	s.change(func(t *table.Table) { t.Served = map[federation.ServicePort]table.Served{dns: served} })
}

// count sums the series of a metric that have all the label values.
func (s *side) count(name string, values ...string) (sum int) {
	for _, family := range must(s.metrics.Gather()) {
		for _, m := range family.GetMetric() {
			has := map[string]bool{}
			for _, label := range m.GetLabel() {
				has[label.GetValue()] = true
			}
			lacks := func(v string) bool { return !has[v] }
			if family.GetName() == "causeway_"+name && !slices.ContainsFunc(values, lacks) {
				sum += int(m.GetCounter().GetValue() + m.GetGauge().GetValue())
			}
		}
	}
	return sum
}

// region is another cluster's ingress.
type region struct {
	side
	address string
}

// world is a certificate authority for the gateways of one test.
type world struct {
	t  *testing.T
	ca *identitytest.CA
}

func newWorld(t *testing.T) world { return world{t, identitytest.NewCA(t, domain)} }

func (w world) identity(c federation.ClusterName) *identity.Source {
	return w.ca.Source(identity.ID{TrustDomain: domain, Federation: fed, Cluster: c, Role: identity.RoleGateway})
}

func paths(c federation.ClusterName, dial func(context.Context, tunnel.Key) (net.Conn, error)) *tunnel.Set {
	cfg := tunnel.DefaultPathConfig()
	cfg.Instance, cfg.Cluster, cfg.Silence = "gw", c, timeout
	return must(tunnel.NewSet(cfg, tunnel.PathDeps{Dial: dial, Now: now, Budget: newBudget(), OnOpen: func(in *tunnel.Incoming) { _ = in.Nack(tunnel.Refused) }}))
}

func (w world) region(name federation.ClusterName, pods ...string) *region {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	r := &region{side: side{name: name, metrics: prometheus.NewRegistry()}, address: l.Addr().String()}
	r.table.Store(&table.Table{Self: name, Peers: map[federation.ClusterName]table.Peer{home: {Cluster: home, TrustDomain: domain}}})
	r.serve(table.Served{Endpoints: pods})
	cfg := ingress.DefaultConfig()
	cfg.Federation, cfg.Cluster, cfg.Instance, cfg.Drain, cfg.Keepalive, cfg.Silence = fed, name, "gw", time.Hour, timeout, timeout
	in := must(ingress.New(cfg, ingress.Deps{
		Budget: newBudget(),
		Table:  r.table.Load, Permits: r.permits, Identity: w.identity(name), Recorder: telemetry.New(r.metrics, quiet), Log: quiet, Now: now,
		Paths: paths(name, func(context.Context, tunnel.Key) (net.Conn, error) { return nil, errors.ErrUnsupported }),
	}))
	r.stop = background(w.t, func(ctx context.Context) { _ = in.Run(ctx, l) })
	return r
}

// consumer is the egress of the cluster home.
type consumer struct {
	side
	egress *egress.Egress
	at     netip.AddrPort
	gate   sync.RWMutex // locked, it holds up each OPEN

	mu    sync.Mutex
	conns map[federation.ClusterName][]net.Conn
	lost  federation.ClusterName
}

// freePort has a loopback address of its own, so that nobody takes the port meanwhile.
func freePort() netip.AddrPort {
	c := must(net.ListenPacket("udp", fmt.Sprintf("127.%d.%d.1:0", 128+rand.N(128), rand.N(256))))
	defer c.Close()
	return c.LocalAddr().(*net.UDPAddr).AddrPort()
}

// consumer routes dns to the regions, best first; nil is its own cluster.
func (w world) consumer(at netip.AddrPort, configure func(*egress.Config), regions ...*region) *consumer {
	c := &consumer{side: side{name: home, metrics: prometheus.NewRegistry()}, at: at, conns: map[federation.ClusterName][]net.Conn{}}
	route, peers := table.Route{Port: dns, EgressPort: at.Port()}, map[federation.ClusterName]table.Peer{}
	var keys []tunnel.Key
	for _, r := range regions {
		name := home
		if r != nil {
			name = r.name
			g := federation.GatewayAddress{Instance: "gw", Address: r.address}
			peers[name], keys = table.Peer{Cluster: name, Gateways: []federation.GatewayAddress{g}}, append(keys, tunnel.KeyOf(name, g))
		}
		route.Tiers = append(route.Tiers, table.Tier{Targets: []table.Target{{Cluster: name, Weight: 1}}})
	}
	c.table.Store(&table.Table{Self: home, Peers: peers, Routes: map[federation.ServicePort]table.Route{dns: route}})
	set := paths(home, c.dialer(w.identity(home)))
	set.Sync(keys)
	background(w.t, func(ctx context.Context) { _ = set.Run(ctx) })
	cfg := egress.DefaultConfig()
	cfg.Local, cfg.AttemptMin, cfg.ConnectBudget, cfg.Drain = at.Addr(), timeout, timeout, time.Hour
	if configure != nil {
		configure(&cfg)
	}
	c.egress = must(egress.New(cfg, egress.Deps{
		Table: c.table.Load, Permits: c.permits, Paths: set, Recorder: telemetry.New(c.metrics, quiet), Log: quiet, Metrics: c.metrics,
		Opening: func(context.Context, federation.ClusterName, string, federation.ServiceName, time.Duration) error {
			c.gate.RLock()
			defer c.gate.RUnlock()
			return nil
		},
	}))
	c.stop = background(w.t, func(ctx context.Context) { _ = c.egress.Run(ctx) })
	eventually(w.t, "the port and the paths", func() bool {
		return c.egress.Synced() && !slices.ContainsFunc(keys, func(k tunnel.Key) bool { return set.Path(k).State() != table.PathUp })
	})
	if failed := c.egress.FailedPorts(); len(failed) > 0 {
		w.t.Fatal(failed)
	}
	return c
}

func (c *consumer) dialer(id *identity.Source) func(context.Context, tunnel.Key) (net.Conn, error) {
	anybody := identity.Members(fed, identity.RoleGateway, func(federation.ClusterName, federation.TrustDomain) bool { return true })
	return func(ctx context.Context, k tunnel.Key) (net.Conn, error) {
		d := tls.Dialer{Config: id.ClientConfig(anybody, federation.GatewayServerName(fed, k.Cluster), federation.ALPNTunnel)}
		conn, err := d.DialContext(ctx, "tcp", k.Address)
		if err != nil {
			return nil, err
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.lost == k.Cluster {
			return nil, errors.Join(errors.New("the region is lost"), conn.Close())
		}
		c.conns[k.Cluster] = append(c.conns[k.Cluster], conn.(*tls.Conn).NetConn())
		return conn, nil
	}
}

// lose breaks all connections to a region, and lets no new one succeed.
func (c *consumer) lose(r *region) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lost = r.name
	for _, conn := range c.conns[r.name] {
		tunnel.Reset(conn)
	}
}

func (c *consumer) sync(t *testing.T, f func(*table.Table)) {
	t.Helper()
	c.change(f)
	c.egress.Sync()
	eventually(t, "the ports", c.egress.Synced)
}

// pod answers each datagram with what answer returns.
func pod(t *testing.T, answer func(datagram []byte, from net.Addr) []byte) (address string, stop func()) {
	conn := must(net.ListenUDP("udp", net.UDPAddrFromAddrPort(freePort())))
	_ = conn.SetReadBuffer(4 << 20)
	return conn.LocalAddr().String(), background(t, func(ctx context.Context) {
		context.AfterFunc(ctx, func() { _ = conn.Close() })
		buf := make([]byte, 1<<16)
		for n, from, err := conn.ReadFrom(buf); err == nil; n, from, err = conn.ReadFrom(buf) {
			if reply := answer(buf[:n], from); reply != nil {
				_, _ = conn.WriteTo(reply, from)
			}
		}
	})
}

func echo(t *testing.T) string {
	address, _ := pod(t, func(datagram []byte, _ net.Addr) []byte { return datagram })
	return address
}

// named is a pod that answers "<name> <the sender's address>".
func named(t *testing.T, name string) string {
	address, _ := pod(t, func(_ []byte, from net.Addr) []byte { return []byte(name + " " + from.String()) })
	return address
}

// client is a connected socket: it takes only answers from the address that it has asked.
type client struct {
	*net.UDPConn
	t *testing.T
}

func dial(t *testing.T, to netip.AddrPort) client {
	conn := must(net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to)))
	t.Cleanup(func() { _ = conn.Close() })
	return client{conn, t}
}

func (c client) read(within time.Duration) (string, error) {
	_ = c.SetReadDeadline(time.Now().Add(within))
	buf := make([]byte, 1<<16)
	n, err := c.Read(buf)
	return string(buf[:n]), err
}

// ask sends one datagram, which must be answered.
func (c client) ask(text string) string {
	c.t.Helper()
	must(c.Write([]byte(text)))
	answer, err := c.read(timeout)
	if err != nil {
		c.t.Fatal(err)
	}
	return answer
}

func (c client) who() string {
	c.t.Helper()
	name, _, _ := strings.Cut(c.ask("who"), " ")
	return name
}

// awaitPod repeats its question, as a UDP client does, until the pod of that name answers.
func (c client) awaitPod(name string) {
	c.t.Helper()
	eventually(c.t, "an answer of "+name, func() bool {
		_, _ = c.Write([]byte("who"))
		answer, _ := c.read(50 * time.Millisecond)
		return strings.HasPrefix(answer, name+" ")
	})
}

func newBudget() *tunnel.Budget { return tunnel.NewBudget(func() int64 { return 256 << 20 }) }
