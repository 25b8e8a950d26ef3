package ingress

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/fault"
	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/ingress/dispatch"
	"github.com/causeway-mesh/causeway/gateway/limits"
	"github.com/causeway-mesh/causeway/gateway/pods/picker"
	"github.com/causeway-mesh/causeway/gateway/process/bulk"
	"github.com/causeway-mesh/causeway/gateway/process/watchdog"
	"github.com/causeway-mesh/causeway/gateway/process/worker"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/proxy/udp"
	"github.com/causeway-mesh/causeway/gateway/rules"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tracing"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/tunnel/transit"
)

// Deps are what the ingress works with.
type Deps struct {
	// Table is the table in force; never nil.
	Table func() *table.Table
	// Calls are the gateway's rules and open calls. Without them, Permits stands for residencies and fences.
	Calls *inflight.Registry
	// Permits says whether a residency keeps a service port from a calling cluster.
	Permits  func(federation.ServicePort, federation.ClusterName) *table.Forbidden
	Identity *identity.Source
	// Paths learn of the tunnels that peers have dialled, for streams of ours.
	Paths *tunnel.Set
	// Budget is the memory for streams' credit; with nil they get only their first window.
	Budget   *tunnel.Budget
	Recorder *telemetry.Recorder
	// Room says whether the process has memory and descriptors for more; nil always has.
	Room    *admission.Room
	Metrics func(tunnel.Type) // counts unknown frames; may be nil
	Log     *slog.Logger
	// Now is a monotonic clock.
	Now func() time.Duration
	// Clients is closed when our own cluster's clients have gone; nil is that there are none.
	Clients <-chan struct{}
	// ProxyProtocolFrom are the load balancers whose PROXY protocol headers are accepted.
	ProxyProtocolFrom []netip.Prefix
	// Tracer makes spans and the access log; nil makes neither.
	Tracer *tracing.Tracer
	// Pods finds this cluster's pods that do not answer; nil finds none.
	Pods *picker.Watch
	// Registry gets the metrics of relayed tunnels; nil is nobody.
	Registry prometheus.Registerer
	// PodFault is asked for each TCP connection and request, for drills; nil is nobody.
	PodFault func(caller federation.ClusterName, service federation.ServiceName) *fault.AtPod
}

// Ingress serves the one port.
type Ingress struct {
	cfg  Config
	deps Deps
	tls  *tls.Config

	port     *dispatch.Dispatcher
	relay    *transit.Relay
	callers  callers
	workers  worker.Pool // serve streams
	udp      *udp.Table[*tunnel.Incoming]
	pods     httpproxy.Pods
	onCaller func(*tunnel.Stream) // reviewCaller, made once
	tunnels  *admission.Limit[federation.ClusterName]
	limits   *limits.Limits
	closer   inflight.Closer
	deadline atomic.Pointer[time.Time] // of the drain; nil before it

	mu        sync.Mutex
	leaving   bool // new beats are told that we are going
	succeeded bool // another process has our address and accepts there
	draining  bool
	live      map[*tunnel.Tunnel]identity.ID
	plains    map[*tls.Conn]*plainCall // served without a tunnel
	serving   sync.WaitGroup           // streams
}

