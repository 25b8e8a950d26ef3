package gateway

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/callerfeed"
	"github.com/causeway-mesh/causeway/federation/dataplane/routefeed"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/egress"
	"github.com/causeway-mesh/causeway/gateway/fault"
	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/ingress"
	"github.com/causeway-mesh/causeway/gateway/limits"
	"github.com/causeway-mesh/causeway/gateway/peers"
	"github.com/causeway-mesh/causeway/gateway/pods/picker"
	"github.com/causeway-mesh/causeway/gateway/pods/precheck"
	"github.com/causeway-mesh/causeway/gateway/process/panics"
	"github.com/causeway-mesh/causeway/gateway/process/watchdog"
	"github.com/causeway-mesh/causeway/gateway/rules"
	"github.com/causeway-mesh/causeway/gateway/sweep"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tracing"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/internal/hostdial"
)

// Gateway is one replica. See the package comment.
type Gateway struct {
	cfg   Config
	deps  Deps
	start time.Time

	rules    *rules.Rules
	calls    *inflight.Registry
	sweeper  *sweep.Sweeper
	planner  *peers.Planner
	dialer   *peers.Dialer
	tunnels  *tunnel.Metrics
	budget   *tunnel.Budget
	paths    *tunnel.Set
	egress   *egress.Egress
	ingress  *ingress.Ingress
	feed     *routefeed.Client
	callers  *callerfeed.Registry
	drills   *fault.Injector
	looks    *precheck.Looker
	recorder *telemetry.Recorder
	pods     *picker.Watch
	tracer   *tracing.Tracer // nil without traces and access log
	watchdog watchdog.Watchdog
	cpu      cpuMeter

	draining atomic.Bool
	waited   atomic.Bool   // the wait for peers has ended
	left     chan struct{} // closed when our own clients have gone, by Run
}

// ErrSucceeded is the cause with which Run's context ends when another process on this
// host has taken over all listening sockets and serves.
var ErrSucceeded = errors.New("a new gateway process has taken over the listening sockets")

// New joins the parts and starts nothing.
func New(cfg Config, deps Deps) (*Gateway, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	g := &Gateway{cfg: cfg, deps: deps, start: time.Now(), left: make(chan struct{}), recorder: telemetry.New(deps.Metrics, deps.Log)}
	g.callers = callerfeed.NewRegistry(deps.Metrics)
	g.rules = rules.New(rules.Config{Cluster: cfg.Cluster, Federation: cfg.Federation, FeederSilence: cfg.FeederSilence, ConnectionDrain: cfg.ConnectionDrain},
		rules.Deps{Start: g.start, Last: deps.Last, Recorder: g.recorder, Log: deps.Log, Before: g.beforeTable, After: g.afterTable, Sweep: func() { g.sweeper.Calls() }})
	g.calls = &inflight.Registry{Rules: g.rules, Caller: g.callers.Lookup, Recorder: g.recorder}
	registerCertificateMetrics(deps.Metrics, deps.Identity)
	deps.Metrics.MustRegister(g.rules.LeaseMetrics(), g.cpuMetric())
	panics.ReportTo(deps.Log, deps.Metrics)
	g.pods = picker.New(deps.Log.With("room", "podwatch"))
	g.pods.Room = deps.Room
	g.makeBudget()
	g.makeDrills()
	if err := errors.Join(g.makeTracer(), g.makePaths(), g.makeEgress(), g.makeIngress(), g.makeFeed()); err != nil {
		return nil, err
	}
	g.sweeper = sweep.New(sweep.Deps{Federation: cfg.Federation, Identity: deps.Identity, Calls: g.calls, Paths: g.paths, Ingress: g.ingress, Recorder: g.recorder, Log: deps.Log})
	g.planner = peers.NewPlanner(peers.Deps{Table: g.Table, Paths: g.paths, Ingress: g.ingress, Recorder: g.recorder, Log: deps.Log, Now: g.now, Changed: g.feed.Poke})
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
	cfg.KeepSilent = g.cfg.SilenceTimeout
	if d := g.cfg.networkTimeout; d > 0 {
		cfg.DialTimeout, cfg.Silence, cfg.Keepalive = d, 3*d/2, 5*d
	}
	if name := g.cfg.LossyCongestion; name != "" {
		if err := tunnel.CheckCongestion(name); err != nil {
			g.deps.Log.Info("parallel downloads over lossy links may be slow: add this congestion control to the node's net.ipv4.tcp_allowed_congestion_control", "name", name, "error", err)
			cfg.LossyCongestion = ""
		}
	}
	g.tunnels = tunnel.NewMetrics(g.deps.Metrics)
	g.dialer = &peers.Dialer{Identity: g.deps.Identity, Rules: g.rules, Drills: g.drills, Proxy: g.deps.Proxy, Hosts: hostdial.Dialer{Lookup: g.deps.Lookup}}
	deps := tunnel.PathDeps{
		Dial: g.dialer.Dial, Reserved: g.deps.Room.Reserved, OnOpen: g.onOpen, Now: g.now, Metrics: g.tunnels,
		OnChange:   func(k tunnel.Key, state table.PathState, cause string) { g.planner.OnPath(k, state, cause) },
		OnDegraded: func(k tunnel.Key, evidence federation.Degradation) { g.planner.OnDegraded(k, evidence) },
		Untrusted:  peers.Untrusted, Budget: g.budget,
		CPU: limits.CPU{Room: g.deps.Room, Table: g.Table, Recorder: g.recorder},
	}
	g.paths, err = tunnel.NewSet(cfg, deps)
	g.dialer.Paths = g.paths
	return err
}

