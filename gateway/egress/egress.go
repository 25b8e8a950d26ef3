package egress

import (
	"context"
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
	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/egress/downstream"
	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/limits"
	"github.com/causeway-mesh/causeway/gateway/pods/picker"
	"github.com/causeway-mesh/causeway/gateway/process/bulk"
	"github.com/causeway-mesh/causeway/gateway/process/watchdog"
	"github.com/causeway-mesh/causeway/gateway/process/worker"
	"github.com/causeway-mesh/causeway/gateway/rules"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tracing"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// Deps are what the egress works with.
type Deps struct {
	// Table is the table in force; never nil.
	Table func() *table.Table
	// Calls are the gateway's rules and open calls. Without them, the three Permits and Serves stand for residencies and fences.
	Calls *inflight.Registry
	// Permits says whether a residency keeps a service port's bytes from a cluster.
	Permits func(federation.ServicePort, federation.ClusterName) *table.Forbidden
	// PermitsRelay is the same for a cluster that would relay them. Nil allows no relay.
	PermitsRelay func(federation.ServicePort, federation.ClusterName) *table.Forbidden
	// PermitsParent is Permits without fences, for a port whose rules send requests to another. Nil is Permits.
	PermitsParent func(federation.ServicePort, federation.ClusterName) *table.Forbidden
	// PlanRelays brings the relayed paths up to date with the direct ones. May be nil.
	PlanRelays func()
	// Serves says whether a fence keeps a service port's bytes from our own pods. May be nil.
	Serves func(federation.ServicePort) *table.Forbidden
	Paths  *tunnel.Set
	// Callers identifies local clients; nil identifies nobody.
	Callers Callers
	// OnPorts is told when FailedPorts has changed; it must not block.
	OnPorts func()
	// Opening is asked before each try, for drills; nil is nobody.
	Opening  func(ctx context.Context, c federation.ClusterName, gateway string, service federation.ServiceName, patience time.Duration) error
	Recorder *telemetry.Recorder
	// Room says whether the process has memory, CPU time and descriptors for more; nil always has.
	Room *admission.Room
	// Listen opens an egress port; nil is net.ListenTCP.
	Listen func(netip.AddrPort) (*net.TCPListener, error)
	Log    *slog.Logger
	// Metrics gets what the egress knows of its targets; nil is nobody.
	Metrics prometheus.Registerer
	// Tracer makes spans and the access log; nil makes neither.
	Tracer *tracing.Tracer
	// Pods finds this cluster's pods that do not answer; nil finds none.
	Pods *picker.Watch
	// Now is a monotonic clock whose readings are positive; nil is the time since New.
	Now func() time.Duration
}

// Egress is the listeners and their clients.
type Egress struct {
	cfg     Config
	deps    Deps
	now     func() time.Duration // monotonic
	sync    chan struct{}        // from Sync to Run; buffer 1, full = already told
	ping    chan struct{}        // from Ping to Run; no buffer
	metrics metrics
	workers worker.Pool // serve clients

	ports     *ports
	targets   *resilience.Book
	connector *upstream.Connector
	sessions  *downstream.Server
	pipes     pipes
	// What is under way.
	shaper inflight.Shaper
	closer inflight.Closer
	// drained says that the gateway's zone is out of use, and accepted when the latest client came.
	drained  atomic.Bool
	accepted atomic.Int64
	// deadline is when the clients are cut; nil until the gateway stops.
	deadline atomic.Pointer[time.Time]

	mu      sync.Mutex
	clients map[net.Conn]struct{}
	work    sync.WaitGroup
}

// Leave asks clients that speak HTTP to come again elsewhere; all goes on being served.
func (e *Egress) Leave() { e.sessions.Leave() }

// SetDrained says whether the gateway's zone is out of use. Clients that speak HTTP are then asked to connect again,
// and other connections end as those to a drained cluster do.
func (e *Egress) SetDrained(drained bool) { e.drained.Store(drained) }

// Idle is how long ago the latest client has connected.
func (e *Egress) Idle() time.Duration { return e.now() - time.Duration(e.accepted.Load()) }

// New checks cfg.
func New(cfg Config, deps Deps) (*Egress, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if deps.Listen == nil {
		deps.Listen = func(at netip.AddrPort) (*net.TCPListener, error) {
			return net.ListenTCP("tcp", net.TCPAddrFromAddrPort(at))
		}
	}
	if deps.Callers == nil {
		deps.Callers = noCallers{}
	}
	if deps.Calls == nil {
		hooks := rules.Hooks{Table: deps.Table, Permits: deps.Permits, PermitsRelay: deps.PermitsRelay, PermitsParent: deps.PermitsParent, Serves: deps.Serves}
		deps.Calls = &inflight.Registry{Rules: rules.FromHooks(hooks, deps.Recorder), Caller: deps.Callers.Lookup, Recorder: deps.Recorder}
	}
	now := deps.Now
	if now == nil {
		start := time.Now()
		now = func() time.Duration { return time.Since(start) + 1 }
	}
	targets, err := resilience.NewBook(cfg.Resilience, now)
	if err != nil {
		return nil, err
	}
	if deps.Metrics != nil {
		deps.Metrics.MustRegister(targets)
	}
	e := &Egress{cfg: cfg, deps: deps, sync: make(chan struct{}, 1), ping: make(chan struct{}), targets: targets, now: now,
		metrics: newMetrics(deps.Metrics), pipes: make(pipes, maxPipes), clients: map[net.Conn]struct{}{}}
	e.ports = &ports{e: e, udp: newUDPPorts(e), tcp: map[netip.AddrPort]listener{}}
	e.configureCloser()
	e.shaper.Limit, e.shaper.Paced = cfg.Bandwidth, e.metrics.paced
	e.connector = upstream.New(
		upstream.Config{ConnectBudget: cfg.ConnectBudget, AttemptMin: cfg.AttemptMin, AttemptSlack: cfg.AttemptSlack, AttemptMax: cfg.AttemptMax,
			FirstContact: cfg.FirstContact, EndpointTimeout: cfg.EndpointTimeout, SilenceTimeout: cfg.SilenceTimeout},
		upstream.Deps{Table: deps.Table, Rules: deps.Calls.Rules, HoldStream: deps.Calls.HoldStream, Paths: deps.Paths, Opening: deps.Opening,
			Recorder: deps.Recorder, Room: deps.Room, Pods: deps.Pods, Caller: deps.Callers.Lookup, Targets: targets, PlanRelays: deps.PlanRelays})
	e.sessions = downstream.New(
		downstream.Config{ConnectBudget: cfg.ConnectBudget, AttemptSlack: cfg.AttemptSlack, ResponseTimeout: cfg.ResponseTimeout, HeaderTimeout: cfg.HeaderTimeout,
			LinkAge: cfg.LinkAge, LinkRest: cfg.LinkRest, MaxHeader: cfg.MaxHeader, MaxEarly: cfg.MaxEarly},
		downstream.Deps{Table: deps.Table, Connector: e.connector, Calls: deps.Calls, Closer: &e.closer, Shaper: &e.shaper, Paths: deps.Paths,
			Recorder: deps.Recorder, Room: deps.Room, Tracer: deps.Tracer, Log: deps.Log, Drained: &e.drained, Go: e.workers.Go, Work: &e.work})
	return e, nil
}

// Sync makes Run open and close ports as the table in force says.
func (e *Egress) Sync() {
	select {
	case e.sync <- struct{}{}:
	default:
	}
}

// FailedPorts are the service ports whose egress port could not be opened, and why.
func (e *Egress) FailedPorts() map[federation.ServicePort]string {
	e.ports.mu.Lock()
	defer e.ports.mu.Unlock()
	return maps.Clone(e.ports.failed)
}

// listener is an open egress port.
type listener struct {
	*socket.Listener
	to destination
}

// Run serves until ctx ends, then closes the ports and waits for the clients, at
// most Drain.
func (e *Egress) Run(ctx context.Context) error {
	var retry <-chan time.Time // never, while all ports are open
	bury := time.NewTicker(buryEvery)
	defer bury.Stop()
	var weigh <-chan time.Time // never, where bandwidth has no bound
	if e.cfg.Bandwidth.Bounded() {
		t := time.NewTicker(paceEvery)
		defer t.Stop()
		weigh = t.C
	}
	weighed := e.now()
	life, cut := context.WithCancel(context.WithoutCancel(ctx))
	var closing sync.WaitGroup
	defer closing.Wait()
	closing.Go(func() { e.closer.Run(life) })
	defer cut()
	defer e.workers.Close()
	defer e.connector.Close()
	e.Sync()
	for done := false; !done; {
		select {
		case <-ctx.Done():
			done = true
		case <-e.sync:
			e.ports.apply(life)
			retry = e.ports.nextRetry()
		case <-e.ping:
		case <-weigh:
			now := e.now()
			e.shaper.Pace(e.deps.Table(), now-weighed)
			weighed = now
		case <-bury.C:
			e.closer.EvictDead(e.now())
		case <-retry:
			e.ports.apply(life)
			retry = e.ports.nextRetry()
		}
	}
	for _, l := range e.ports.tcp {
		_ = l.Close()
	}
	e.work.Go(func() { e.stopHTTP(life) })
	e.work.Go(e.ports.udp.stop)
	e.drain(cut)
	return nil
}

// farewell is how long clients that keep a connection have for one more request, whose answer tells them to come
// again elsewhere, and those that have just come for their first. Whoever ends an idle connection may meet a request
// on its way.
const farewell = 2 * time.Second

// stopHTTP ends idle connections after farewell, and the others after what is under way on them (HTTP/2 by
// GOAWAY, HTTP/1 by `Connection: close`).
func (e *Egress) stopHTTP(ctx context.Context) {
	e.Leave()
	serves := func() bool {
		e.mu.Lock()
		defer e.mu.Unlock()
		return len(e.clients) > 0
	}
	for end := time.Now().Add(farewell); serves() && ctx.Err() == nil && time.Now().Before(end); {
		time.Sleep(farewell / 100)
	}
	e.sessions.Shutdown()
}

// drain waits for the clients, and resets those that stay too long.
func (e *Egress) drain(cut context.CancelFunc) {
	e.deadline.Store(new(time.Now().Add(e.cfg.Drain)))
	late := time.AfterFunc(e.cfg.Drain, func() {
		cut()
		e.mu.Lock()
		defer e.mu.Unlock()
		for c := range e.clients {
			tunnel.Reset(c)
		}
	})
	defer late.Stop()
	e.work.Wait()
}

// Degraded lists the targets that serve local clients badly.
func (e *Egress) Degraded() []table.DegradedTarget { return e.targets.Degraded() }

// Pools counts the clients' connections that are carried unread.
func (e *Egress) Pools() map[federation.ServicePort]table.Pool { return e.closer.Pools() }

// Counts returns the sampled calls that have ended since it was last called.
func (e *Egress) Counts() degraded.Counts { return e.targets.Counts() }

// Pool takes the counts of the cluster's other gateways.
func (e *Egress) Pool(counts degraded.Counts) { e.targets.Pool(counts) }

// Config is the one in force.
func (e *Egress) Config() Config { return e.cfg }

// Listeners are the open TCP ports.
func (e *Egress) Listeners() []*net.TCPListener {
	e.ports.mu.Lock()
	defer e.ports.mu.Unlock()
	return slices.Clone(e.ports.open)
}

// Synced says whether ports are open as the table in force says.
func (e *Egress) Synced() bool {
	e.ports.mu.Lock()
	defer e.ports.mu.Unlock()
	return e.ports.synced == e.deps.Table()
}

// has says whether a cluster is among a route's targets.
func has(r table.Route, c federation.ClusterName) bool {
	return slices.ContainsFunc(r.Tiers, func(tier table.Tier) bool {
		return slices.ContainsFunc(tier.Targets, func(t table.Target) bool { return t.Cluster == c })
	})
}

func (e *Egress) accept(ctx context.Context, l listener) {
	from := admission.Acceptor{Listener: l, Service: l.to.Port.Service, Room: e.deps.Room, Refused: func(reason string, err error) {
		e.deps.Recorder.Shed(reason)
		e.deps.Paths.Shrink()
		if err != nil {
			e.deps.Log.Warn("accepting clients", "service", l.to.Port.String(), "error", err)
		}
	}}
	for {
		conn, err := from.Next(ctx)
		if err != nil {
			return
		}
		e.accepted.Store(int64(e.now()))
		c := conn.(*socket.Conn)
		if !e.awaitCPU(l, c) || !e.admit(l.to.Port.Service, c) {
			tunnel.Reset(c)
			continue
		}
		c.ResetOnExit()
		e.mu.Lock()
		e.clients[c] = struct{}{}
		e.mu.Unlock()
		e.work.Add(1)
		e.workers.Go(func() {
			rest := e.serve(ctx, c, l.to, func() {
				e.mu.Lock()
				delete(e.clients, c)
				e.mu.Unlock()
				e.deps.Room.GiveFor(l.to.Port.Service)
				e.work.Done()
			})
			if rest != nil {
				rest()
			}
		})
	}
}

// Ping returns unless Run, or a lock that all clients pass, is stuck. ctx must end with Run's.
func (e *Egress) Ping(ctx context.Context) {
	select {
	case e.ping <- struct{}{}:
	case <-ctx.Done():
	}
	watchdog.Pass(&e.mu, &e.ports.udp.mu)
	e.ports.udp.table.Get(flowKey{})
	e.sessions.Ping()
	e.connector.Ping()
	e.deps.Calls.Ping()
}

// pace is bulk.Pace for what a tunnel's stream does not count: datagrams, and connections without one.
func (e *Egress) pace(port federation.ServicePort) func(bytes int) {
	return bulk.Pace(limits.CPU{Room: e.deps.Room, Table: e.deps.Table, Recorder: e.deps.Recorder}, bulk.Flow{Port: port})
}

// admit counts a new client against its service's share of descriptors and memory, or counts its refusal.
func (e *Egress) admit(service federation.ServiceName, c net.Conn) bool {
	refusal := admission.NoShare
	if !e.deps.Room.ReservedForOthers(service, c) {
		refusal = e.deps.Room.TakeFor(service)
	}
	if refusal == admission.NoShare {
		e.deps.Recorder.OverShare(service)
	}
	if refusal != "" {
		e.deps.Recorder.Shed(refusal)
	}
	return refusal == ""
}

// leastTimeout is the shortest wait after which a client that closes its connection is taken to have given up.
const leastTimeout = 500 * time.Millisecond

// awaitCPU waits until a new client may start, or counts its refusal.
func (e *Egress) awaitCPU(l listener, c *socket.Conn) bool {
	to, t, age := l.to, e.deps.Table(), c.Unanswered()
	route, _ := to.Route(t)
	gone := age >= leastTimeout && c.GaveUp(leastTimeout)
	ok := e.deps.Room.AdmitConnection(admission.Connection{Call: admission.Call{Port: to.Port, Priority: route.Priority}, Age: age, Gone: gone}, l.Bound)
	if !ok {
		e.deps.Recorder.Shed(admission.NoCPU)
		e.deps.Recorder.ShedForCPU(to.Port, "")
		e.deps.Recorder.Requests().Service(to.Port).Observe(t, callstats.Result{Protocol: callstats.TCP, End: callstats.Failure, Duration: age, FailedBy: table.SourceGateway, Client: c.Remote().Addr()})
	}
	return ok
}
