package gateway

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/callerfeed"
	"github.com/causeway-mesh/causeway/federation/hostdial"
	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/federation/routefeed"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/egress"
	"github.com/causeway-mesh/causeway/gateway/fault"
	"github.com/causeway-mesh/causeway/gateway/ingress"
	"github.com/causeway-mesh/causeway/gateway/internal/contain"
	"github.com/causeway-mesh/causeway/gateway/internal/podwatch"
	"github.com/causeway-mesh/causeway/gateway/internal/tracing"
	"github.com/causeway-mesh/causeway/gateway/internal/transit"
	"github.com/causeway-mesh/causeway/gateway/internal/watchdog"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// Gateway is one replica. See the package comment.
type Gateway struct {
	rotation rotation
	watchdog watchdog.Watchdog

	cfg         Config
	deps        Deps
	start       time.Time
	table       atomic.Pointer[table.Table]            // never nil
	applying    sync.Mutex                             // feeds of several operators take turns
	heating     sync.Mutex                             // held by heat
	heated      map[federation.ClusterName]tunnel.Heat // by heat, which replaces it
	transit     transit.Planner                        // guarded by applying
	moved       chan struct{}                          // from onPath and enforce to follow; buffer 1, full = already told
	retabled    chan struct{}                          // from revoke to reviewCallers; buffer 1, full = already told
	obeyed      feeder
	withdrawals withdrawals
	leases      leases
	tunnels     *tunnel.Metrics
	budget      *tunnel.Budget
	paths       *tunnel.Set
	egress      *egress.Egress
	ingress     *ingress.Ingress
	feed        *routefeed.Client
	callers     *callerfeed.Registry
	drills      *fault.Injector
	recorder    *telemetry.Recorder
	pods        *podwatch.Watch
	hosts       hostdial.Dialer
	tracer      *tracing.Tracer // nil without traces and access log
	draining    atomic.Bool
	waited      atomic.Bool   // the wait for peers has ended
	left        chan struct{} // closed when our own clients have gone, by Run
	tabled      chan struct{} // closed with the first table, by first
	first       sync.Once
	kept        atomic.Pointer[time.Time] // when the table in force was kept; nil once an operator has spoken
}

// ErrSucceeded is the cause with which Run's context ends when another process on this
// host has taken over all listening sockets and serves.
var ErrSucceeded = errors.New("a new gateway process has taken over the listening sockets")

// New joins the parts and starts nothing.
func New(cfg Config, deps Deps) (*Gateway, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	g := &Gateway{cfg: cfg, deps: deps, start: time.Now(), moved: make(chan struct{}, 1), left: make(chan struct{}), tabled: make(chan struct{}), recorder: telemetry.New(deps.Metrics, deps.Log)}
	g.table.Store(&table.Table{Self: cfg.Cluster, Federation: cfg.Federation})
	g.obeyed.silence, g.hosts.Lookup = cfg.FeederSilence, deps.Lookup
	g.callers = callerfeed.NewRegistry(deps.Metrics)
	registerCertificateMetrics(deps.Metrics, deps.Identity)
	deps.Metrics.MustRegister(newLeaseMetrics(g))
	contain.ReportTo(deps.Log, deps.Metrics)
	g.retabled = make(chan struct{}, 1)
	g.pods = podwatch.New(deps.Log.With("room", "podwatch"))
	g.makeBudget()
	g.makeDrills()
	if err := errors.Join(g.makeTracer(), g.makePaths(), g.makeEgress(), g.makeIngress(), g.makeFeed()); err != nil {
		return nil, err
	}
	return g, nil
}

func (g *Gateway) now() time.Duration { return time.Since(g.start) }

func (g *Gateway) makeTracer() (err error) {
	g.tracer, err = tracing.New(tracing.Config{Cluster: g.cfg.Cluster, Instance: g.cfg.Instance, Traces: g.cfg.Traces, AccessLog: g.cfg.AccessLog},
		tracing.Deps{AccessLog: g.deps.AccessLog, Metrics: g.deps.Metrics, Log: g.deps.Log.With("room", "tracing")})
	return err
}

func (g *Gateway) makePaths() (err error) {
	cfg := tunnel.DefaultPathConfig()
	cfg.Instance, cfg.Cluster, cfg.LossyCongestion = g.cfg.Instance, g.cfg.Cluster, g.cfg.LossyCongestion
	if name := g.cfg.LossyCongestion; name != "" {
		if err := tunnel.CheckCongestion(name); err != nil {
			g.deps.Log.Info("parallel downloads over lossy links may be slow: add this congestion control to the node's net.ipv4.tcp_allowed_congestion_control", "name", name, "error", err)
			cfg.LossyCongestion = ""
		}
	}
	g.tunnels = tunnel.NewMetrics(g.deps.Metrics)
	deps := tunnel.PathDeps{
		Dial: g.dial, Reserved: g.deps.Room.Reserved, OnOpen: g.onOpen, OnChange: g.onPath, OnDegraded: g.onDegraded, Now: g.now, Metrics: g.tunnels,
		Untrusted: untrusted, Pods: true, UDP: true, HTTP: true, Budget: g.budget,
	}
	g.paths, err = tunnel.NewSet(cfg, deps)
	return err
}

