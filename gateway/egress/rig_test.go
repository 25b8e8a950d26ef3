package egress

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/pods/picker"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// far is a peer cluster: a gateway that speaks the real protocol, and an endpoint.
type far struct {
	name     federation.ClusterName
	endpoint string // "" is none
	// dedicated says that its pods need a connection for each client, so that it refuses request streams.
	dedicated bool
	pods      httpproxy.Pods
	watched   sync.Once

	mu      sync.Mutex
	refuses tunnel.Reason // says so to every OPEN; 0 does not
	// first are its reasons to refuse the next OPENs: Busy is one that loses against its own.
	first []tunnel.Reason
	full  string        // the address of its gateway that has no room
	slow  time.Duration // until it answers OPEN
	gone  bool          // no dial comes to it
	hangs bool          // and none ends
	// awaitsBody is how many bytes of a stream it reads before it refuses that.
	awaitsBody int64
	opens      int
	upload     int64 // what the latest has announced
	live       int   // streams under way
	tunnels    []*tunnel.Tunnel
	work       sync.WaitGroup
}

func (f *far) set(r tunnel.Reason) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.refuses = r
}

// vanish ends its tunnels, and refuses dials until its way is down; later ones hang.
func (f *far) vanish(t *testing.T, r *rig) {
	t.Helper()
	f.mu.Lock()
	f.gone = true
	for _, t := range f.tunnels {
		t.Close(tunnel.ErrClosed)
	}
	f.mu.Unlock()
	path := r.egress.deps.Paths.Path(tunnel.KeyOf(f.name, r.table.Load().Peers[f.name].Gateways[0]))
	eventually(t, "end of the way to "+string(f.name), func() bool { return path.State() == table.PathDown })
	f.mu.Lock()
	f.hangs = true
	f.mu.Unlock()
}

func (f *far) opened() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.opens
}

func (f *far) serve(in *tunnel.Incoming, gateway string) {
	if f.dedicated && in.Request.HTTP.Version != 0 {
		_ = in.Nack(tunnel.Dedicated)
		return
	}
	f.mu.Lock()
	f.opens++
	f.upload = in.Request.Upload
	refuses, slow, endpoint, awaitsBody := f.refuses, f.slow, f.endpoint, f.awaitsBody
	if len(f.first) > 0 {
		refuses, f.first = f.first[0], f.first[1:]
	}
	if f.full == gateway {
		refuses = tunnel.Full
	}
	f.live++
	f.mu.Unlock()
	defer func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.live--
	}()
	time.Sleep(slow)
	if awaitsBody > 0 {
		if c, err := in.Conn(); err == nil {
			_, _ = io.CopyN(io.Discard, c, awaitsBody)
		}
	}
	if refuses != 0 {
		_ = in.Nack(refuses)
		return
	}
	if in.Request.HTTP.Version != 0 {
		f.serveRequest(in, endpoint)
		return
	}
	c, err := net.Dial("tcp", endpoint)
	if err != nil {
		_ = in.Nack(tunnel.NoEndpoint)
		return
	}
	if in.Accept(0) != nil {
		_ = c.Close()
		return
	}
	_, _ = in.Relay(c.(*net.TCPConn))
}

func (f *far) serveRequest(in *tunnel.Incoming, address string) {
	request := in.Request.HTTP
	f.watched.Do(func() { f.pods.Watch = new(picker.Watch) })
	x, err := f.pods.Open(context.Background(), checkout, httpproxy.Want{Served: table.Served{Endpoints: []string{address}}, HTTP2: request.Version == 2,
		Repeatable: request.Repeatable, Fresh: request.Fresh, Wait: endpoint.Wait{Patience: time.Minute, Over: func(error) bool { return false }}})
	if err != nil {
		_ = in.Nack(tunnel.NoEndpoint)
		return
	}
	c, err := in.Conn()
	if err != nil || in.Accept(0) != nil {
		x.Close(httpproxy.Result{})
		return
	}
	_ = httpproxy.ServeStream(c, request, x, func(*httpproxy.Request) {})
	<-in.Done()
}

// budget makes the rig's tunnels shared ones.
var budget = tunnel.NewBudget(func() int64 { return 256 << 20 })

func (f *far) dial(ctx context.Context, gateway string, now func() time.Duration) (net.Conn, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	defer func() { _ = l.Close() }()
	near, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		return nil, err
	}
	c, err := l.Accept()
	if err != nil {
		return nil, err
	}
	t := tunnel.New(c, tunnel.Config{Instance: "gw", Cluster: f.name, Peer: "self", Budget: budget}, tunnel.Hooks{OnOpen: func(in *tunnel.Incoming) { f.serve(in, gateway) }}, now)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.gone {
		_, _ = near.Close(), c.Close()
		return nil, errors.New("nobody is there")
	}
	f.tunnels = append(f.tunnels, t)
	f.work.Go(func() { _ = t.Run(ctx) })
	return near, nil
}