// New checks cfg.
func New(cfg Config, deps Deps) (*Ingress, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	deps.Pods = cmp.Or(deps.Pods, new(picker.Watch))
	if deps.Calls == nil {
		hooks := rules.Hooks{Table: deps.Table, Permits: deps.Permits, PermitsRelay: deps.Permits}
		deps.Calls = &inflight.Registry{Rules: rules.FromHooks(hooks, deps.Recorder), Recorder: deps.Recorder}
	}
	g := &Ingress{
		cfg: cfg, deps: deps,
		tunnels: admission.NewLimit[federation.ClusterName](1<<30, cfg.MaxTunnels),
		limits:  limits.New(limits.Config{All: cfg.MaxStreams, PerPeer: cfg.MaxStreamsPerPeer, PerService: cfg.MaxStreamsPerService}, deps.Room, deps.Recorder),
		live:    map[*tunnel.Tunnel]identity.ID{},
		plains:  map[*tls.Conn]*plainCall{},
	}
	// The caller's gateway comes first, because it sees a request before that has crossed the network.
	g.closer = inflight.Closer{Every: cfg.Drain / 30, Last: true, Deadline: func() time.Time { return *g.deadline.Load() }}
	g.port = dispatch.New(dispatch.Config{
		Federation: cfg.Federation, Cluster: cfg.Cluster, HelloTimeout: cfg.HelloTimeout, HandshakeTimeout: cfg.HandshakeTimeout,
		MaxHandshakes: cfg.MaxHandshakes, MaxHandshakesPerSource: cfg.MaxHandshakesPerSource, HandshakeWork: cfg.HandshakeWork,
		MaxAnswered: cfg.MaxAnswered, AnsweredGrace: cfg.AnsweredGrace,
		MaxGossip: cfg.MaxGossip, MaxGossipPerSource: cfg.MaxGossipPerSource, GossipIdle: cfg.GossipIdle,
		StoreClient: cfg.Store.Client, StorePeer: cfg.Store.Peer, ProxyProtocolFrom: deps.ProxyProtocolFrom,
	}, dispatch.Deps{Tunnel: g.tunnel, Plain: g.plain, IsService: isService, Table: deps.Table, Recorder: deps.Recorder, Log: deps.Log, Now: deps.Now})
	g.udp, g.onCaller, g.relay = newUDPFlows(g), g.reviewCaller, transit.NewRelay(deps.Paths, deps.Registry)
	g.pods.Room, g.pods.Watch = deps.Room, deps.Pods
	g.tls = deps.Identity.ServerConfig(identity.Members(cfg.Federation, identity.RoleGateway, g.member), federation.ALPNTunnel)
	g.tls.DynamicRecordSizingDisabled = true
	return g, nil
}

// member says whether a cluster is in the table in force.
func (g *Ingress) member(c federation.ClusterName, td federation.TrustDomain) bool {
	return g.deps.Calls.Rules.Member(c, td)
}

// Run serves l until ctx ends, then says DRAIN to the peers and waits for the
// streams, at most Drain.
func (g *Ingress) Run(ctx context.Context, l net.Listener) error {
	life, cut := context.WithCancel(context.WithoutCancel(ctx))
	defer cut()
	defer g.workers.Close()
	defer g.pods.Close()
	if tcp, ok := l.(*net.TCPListener); ok {
		ours, err := socket.Listen(tcp)
		if err != nil {
			return err
		}
		l = ours
	}
	stop := context.AfterFunc(ctx, func() { _ = l.Close() })
	defer stop()
	var probes sync.WaitGroup
	probes.Go(func() { g.probe(life) })
	defer probes.Wait()
	defer cut()
	accept := admission.Acceptor{Listener: l, Room: g.deps.Room, Refused: g.noRoom}
	for {
		c, err := accept.Next(ctx)
		if err != nil {
			break
		}
		g.port.Admit(life, c)
	}
	late := time.After(g.cfg.Drain)
	g.deadline.Store(new(time.Now().Add(g.cfg.Drain)))
	probes.Go(func() { g.closer.Run(life) })
	g.handOver()
	g.drain(late, cut)
	return nil
}

func (g *Ingress) noRoom(reason string, err error) {
	g.deps.Recorder.Refused(reason)
	if err != nil {
		g.deps.Log.Warn("accepting peers", "error", err)
	}
}

// Announce asks the peers to open nothing more on the tunnels that they have, and
// goes on serving: what they open all the same, on new tunnels if need be, is taken.
func (g *Ingress) Announce() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.leaving = true
	for t := range g.live {
		g.sayDrain(t)
	}
}

// sayDrain tells a peer how long its streams have. Until the port has closed that is open, and a later DRAIN corrects it.
// The peer gets a little less, so that it has done before our own closer hurries.
func (g *Ingress) sayDrain(t *tunnel.Tunnel) {
	left := tunnel.MaxDrain
	if deadline := g.deadline.Load(); deadline != nil {
		left = time.Until(*deadline) - min(g.cfg.Drain/30, time.Second)
	}
	t.DrainWithin(left)
}

// greet tells a peer what to expect on a tunnel that it has just dialled.
func (g *Ingress) greet(t *tunnel.Tunnel, h tunnel.Hello) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if h.Purpose == tunnel.ForBeats && (g.leaving || g.draining) {
		g.sayDrain(t)
	}
}

// Config is the one in force.
func (g *Ingress) Config() Config { return g.cfg }

// FinishTimeout is how long a gateway that exits waits for the last bytes of its ended streams to arrive.
const FinishTimeout = 2 * time.Second