func (g *Gateway) makeEgress() (err error) {
	cfg := egress.DefaultConfig()
	cfg.Local, cfg.Drain, cfg.AttemptMin = g.cfg.Local, g.cfg.Drain, g.cfg.AttemptMin
	cfg.SecondLocal = g.cfg.secondLocal()
	cfg.ConnectionDrain, cfg.Bandwidth = g.cfg.ConnectionDrain, g.cfg.Bandwidth
	cfg.Resilience, cfg.ResponseTimeout, cfg.SilenceTimeout = g.cfg.Resilience, g.cfg.ResponseTimeout, g.cfg.SilenceTimeout
	cfg.ConnectBudget = max(cfg.ConnectBudget, cfg.AttemptMin)
	g.egress, err = egress.New(cfg, egress.Deps{
		Table: g.Table, Permits: g.permitsTarget, PermitsRelay: g.permitsRelay, PermitsParent: g.permitsParent, Serves: g.serves, Paths: g.paths, Recorder: g.recorder, Room: g.deps.Room, Listen: g.deps.Listen, Log: g.deps.Log.With("room", "egress"),
		OnPorts: func() { g.feed.Poke() }, Metrics: g.deps.Metrics, Opening: g.drills.Opening, Tracer: g.tracer, Callers: g.callers, Pods: g.pods, PlanRelays: g.planTransit,
	})
	return err
}

func (g *Gateway) makeIngress() (err error) {
	cfg := ingress.DefaultConfig()
	cfg.Federation, cfg.Cluster, cfg.Instance, cfg.Drain = g.cfg.Federation, g.cfg.Cluster, g.cfg.Instance, g.cfg.Drain
	cfg.MaxStreamsPerPeer, cfg.MaxStreamsPerService = g.cfg.MaxPeerStreams, g.cfg.MaxServiceStreams
	cfg.Store, cfg.LossyCongestion = g.cfg.Store, g.cfg.LossyCongestion
	cfg.MaxGossipPerSource = cmp.Or(g.cfg.MaxSourceGossip, cfg.MaxGossipPerSource)
	cfg.HelloTimeout, cfg.HandshakeTimeout = cmp.Or(g.cfg.handshakeTimeout, cfg.HelloTimeout), cmp.Or(g.cfg.handshakeTimeout, cfg.HandshakeTimeout)
	g.ingress, err = ingress.New(cfg, ingress.Deps{
		Table: g.Table, Permits: g.permitsCaller, Identity: g.deps.Identity, Paths: g.paths, Recorder: g.recorder, Room: g.deps.Room, Metrics: g.tunnels.UnknownFrame,
		Log: g.deps.Log.With("room", "ingress"), Now: g.now, Clients: g.left, ProxyProtocolFrom: g.cfg.ProxyProtocolFrom, Budget: g.budget, Tracer: g.tracer,
		Pods: g.pods, PodFault: g.drills.PodFault, Registry: g.deps.Metrics,
	})
	return err
}

func (g *Gateway) makeFeed() (err error) {
	g.feed, err = routefeed.NewClient(routefeed.ClientConfig{Operators: g.cfg.Operators}, routefeed.ClientDeps{
		TLS:    g.deps.Identity.ClientConfig(g.ownOperator, ""),
		Report: g.Report, Apply: g.apply, Confirm: g.confirm, Order: g.drills.Order, OnUnknown: func() { g.recorder.Table("unknown") }, Log: g.deps.Log.With("room", "routefeed"),
		Counts: g.egress.Counts, Pool: g.egress.Pool,
		Connected: func(ctx context.Context, conn grpc.ClientConnInterface) {
			g.callers.Follow(ctx, conn, g.deps.Log.With("room", "callerfeed"))
		},
	})
	return err
}

// ownOperator is who may feed us: an operator of our own cluster.
func (g *Gateway) ownOperator(peer identity.ID) error {
	own, _, ok := g.deps.Identity.Own()
	if !ok {
		return identity.ErrNoIdentity
	}
	own.Role = identity.RoleOperator
	return identity.Exactly(own)(peer)
}

