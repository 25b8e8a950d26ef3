package engine

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/federation/liveness"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// Config is what an engine is told at its start.
type Config struct {
	// Replica is this operator's name (its pod's).
	Replica string
	// GossipAddress is where the local gateways reach this replica's gossip
	// listener: "ip:port" inside the cluster.
	GossipAddress string
	// Tick is how often ages are looked at when nothing happens. Default 500 ms.
	Tick time.Duration
	// Settle is the pause after a round in which changes are collected for the next one; see
	// Pace for how a single change gets round it. Default 5 ms.
	Settle time.Duration
	// GatewayGrace is how long a gateway that is not connected stays advertised to
	// peers. Default 15 s.
	GatewayGrace time.Duration
	// LoadTimeout bounds how long a new leader waits for the endpoints of its own
	// exports before it speaks. Default 10 s.
	LoadTimeout time.Duration
	// UnsealedStore neither signs nor verifies the policy store's values: for tests that
	// have no identities.
	UnsealedStore bool
}

// DefaultConfig has every default; Replica and GossipAddress are the caller's.
func DefaultConfig() Config {
	return Config{Tick: 500 * time.Millisecond, Settle: 5 * time.Millisecond, GatewayGrace: 15 * time.Second, LoadTimeout: 10 * time.Second}
}

// Deps is what an engine works with.
type Deps struct {
	// Identity is the operator's; the engine keeps it up to date from the settings.
	Identity *identity.Source
	// ListenGossip opens the gossip listener each time that the seat is taken.
	ListenGossip func() (net.Listener, error)
	// Dial opens plain TCP connections to the peers' gateways.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Publish hands a table to the route feed; Silence stops it.
	Publish func(routing.Table)
	Silence func()
	// Order hands the gateways their part in drills; nil is no drills.
	Order func([]federation.Order)
	// Sever takes a part of the control plane from this operator for a while, 0 gives it
	// back. It says whether that part can be taken; nil is that there are no drills.
	Sever func(federation.ControlPlane, federation.Fault, time.Duration) bool
	// SeverMeans says how Sever makes a kind of fault, or why it cannot, or why the present one has
	// failed. It must not block. Nil is that nothing is known beyond Sever's answer.
	SeverMeans func(federation.ControlPlane, federation.FaultKind) (federation.FaultMeans, error)
	// DialStore connects to the policy store; nil is gRPC's own way.
	DialStore func(ctx context.Context, address string) (net.Conn, error)
	// Superseded is called when a newer epoch of our cluster shows itself: a peer proves it, one
	// of our gateways has its table, or our registration is by it. It steps the engine down.
	Superseded func(epoch uint64)
	// Memory keeps what the store said beyond the process; nil is none.
	Memory  policystore.Memory
	Log     *slog.Logger
	Metrics prometheus.Registerer
}

// Engine is an operator's core. See the package comment.
type Engine struct {
	cfg     Config
	deps    Deps
	start   time.Time // zero of the monotonic clock
	metrics *metrics
	dirty   chan struct{} // any goroutine sends, Run drains; one pending round is enough
	view    atomic.Pointer[View]
	rounded atomic.Int64 // when Run's last round has ended, on our clock; 0 is before the first

	mu       sync.Mutex // guards everything below
	settings *Settings
	epoch    uint64 // 0 while not leading
	store    *storePart
	state    policystore.State // the last one read, kept when the store is lost
	holdings Holdings          // what of state's policies holds here
	drains   []HeldDrain       // of state's, as of the last round
	// drainClock is since when each of them is known.
	drainClock drainClock
	// policyProof is when the policy store last proved what we know of it.
	policyProof time.Duration
	// tableRevision is the store's that the table was computed from, acted the one that all
	// our gateways have last followed.
	tableRevision, acted uint64
	awaited              awaited
	measured             measurement
	// looked counts this coordinator's looks at what was measured, lookedAt is the last.
	looked   uint64
	lookedAt time.Duration
	book     book
	synced   bool
	// informed: state is the store's, of now or kept by an earlier leader. It and synced are of
	// this reign.
	informed  bool
	left      bool // there is no federation: nothing that came of one counts any more
	seat      *seatPart
	seatErr   string
	follow    *followPart // while not leading, and after it until the seat has taken its book
	gateways  map[string]*gateway
	local     map[federation.ServiceName]map[uint16]PortEndpoints
	localUDP  map[federation.ServiceName]map[uint16]PortEndpoints
	offered   *offer // the last one; nil after a change of local
	egress    map[federation.ServicePort]EgressPort
	podEgress map[routing.PodPort]uint16
	verdicts  map[federation.ClusterName]liveness.Held
	router    routing.Router
	// refreshedAt is when decisions were last made anew for their ages alone.
	refreshedAt time.Duration
	budgets     budgets
	// anew: the settings have changed since the last round.
	anew     bool
	decided  decided
	table    routing.Table
	sequence uint64
	since    time.Duration // when we began to lead
	// configured is when the settings in force first named their cluster.
	configured time.Duration
	// apiServerLost is what SetAPIServer said last; gossip and the registration say it to others.
	apiServerLost bool
	failovers     failovers
	advised       advised
	flaps         flaps
	drills        drills
	matrix        matrix
	register      registration

	subMu sync.Mutex
	subs  map[chan struct{}]struct{}
}

// EgressPort is the listening port of one imported service port.
type EgressPort = routing.EgressPort