// drain says DRAIN on all tunnels that it has.
func (f *far) drain() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, t := range f.tunnels {
		t.Drain()
	}
}

func (f *far) hung() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.hangs
}

func (f *far) streams() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.live
}

// eventually waits for a condition for as long as any machine needs.
func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	polltest.AwaitFor(t, 30*time.Second, what, ok)
}

// rig is an egress with peer clusters in the order of the route.
type rig struct {
	address string // of the egress port
	egress  *Egress
	metrics *prometheus.Registry
	barred  atomic.Value // the cluster that a residency forbids; nil is none
	table   atomic.Pointer[table.Table]
	stop    func() // begins the drain and waits for its end
}

// silentClients is the rule of a route whose clients may wait for a greeting; in other
// tests a client is waited for as long as any machine needs.
const silentClients = "silent clients"

// narrow is the rule of one whose way has room for 1 MiB a second.
const narrow = "narrow"

// soonRetired is the rule of one whose connections may not stay where they are.
const soonRetired = "soon retired"

// soonRenewed is the rule of one whose requests do not stay with an endpoint.
const soonRenewed = "soon renewed"

// neverRested is the rule of one whose endpoints may hang up at any time.
const neverRested = "never rested"

// impatient is the rule of one whose headers have a second each.
const impatient = "impatient"

// noRetries is the rule of one that may try nothing again.
const noRetries = "no retries"

// listen opens a port for an endpoint until the test ends.
func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// freePort is for an egress to listen on. It has a loopback address of its own: on 127.0.0.1 an endpoint, or
// another process, may take the port first.
func freePort(t fatal) netip.AddrPort {
	l, err := net.Listen("tcp", fmt.Sprintf("127.%d.%d.1:0", 128+rand.N(128), rand.N(256)))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	return l.Addr().(*net.TCPAddr).AddrPort()
}