// drain asks the peers to open nothing more, waits for what they have and for our own clients,
// then ends all connections. Beats are answered meanwhile: whom a peer does not reach any more it
// takes for dead, and one of the version before then resets those clients.
func (g *Ingress) drain(late <-chan time.Time, cut context.CancelFunc) {
	g.mu.Lock()
	g.draining = true
	for t := range g.live {
		g.sayDrain(t)
	}
	g.mu.Unlock()
	idle := make(chan struct{})
	go func() {
		defer close(idle)
		g.serving.Wait()
		if g.deps.Clients != nil {
			<-g.deps.Clients
		}
		finishing, cancel := context.WithTimeout(context.Background(), FinishTimeout)
		defer cancel()
		tunnel.Finish(finishing, g.tunnelsNow())
	}()
	select {
	case <-idle:
	case <-late:
	}
	cut()
	g.port.Close() // streams on tunnels that we dialled end with those, later
}

// probe finds tunnels on which a peer is silent, so that their endpoints do not wait
// for it for ever.
func (g *Ingress) probe(ctx context.Context) {
	ticker := time.NewTicker(g.cfg.Keepalive)
	defer ticker.Stop()
	remind := time.NewTicker(remindEvery)
	defer remind.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-remind.C:
			g.remind()
			continue
		case <-ticker.C:
		}
		g.buryPlain()
		tunnel.Sweep(ctx, g.tunnelsNow(), g.cfg.Keepalive, g.cfg.Silence)
	}
}

// remindEvery is far less than a source stays known.
const remindEvery = time.Minute

// remind keeps the sources known whose tunnels still stand: a region in reserve has had no handshake for
// hours when all its clients come.
func (g *Ingress) remind() {
	for _, t := range g.tunnelsNow() {
		g.port.Remember(t.Conn())
	}
}

func (g *Ingress) tunnelsNow() []*tunnel.Tunnel {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Collect(maps.Keys(g.live))
}

// Review ends the tunnels that judge has an error for, with that error, and returns
// how many those were.
func (g *Ingress) Review(judge func(*tunnel.Tunnel) error) int {
	return tunnel.Review(g.tunnelsNow(), judge)
}

// ReviewPlain does the same with the connections that came without a tunnel.
func (g *Ingress) ReviewPlain(judge func(*tls.Conn, federation.ServicePort, federation.ClusterName) error) int {
	closed := 0
	for conn, c := range g.plainsNow() {
		if judge(conn, c.Port, c.Cluster) != nil {
			tunnel.Reset(conn.NetConn().(*dispatch.Conn).Conn)
			closed++
		}
	}
	return closed
}

// Doubt asks the tunnels that one peer gateway has dialled for a sign of life, and the next
// probes close those that give none: the path to it is down. They may live: a gateway that goes
// closes its port first, and its own clients are still on them.
func (g *Ingress) Doubt(c federation.ClusterName, instance string) {
	for _, t := range g.tunnelsNow() {
		if h, ok := t.Peer(); ok && h.Cluster == c && h.Instance == instance {
			t.Probe(g.cfg.Silence)
		}
	}
}

const (
	// beatsReturn is how long the peers' beats have to find the successor before they are
	// asked for more.
	beatsReturn = 500 * time.Millisecond
	// dismissal bounds how long it takes to send all tunnels to the successor, at most one
	// every dismissEach: each costs both ends a handshake.
	dismissal, dismissEach = 3 * time.Second, 10 * time.Millisecond
	// lastOpens is how long what peers open while DRAIN is on its way is still served.
	lastOpens = time.Second
)

// Succeeded tells that another process has our address: peers shall find that one. Run's
// context ends next.
func (g *Ingress) Succeeded() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.succeeded = true
}

// handOver sends the peers to the successor, if there is one. Beats go first, so that
// nobody takes the address for dead; then one tunnel after another. Until all are told,
// whatever is opened is served.
func (g *Ingress) handOver() {
	g.mu.Lock()
	succeeded := g.succeeded
	g.mu.Unlock()
	if !succeeded {
		return
	}
	var data []*tunnel.Tunnel
	for _, t := range g.tunnelsNow() {
		if h, ok := t.Peer(); ok && h.Purpose == tunnel.ForBeats {
			t.Close(tunnel.ErrClosed)
		} else {
			data = append(data, t)
		}
	}
	if len(data) == 0 {
		return
	}
	time.Sleep(beatsReturn)
	each := min(dismissEach, dismissal/time.Duration(len(data)))
	for _, t := range data {
		g.sayDrain(t)
		time.Sleep(each)
	}
	time.Sleep(lastOpens)
}