// New returns an engine that knows nothing; Run makes it work.
func New(cfg Config, deps Deps) *Engine {
	e := &Engine{
		cfg: cfg, deps: deps, start: time.Now(), metrics: newMetrics(deps.Metrics),
		dirty:    make(chan struct{}, 1),
		gateways: map[string]*gateway{},
		local:    map[federation.ServiceName]map[uint16]PortEndpoints{},
		localUDP: map[federation.ServiceName]map[uint16]PortEndpoints{},
		verdicts: map[federation.ClusterName]liveness.Held{}, drainClock: drainClock{},
		subs: map[chan struct{}]struct{}{},
	}
	if deps.Metrics != nil {
		deps.Metrics.MustRegister(newHealthMetrics(e.View), newDrillMetrics(e.View))
	}
	e.view.Store(&View{Store: StoreStatus{Reason: "NotConfigured"}, Gossip: GossipStatus{Reason: "NotConfigured"}})
	return e
}

// Run does a round after each change and each tick, until ctx ends; then it
// leaves the gossip, closes the store client and returns.
func (e *Engine) Run(ctx context.Context) error {
	ticker := time.NewTicker(e.cfg.Tick)
	defer ticker.Stop()
	defer e.stopParts()
	pace := Pace{Settle: e.cfg.Settle}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		case <-e.dirty:
		}
		pace.Begin(ctx)
		e.parts(ctx)
		e.round()
		e.registerSoon(ctx)
		pace.End()
		e.rounded.Store(int64(e.now()))
	}
}

// Still is for how long Run has done no round; 0 before the first. At more than some Ticks it
// hangs, and all that feeds gateways and peers with it.
func (e *Engine) Still() time.Duration {
	if last := e.rounded.Load(); last > 0 {
		return e.now() - time.Duration(last)
	}
	return 0
}

func (e *Engine) now() time.Duration { return time.Since(e.start) }

func (e *Engine) touch() {
	select {
	case e.dirty <- struct{}{}:
	default:
	}
}

// Lead says that this replica leads with the given epoch (at least 1, higher than
// any earlier leader's). Call it before Configure.
func (e *Engine) Lead(epoch uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.epoch, e.since = epoch, e.now()
	e.apiServerLost = false // it has just taken the epoch
	if e.seat != nil {
		e.seat.gossip.SetEpoch(epoch)
	}
	e.touch()
}

// StepDown stops feeding, gossiping and writing: a newer leader is at work.
func (e *Engine) StepDown() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.epoch = 0
	e.deps.Silence()
	e.touch()
}

// Configure puts settings in force; the same again is free. Settings that cannot
// work are refused and the previous ones stay.
func (e *Engine) Configure(s Settings) error {
	if err := s.Validate(); err != nil {
		return fmt.Errorf("settings: %w", err)
	}
	if s.CertPEM != nil {
		if err := e.deps.Identity.SetKeyPair(s.CertPEM, s.KeyPEM); err != nil {
			return fmt.Errorf("operator's identity: %w", err)
		}
	}
	if err := e.deps.Identity.SetBundles(s.Bundles); err != nil {
		return fmt.Errorf("trust bundles: %w", err)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.settings == nil || e.settings.Federation != s.Federation || e.settings.Cluster != s.Cluster {
		e.configured = e.now()
	}
	if e.settings == nil || !e.settings.equal(s) {
		e.anew = true
		e.settings, e.left, e.register.leaving = &s, false, false
		e.hold()
		e.touch()
	}
	return nil
}

// Unconfigure forgets the federation: there is no MeshFederation. The View then says
// that nothing is exported anywhere, so that what was derived goes too; gateways keep
// their last table.
func (e *Engine) Unconfigure() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.settings != nil {
		e.forget()
	}
	e.settings, e.left = nil, true
	e.touch()
}

// SetAPIServer says whether our API server answers the leader. Other clusters are told by
// gossip, and through the registration as long as the policy store can be written to.
func (e *Engine) SetAPIServer(answers bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.apiServerLost == answers {
		e.apiServerLost = !answers
		e.touch()
	}
}

// SetEndpoints replaces the endpoints of one local service's TCP ports, by port number.
func (e *Engine) SetEndpoints(svc federation.ServiceName, ports map[uint16]PortEndpoints) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if held, known := e.local[svc]; known && reflect.DeepEqual(held, ports) {
		return // a round goes through all services
	}
	e.local[svc], e.offered = ports, nil
	e.touch()
}

// RemoveEndpoints forgets a local service.
func (e *Engine) RemoveEndpoints(svc federation.ServiceName) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, held := e.local[svc]; held { // most services of a cluster are not exported
		delete(e.local, svc)
		delete(e.localUDP, svc)
		e.offered = nil
		e.touch()
	}
}

// SetEgressPorts replaces the set of imported ports that gateways listen for. The
// first call must have them all, and an empty set must not be nil: no table goes
// out before it.
func (e *Engine) SetEgressPorts(ports map[federation.ServicePort]EgressPort) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.egress == nil || !maps.Equal(e.egress, ports) { // the router takes another map for a change
		e.egress = ports
	}
	e.touch()
}

// View returns what the engine knows now; never nil.
func (e *Engine) View() *View { return e.view.Load() }

// Subscribe returns a channel that gets a signal after the View has changed
// materially (signals coalesce), and a function that ends the subscription.
func (e *Engine) Subscribe() (<-chan struct{}, func()) {
	ch := make(chan struct{}, 1)
	e.subMu.Lock()
	defer e.subMu.Unlock()
	e.subs[ch] = struct{}{}
	return ch, func() {
		e.subMu.Lock()
		defer e.subMu.Unlock()
		delete(e.subs, ch)
	}
}

func (e *Engine) notify() {
	e.subMu.Lock()
	defer e.subMu.Unlock()
	for ch := range e.subs {
		select {
		case ch <- struct{}{}:
		default:
		}
	}
}