func newRig(t *testing.T, route table.Route, local []string, peers ...*far) *rig {
	t.Helper()
	at := freePort(t)
	route.Port, route.EgressPort = checkout, at.Port()
	r := &rig{address: at.String(), metrics: prometheus.NewRegistry()}
	tbl := &table.Table{Self: "self", Peers: map[federation.ClusterName]table.Peer{},
		Served: map[federation.ServicePort]table.Served{checkout: {Port: checkout, Endpoints: local}}}
	if local != nil {
		route.Tiers = append(route.Tiers, table.Tier{Targets: []table.Target{{Cluster: "self", Weight: 1}}})
	}
	byName := map[federation.ClusterName]*far{}
	var keys []tunnel.Key
	for _, p := range peers {
		byName[p.name] = p
		p.dedicated = p.dedicated || strings.HasPrefix(t.Name(), withDedicatedPeers)
		g := federation.GatewayAddress{Instance: "gw", Address: string(p.name)}
		tbl.Peers[p.name] = table.Peer{Cluster: p.name, Gateways: []federation.GatewayAddress{g}}
		route.Tiers = append(route.Tiers, table.Tier{Targets: []table.Target{{Cluster: p.name, Weight: 1}}})
		keys = append(keys, tunnel.KeyOf(p.name, g))
	}
	tbl.Routes = map[federation.ServicePort]table.Route{checkout: route}
	r.table.Store(tbl)

	background, end := context.WithCancel(context.Background())
	start := time.Now()
	now := func() time.Duration { return time.Since(start) + time.Second }
	up := make(chan struct{}, len(peers)+1)
	paths := tunnel.DefaultPathConfig()
	paths.Instance, paths.Cluster, paths.Silence = "gw", "self", time.Minute
	if route.Rule == longDials {
		paths.DialTimeout = time.Minute
	}
	set, err := tunnel.NewSet(paths, tunnel.PathDeps{
		Dial: func(ctx context.Context, k tunnel.Key) (net.Conn, error) {
			if byName[k.Cluster].hung() {
				<-ctx.Done()
				return nil, context.Cause(ctx)
			}
			return byName[k.Cluster].dial(background, k.Address, now)
		},
		OnOpen: func(in *tunnel.Incoming) { _ = in.Nack(tunnel.Refused) }, Now: now, Budget: budget,
		OnChange: func(_ tunnel.Key, state table.PathState, _ string) {
			if state == table.PathUp {
				select {
				case up <- struct{}{}:
				default: // it drains, or came later: nobody waits for it
				}
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	set.Sync(keys)
	cfg := DefaultConfig()
	cfg.Local, cfg.AttemptMin, cfg.ConnectBudget, cfg.Sniff = at.Addr(), 20*time.Second, time.Minute, time.Minute
	if route.Rule == silentClients {
		cfg.Sniff = 50 * time.Millisecond
	}
	if route.Rule == narrow {
		cfg.Bandwidth.Cluster = 1 << 20
	}
	if route.Priority == federation.PriorityLow {
		cfg.Bandwidth.Classes = map[federation.Priority]int64{route.Priority: 1 << 20}
	}
	if route.Rule == impatient {
		cfg.ResponseTimeout, cfg.HeaderTimeout = time.Second, time.Second
	}
	if route.Rule == noRetries {
		cfg.Resilience.RetryPercent, cfg.Resilience.RetryMin = 0, 0
	}
	if route.Rule == neverRested {
		cfg.LinkRest = 1
	}
	if route.Rule == soonRenewed {
		cfg.LinkAge, cfg.ConnectionDrain = 50*time.Millisecond, 10*time.Second // which is looked after twice a second
	}
	if route.Rule == soonRetired {
		cfg.ConnectionDrain = 50 * time.Millisecond
	}
	log := slog.New(slog.DiscardHandler)
	r.egress, err = New(cfg, Deps{Table: r.table.Load, Permits: r.permits, Paths: set, Recorder: telemetry.New(r.metrics, log), Log: log, Metrics: r.metrics})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(background)
	var run, live sync.WaitGroup
	live.Go(func() { _ = set.Run(background) })
	run.Go(func() { _ = r.egress.Run(ctx) })
	for range peers {
		<-up
	}
	r.stop = sync.OnceFunc(func() {
		cancel()
		run.Wait()
		end()
		live.Wait()
		for _, p := range peers {
			p.work.Wait()
			p.pods.Close()
		}
	})
	t.Cleanup(r.stop)
	// The port opens a moment after Run. A connection to find out would be a client, and count for or against the peers.
	eventually(t, "egress port", func() bool { return len(r.egress.Listeners()) > 0 })
	return r
}

func permitAll(federation.ServicePort, federation.ClusterName) *table.Forbidden { return nil }

func (r *rig) permits(sp federation.ServicePort, c federation.ClusterName) *table.Forbidden {
	if r.barred.Load() == c {
		return &table.Forbidden{Port: sp, Cluster: c}
	}
	return nil
}

// another adds a gateway to a peer cluster, which leads to the same endpoint.
func (r *rig) another(t *testing.T, f *far) {
	t.Helper()
	x := *r.table.Load()
	first, second := federation.GatewayAddress{Instance: "gw", Address: string(f.name)}, federation.GatewayAddress{Instance: "gw", Address: string(f.name) + " 2"}
	x.Peers = maps.Clone(x.Peers)
	x.Peers[f.name] = table.Peer{Cluster: f.name, Gateways: []federation.GatewayAddress{first, second}}
	var keys []tunnel.Key
	for c, peer := range x.Peers {
		for _, g := range peer.Gateways {
			keys = append(keys, tunnel.KeyOf(c, g))
		}
	}
	r.egress.deps.Paths.Sync(keys)
	r.table.Store(&x)
	eventually(t, "way to the second gateway", func() bool { return r.egress.connector.Available(f.name, second) })
}

// swap makes the second tier the first.
func (r *rig) swap() {
	t := *r.table.Load()
	route := t.Routes[checkout]
	route.Tiers = slices.Clone(route.Tiers)
	route.Tiers[0], route.Tiers[1] = route.Tiers[1], route.Tiers[0]
	t.Routes = map[federation.ServicePort]table.Route{checkout: route}
	r.table.Store(&t)
}

// count sums up what the egress has counted under a name, over all series with the labels.
func (r *rig) count(t *testing.T, name string, labels ...string) (sum float64) {
	t.Helper()
	families, err := r.metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() != name {
			continue
		}
	series:
		for _, m := range f.GetMetric() {
			for _, want := range labels {
				found := false
				for _, l := range m.GetLabel() {
					found = found || l.GetValue() == want
				}
				if !found {
					continue series
				}
			}
			sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	return sum
}

// says is an endpoint that answers with its name, after what else it does.
func says(t *testing.T, name string, also http.HandlerFunc) string {
	t.Helper()
	var p http.Protocols
	p.SetHTTP1(true)
	p.SetUnencryptedHTTP2(true)
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if also != nil {
			also(w, r)
		}
		_, _ = fmt.Fprint(w, name)
	}))
	s.Config.Protocols = &p
	s.Start()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}
