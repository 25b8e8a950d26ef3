package engine

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/engine/drillagent"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/policystore/pace"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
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
	// Pace for how a single change gets round it. Default 5 ms. With many services it is longer.
	Settle time.Duration
	// GatewayGrace is how long a gateway that is not connected stays advertised to
	// peers. Default 15 s.
	GatewayGrace time.Duration
	// LoadTimeout bounds how long a new leader waits for the endpoints of its own
	// exports before it speaks. Default 10 s.
	LoadTimeout time.Duration
	// WriteInterval is the least time between two writes of one export, policy or drain to the policy store, after 60 in
	// quick succession. A tighter residency rule or a change of a fence never waits. 0 is no limit.
	WriteInterval time.Duration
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
	// DialLocal opens them to this cluster's own gateways; nil is Dial.
	DialLocal func(ctx context.Context, address string) (net.Conn, error)
	// Race has gossip try all addresses of a gateway's hostname; see gossip.Deps. May be nil.
	Race func(ctx context.Context, address string, connect func(context.Context, string) (net.Conn, error)) (net.Conn, error)
	// Publish hands a table to the route feed; Silence stops it.
	Publish func(table.Table)
	Silence func()
	// Confirm tells the route feed when the policy store last stood by a table. Without it no lease is renewed.
	Confirm func(table.Version, time.Time)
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
	// CallersUnknown says why this operator cannot tell its gateways which pod has which address; "" if it can, or need not.
	// It must not block, and may be nil.
	CallersUnknown func() string
	// Memory keeps what the store said beyond the process; nil is none.
	Memory  policystore.Memory
	Log     *slog.Logger
	Metrics prometheus.Registerer
}

// Engine is an operator's core. See the package comment. Its own methods run the control loop and change its role. The
// parts that it embeds serve the controllers, and need no round.
//
// Lock order: mu, then the lock of one part. Parts do not call each other with their lock held.
type Engine struct {
	*shared
	*localInputs
	*publisher
	*author
	*trustKeeper
	gateways   *gatewayRegistry
	store      *storeClient
	looks      lookRegistry
	subs       subscribers
	memberSubs subscribers
	rounded    atomic.Int64 // when Run's last round has ended, on our clock; 0 is before the first

	mu     sync.Mutex // held for a round and for a change of role; guards what follows
	member *gossipMember
	state  *reconcile.State
	drills *drillagent.Agent
}

// New returns an engine that knows nothing; Run makes it work.
func New(cfg Config, deps Deps) *Engine {
	s := &shared{cfg: cfg, deps: deps, start: time.Now(), metrics: newMetrics(deps.Metrics), dirty: make(chan struct{}, 1)}
	s.admissions = &admissionSet{identity: deps.Identity, log: deps.Log}
	s.role.Store(&role{})
	e := &Engine{
		shared: s, localInputs: &localInputs{shared: s, local: newLocalCache()}, gateways: &gatewayRegistry{all: reconcile.Gateways{}},
		state: reconcile.NewState(reconcile.Config{
			Replica: cfg.Replica, GossipAddress: cfg.GossipAddress, GatewayGrace: cfg.GatewayGrace, LoadTimeout: cfg.LoadTimeout, OnPanic: s.reportPanic,
		}),
		drills: drillagent.New(drillagent.Deps{Order: deps.Order, Sever: deps.Sever, SeverMeans: deps.SeverMeans}),
	}
	e.store = &storeClient{shared: s, local: e.local, source: coordinatorSource{e}}
	e.publisher = &publisher{store: e.store, writes: &pace.Limiter{Interval: cfg.WriteInterval, Burst: writeBurst}}
	e.author, e.trustKeeper = &author{shared: s, store: e.store}, &trustKeeper{shared: s, store: e.store}
	e.member = &gossipMember{shared: s, store: e.store, gateways: e.gateways}
	if deps.Metrics != nil {
		deps.Metrics.MustRegister(newHealthMetrics(e.View), newDrillMetrics(e.View), newTrafficMetrics(e.View), newDegradedMetrics(e.View), newMoveMetrics(e.View))
		deps.Metrics.MustRegister(newCertificateMetrics(e.Certificates))
	}
	e.view.Store(&reconcile.View{Store: reconcile.StoreStatus{Reason: "NotConfigured"}, Gossip: reconcile.GossipStatus{Reason: "NotConfigured"}})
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
		e.store.registerSoon(ctx, e.gateways)
		pace.Settle = settleFor(e.cfg.Settle, len(e.View().Exports))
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

// Subscribe returns a channel that gets a signal after the View has changed
// materially (signals coalesce), and a function that ends the subscription.
func (e *Engine) Subscribe() (<-chan struct{}, func()) { return e.subs.add() }

// SubscribeMembership is Subscribe without the signals for changes of services, routing policies, drains and drills.
func (e *Engine) SubscribeMembership() (<-chan struct{}, func()) { return e.memberSubs.add() }

// ReportPanic counts and logs a panic that affects only subject. The deferred function that has recovered
// must call it, because the stack is gone afterwards.
func (e *Engine) ReportPanic(subject string, value any) { e.reportPanic(subject, value) }

// Wake signals the subscribers although the View is the same: an object that no controller watches has changed.
func (e *Engine) Wake() {
	e.subs.notify()
	e.memberSubs.notify()
}