// dialler is the path to whoever has dialled a tunnel; nil if the table does not have it, or
// the tunnel has another purpose, is relayed, or has not said HELLO.
func (g *Ingress) dialler(t *tunnel.Tunnel, purpose tunnel.Purpose) *tunnel.Path {
	h, ok := t.Peer()
	if !ok || h.Purpose != purpose || t.Via() != "" {
		return nil
	}
	return g.deps.Paths.Find(h.Cluster, h.Instance) // the cluster is the certificate's
}

// offer gives a tunnel that takes a stream to the path of who has dialled it, for streams of ours.
func (g *Ingress) offer(t *tunnel.Tunnel) {
	if p := g.dialler(t, tunnel.ForData); p != nil {
		p.Adopt(t)
	}
}

// vouch tells the path of who has dialled a beat connection that its peer reaches us.
func (g *Ingress) vouch(t *tunnel.Tunnel) {
	if p := g.dialler(t, tunnel.ForBeats); p != nil {
		if p.PeerBeats(t); t.Err() != nil { // its end may have been told already
			p.PeerBeatsEnd(t)
		}
	}
}

// Offer does both with all tunnels, once there are new paths: a gateway may have dialled us before
// the table had it.
func (g *Ingress) Offer() {
	for _, t := range g.tunnelsNow() {
		g.vouch(t)
		g.offer(t)
	}
}

// Views lists the tunnels by cluster, gateway and address.
func (g *Ingress) Views() []View {
	g.mu.Lock()
	out := make([]View, 0, len(g.live))
	for t, id := range g.live {
		v := View{Cluster: id.Cluster, Via: t.Via(), Remote: t.Conn().RemoteAddr().String(), Busy: !t.Idle()}
		if h, ok := t.Peer(); ok {
			v.Gateway, v.Beats = h.Instance, h.Purpose == tunnel.ForBeats
		}
		out = append(out, v)
	}
	g.mu.Unlock()
	slices.SortFunc(out, func(a, b View) int {
		return cmp.Or(cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.Gateway, b.Gateway), cmp.Compare(a.Remote, b.Remote))
	})
	return out
}

// Load is what is in hand now.
func (g *Ingress) Load() Load {
	load := Load{Tunnels: g.tunnels.InUse(), Streams: g.limits.InUse()}
	load.Handshakes, load.Waiting, load.Gossip = g.port.Load()
	return load
}

// Ping returns unless a lock that all streams pass is stuck.
func (g *Ingress) Ping() {
	watchdog.Pass(&g.mu, &g.callers.mu)
	g.limits.Ping()
	g.udp.Get(nil)
	g.pods.Ping()
	g.port.Ping()
}

// pace is bulk.Pace for what a tunnel's stream does not count: datagrams, and connections without one.
func (g *Ingress) pace(port federation.ServicePort) func(bytes int) {
	return bulk.Pace(limits.CPU{Room: g.deps.Room, Table: g.deps.Table, Recorder: g.deps.Recorder}, bulk.Flow{Port: port, Inbound: true})
}

// traceRequest samples a request that is about to go to its pod. The result is nil for most.
func (g *Ingress) traceRequest(rec *telemetry.Access, began time.Time, r *httpproxy.Request) *tracing.Call {
	traced := g.deps.Tracer.Request(tracing.Origin{Side: telemetry.Ingress, Service: rec.Service, Client: rec.Client,
		Cluster: rec.Cluster, Gateway: rec.Gateway, Began: began}, r)
	traced.Attempt(tracing.Target{})
	return traced
}

// View is one tunnel that a peer has dialled, for the admin endpoint.
type View struct {
	Cluster federation.ClusterName
	// Gateway is the peer's instance, empty until it has said HELLO.
	Gateway string
	Remote  string                 // where it comes from
	Via     federation.ClusterName `json:",omitempty"` // relays it
	Beats   bool                   // it carries no streams
	Busy    bool                   // it carries streams
}

// Load is what the ingress has in hand.
type Load struct {
	// Handshakes are connections that have not authenticated yet; Waiting those of them
	// that wait for a seat, or a turn at public-key work.
	Handshakes, Waiting int
	Tunnels, Streams    int
	Gossip              int
}