func (g *Gateway) makeEgress() (err error) {
	cfg := egress.DefaultConfig()
	cfg.Local, cfg.Drain, cfg.AttemptMin = g.cfg.Local, g.cfg.Drain, g.cfg.AttemptMin
	cfg.SecondLocal = g.cfg.secondLocal()
	cfg.ConnectionDrain, cfg.Bandwidth = g.cfg.ConnectionDrain, g.cfg.Bandwidth
	cfg.Resilience, cfg.ResponseTimeout, cfg.SilenceTimeout = g.cfg.Resilience, g.cfg.ResponseTimeout, g.cfg.SilenceTimeout
	cfg.ConnectBudget = max(cfg.ConnectBudget, cfg.AttemptMin)
	if d := g.cfg.networkTimeout; d > 0 {
		cfg.EndpointTimeout, cfg.Sniff = d, d
	}
	g.egress, err = egress.New(cfg, egress.Deps{
		Table: g.Table, Calls: g.calls, Paths: g.paths, Recorder: g.recorder, Room: g.deps.Room, Listen: g.deps.Listen, Log: g.deps.Log.With("room", "egress"),
		OnPorts: func() { g.feed.Poke() }, Metrics: g.deps.Metrics, Opening: g.drills.Opening, Tracer: g.tracer, Callers: g.callers, Pods: g.pods, PlanRelays: func() { g.planner.PlanRelays() },
		Now: g.cfg.egressClock,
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
	if d := g.cfg.networkTimeout; d > 0 {
		cfg.EndpointTimeout, cfg.Silence, cfg.Keepalive = d, 3*d, 5*d
	}
	g.ingress, err = ingress.New(cfg, ingress.Deps{
		Table: g.Table, Calls: g.calls, Identity: g.deps.Identity, Paths: g.paths, Recorder: g.recorder, Room: g.deps.Room, Metrics: g.tunnels.UnknownFrame,
		Log: g.deps.Log.With("room", "ingress"), Now: g.now, Clients: g.left, ProxyProtocolFrom: g.cfg.ProxyProtocolFrom, Budget: g.budget, Tracer: g.tracer,
		Pods: g.pods, PodFault: g.drills.PodFault, Registry: g.deps.Metrics,
	})
	return err
}

func (g *Gateway) makeFeed() (err error) {
	g.feed, err = routefeed.NewClient(routefeed.ClientConfig{Operators: g.cfg.Operators}, routefeed.ClientDeps{
		TLS:    g.deps.Identity.ClientConfig(g.ownOperator, ""),
		Report: g.Report, Apply: g.rules.Apply, Confirm: g.rules.Confirm, Order: g.order, OnUnknown: func() { g.recorder.Table("unknown") }, Log: g.deps.Log.With("room", "routefeed"),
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
	defer g.rules.EndLeases()
	g.rules.Restore()
	var rest errgroup.Group
	rest.Go(func() error { return g.paths.Run(background) })
	fed, silent := context.WithCancel(background)
	defer silent()
	rest.Go(func() error { return g.feed.Run(fed) })
	rest.Go(func() error { g.rules.WatchFeeder(fed); return nil })
	rest.Go(func() error { g.sweeper.Run(background); return nil })
	rest.Go(func() error { g.recorder.Refusals().Run(background, g.cfg.Cluster); return nil })
	rest.Go(func() error { g.planner.Run(background); return nil })
	if g.deps.Room != nil {
		rest.Go(func() error { g.deps.Room.Memory.Run(background); return nil })
	}
	if g.deps.Room != nil && g.deps.Room.CPU != nil {
		rest.Go(func() error { return g.deps.Room.CPU.Run(background) })
	}
	if g.deps.Last != nil {
		rest.Go(func() error { g.deps.Last.Run(fed); return nil })
	}
	rest.Go(func() error { return g.drills.Run(background) })
	rest.Go(func() error { g.looks.Run(background); return nil })
	rest.Go(func() error { g.tracer.Run(background); return nil })
	rest.Go(func() error { settle(background); return nil })
	rest.Go(func() error { g.dialer.Run(background); return nil })
	if g.cfg.PeerWait > 0 {
		rest.Go(func() error { g.awaitPeers(background); return nil })
	}

	front, frontCtx := errgroup.WithContext(background)
	frontCtx, stop := context.WithCancel(frontCtx)
	defer stop()
	defer context.AfterFunc(ctx, func() {
		if errors.Is(context.Cause(ctx), ErrSucceeded) {
			silent() // the successor has our name, and speaks for it
			g.rules.EndLeases()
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
		case <-g.rules.Loaded():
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

// makeDrills gives drills what they break and measure.
func (g *Gateway) makeDrills() {
	g.looks = precheck.New(g.Table, g.pods, func() { g.feed.Poke() })
	g.drills = fault.New(fault.Deps{
		Instance: g.cfg.Instance, Now: g.now, Table: g.Table,
		Connections: func(visit func(federation.ClusterName, string, net.Conn) error) { g.sweeper.Connections(visit) },
		States:      func() map[federation.ClusterName]table.PathState { return g.paths.States() }, // made later
		Mended:      func() { g.paths.Retry() },
		Means:       g.cfg.FaultMeans, Changed: func() { g.feed.Poke() },
		Probe: func(ctx context.Context, port federation.ServicePort) fault.Probed {
			cluster, attempts, end, err := g.egress.Probe(ctx, port)
			return fault.Probed{Cluster: cluster, Attempts: attempts, End: end, Err: err}
		},
		Request: func(ctx context.Context, port federation.ServicePort) fault.Probed {
			cluster, attempts, err := g.egress.ProbeRequest(ctx, port)
			return fault.Probed{Cluster: cluster, Attempts: attempts, Err: err}
		},
		Check: func(ctx context.Context, c federation.ClusterName, check federation.OrderedCheck) (bool, error) {
			return g.egress.Check(ctx, c, check)
		},
		Answers: func(port federation.ServicePort) (now, earlier map[federation.ClusterName]telemetry.AnswerTotals) {
			return g.recorder.Requests().Answers(port)
		},
		Degraded: func() []table.DegradedTarget { return g.egress.Degraded() },
		Log:      g.deps.Log.With("room", "fault"),
	})
	g.deps.Identity.Lapse(func(peer identity.ID) bool {
		return peer.Role == identity.RoleGateway && g.drills.Expired(peer.Cluster)
	})
}

func (g *Gateway) order(all []federation.Order) { g.drills.Order(g.looks.Order(all)) }

// Table is the one in force; never nil.
func (g *Gateway) Table() *table.Table { return g.rules.Table() }

// LeaseLapsed says whether this cluster is a service's active one, and lacks the lease to serve it.
func (g *Gateway) LeaseLapsed(service federation.ServiceName) bool {
	return g.rules.LeaseLapsed(service)
}

// beforeTable gives the parts what the first call under a new table needs.
func (g *Gateway) beforeTable(was, t *table.Table) {
	g.callers.Want(t.NeedsCallers())
	g.recorder.Requests().SetCallers(t)
	g.pods.SetInstance(t.InstanceID)
	g.pods.SetZone(t.Replicas[g.cfg.Instance].Zone)
	g.egress.SetDrained(t.Replicas[g.cfg.Instance].Drained)
	if was.Version.Epoch == 0 || !sameBundles(was, t) {
		if err := g.deps.Identity.SetBundles(t.Bundles); err != nil {
			g.deps.Log.Warn("the route table's trust bundles cannot be applied, keeping the previous ones", "error", err)
		}
	}
}

// afterTable makes the parts follow a table that has come into force.
func (g *Gateway) afterTable(was, t *table.Table) {
	g.planner.Sync(was)
	g.egress.Sync()
	g.pods.Check(t.Served, g.feed.Poke)
	if !federation.SameMap(was.Peers, t.Peers) || !sameBundles(was, t) { // else no certificate needs verifying again
		g.sweeper.Tunnels()
	}
	g.feed.Poke() // the report acknowledges the version
}

func sameBundles(a, b *table.Table) bool { return maps.EqualFunc(a.Bundles, b.Bundles, bytes.Equal) }