// Run forwards until ctx ends; then it takes new connections for at least ShutdownDelay
// more, while Ready, the report and DRAIN to the peers say that it is going; then it
// drains: no new clients, at most Config.Drain for what is under way. When ctx ends with
// ErrSucceeded it drains at once, and nobody is told: our addresses go on serving.
func (g *Gateway) Run(ctx context.Context) error {
	// The paths and the feed outlive the drain: clients under way need the former,
	// and the operator has to learn of it through the latter.
	background, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	defer g.pods.Close()
	defer g.endLeases()
	g.restore()
	var rest errgroup.Group
	rest.Go(func() error { return g.paths.Run(background) })
	fed, silent := context.WithCancel(background)
	defer silent()
	rest.Go(func() error { return g.feed.Run(fed) })
	rest.Go(func() error { g.reviews(background); return nil })
	rest.Go(func() error { g.reviewCallers(background); return nil })
	rest.Go(func() error { g.recorder.Refusals().Run(background, g.cfg.Cluster); return nil })
	rest.Go(func() error { g.follow(background); return nil })
	if g.deps.Room != nil {
		rest.Go(func() error { g.deps.Room.Memory.Run(background); return nil })
	}
	if g.deps.Last != nil {
		rest.Go(func() error { g.deps.Last.Run(fed); return nil })
	}
	rest.Go(func() error { return g.drills.Run(background) })
	rest.Go(func() error { g.tracer.Run(background); return nil })
	rest.Go(func() error { settle(background); return nil })
	rest.Go(func() error { g.hosts.Keep(background, g.peerAddresses); return nil })
	if g.cfg.PeerWait > 0 {
		rest.Go(func() error { g.awaitPeers(background); return nil })
	}

	front, frontCtx := errgroup.WithContext(background)
	frontCtx, stop := context.WithCancel(frontCtx)
	defer stop()
	defer context.AfterFunc(ctx, func() {
		if errors.Is(context.Cause(ctx), ErrSucceeded) {
			silent() // the successor has our name, and speaks for it
			g.endLeases()
			g.draining.Store(true)
			g.ingress.Succeeded()
			stop()
			return
		}
		g.leave(stop)
	})()
	rest.Go(func() error { g.watch(frontCtx); return nil })
	front.Go(func() error { defer close(g.left); return g.egress.Run(frontCtx) })
	front.Go(func() error {
		// Without a table every peer would be a stranger: who comes waits in the socket's
		// queue, from which a predecessor on this host still takes it.
		select {
		case <-g.tabled:
		case <-frontCtx.Done():
		}
		return g.ingress.Run(frontCtx, g.deps.Listener)
	})
	err := front.Wait()
	finishing, cancel := context.WithTimeout(background, ingress.FinishTimeout)
	g.paths.Finish(finishing)
	cancel()
	end()
	return errors.Join(err, rest.Wait())
}

func (g *Gateway) peerAddresses() (out []string) {
	for _, k := range keys(*g.Table()) {
		if !g.deps.Proxy.Takes(k.Address) { // else the proxy resolves it
			out = append(out, k.Address)
		}
	}
	return out
}

// clientConfig admits the gateways of k's cluster, while that is a member.
func (g *Gateway) clientConfig(k tunnel.Key) *tls.Config {
	only := func(c federation.ClusterName, td federation.TrustDomain) bool {
		return c == k.Cluster && g.peer(c, td)
	}
	return g.deps.Identity.ClientConfig(
		identity.Members(g.cfg.Federation, identity.RoleGateway, only),
		federation.GatewayServerName(g.cfg.Federation, k.Cluster), federation.ALPNTunnel)
}

// untrusted tells identity errors, ours and the peer's alert, from network errors.
func untrusted(err error) bool {
	if errors.Is(err, identity.ErrUntrusted) || errors.Is(err, identity.ErrForbidden) {
		return true
	}
	var op *net.OpError // crypto/tls wraps a received alert so
	return errors.As(err, &op) && op.Op == "remote error"
}

// onOpen serves a stream that a peer opens on a tunnel that we dialled.
func (g *Gateway) onOpen(in *tunnel.Incoming) {
	conn, ok := in.Tunnel().Conn().(*tls.Conn)
	if !ok {
		_ = in.Nack(tunnel.Refused)
		return
	}
	id, err := identity.PeerID(conn.ConnectionState()) // what the handshake proved, whatever the table says now
	if err != nil {
		_ = in.Nack(tunnel.Refused)
		return
	}
	g.ingress.Serve(context.Background(), in, id)
}

func (g *Gateway) pathLog(k tunnel.Key) *slog.Logger {
	log := g.deps.Log.With("cluster", string(k.Cluster), "gateway", k.Instance, "address", k.Address)
	if k.Via != "" {
		return log.With("via", string(k.Via))
	}
	return log
}

func (g *Gateway) onPath(k tunnel.Key, state table.PathState, cause string) {
	g.pathLog(k).Info("path to peer gateway", "state", string(state), "cause", cause)
	if state == table.PathDown && k.Via == "" {
		g.ingress.Doubt(k.Cluster, k.Instance)
	}
	g.pathsChanged()
}

func (g *Gateway) onDegraded(k tunnel.Key, evidence federation.Degradation) {
	log := g.pathLog(k)
	if evidence.Symptom == "" {
		log.Info("path to peer gateway is no longer degraded")
	} else {
		log.Warn("path to peer gateway is degraded", "symptom", string(evidence.Symptom), "percent", evidence.Here/10)
	}
	g.pathsChanged()
}

func (g *Gateway) pathsChanged() {
	select {
	case g.moved <- struct{}{}:
	default:
	}
	g.feed.Poke()
}

// follow draws the conclusions from paths that have changed: once for all that change at
// the same moment, of which there are hundreds at the start.
func (g *Gateway) follow(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.moved:
			g.heat()
			g.recorder.Suspect(g.alone())
		case <-g.nextTransit():
		}
		g.planTransit()
	}
}
