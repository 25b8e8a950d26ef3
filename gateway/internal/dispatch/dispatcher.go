package dispatch

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/internal/watchdog"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// Config is the part of ingress.Config that concerns unauthenticated and relayed connections. That type
// documents the fields.
type Config struct {
	Federation string
	Cluster    federation.ClusterName

	HelloTimeout, HandshakeTimeout        time.Duration
	MaxHandshakes, MaxHandshakesPerSource int
	HandshakeWork, MaxAnswered            int
	AnsweredGrace                         time.Duration

	MaxGossip, MaxGossipPerSource int
	GossipIdle                    time.Duration
	StoreClient, StorePeer        string
	ProxyProtocolFrom             []netip.Prefix
}

// Deps are what a dispatcher works with.
type Deps struct {
	// Tunnel serves a peer gateway, and Plain a TLS client whose server name IsService accepts.
	Tunnel    func(context.Context, *Conn) Stage
	Plain     func(context.Context, *Conn, Hello) Stage
	IsService func(serverName string) bool
	// Table names the leading operator.
	Table    func() *table.Table
	Recorder *telemetry.Recorder
	Log      *slog.Logger
	// Now is a monotonic clock.
	Now func() time.Duration
}

// Dispatcher holds the connections to the port.
type Dispatcher struct {
	cfg  Config
	deps Deps
	name string // the server name of tunnels

	proven                    admission.Proven
	handshakes, gossip, store *admission.Limit[netip.Addr]
	turns                     *admission.Turns
	slots                     *admission.Seats
	backends                  *backendLimits
	joins                     joinLimits

	mu    sync.Mutex
	conns map[net.Conn]struct{}
	work  sync.WaitGroup
}

// New starts nothing.
func New(cfg Config, deps Deps) *Dispatcher {
	return &Dispatcher{
		cfg: cfg, deps: deps, name: federation.GatewayServerName(cfg.Federation, cfg.Cluster),
		handshakes: admission.NewLimit[netip.Addr](cfg.MaxHandshakes, cfg.MaxHandshakesPerSource),
		gossip:     admission.NewLimit[netip.Addr](cfg.MaxGossip, cfg.MaxGossipPerSource),
		store:      admission.NewLimit[netip.Addr](maxStore, MaxStorePerSource),
		turns:      admission.NewTurns(cfg.HandshakeWork),
		slots:      admission.NewSeats(cfg.MaxAnswered, cfg.AnsweredGrace),
		backends:   newBackendLimits(cfg.HandshakeWork, cfg.MaxGossip),
		joins:      newJoinLimits(),
		conns:      map[net.Conn]struct{}{},
	}
}

func (d *Dispatcher) track(c net.Conn, on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if on {
		d.conns[c] = struct{}{}
	} else {
		delete(d.conns, c)
	}
}

// Close closes all connections, and waits for their goroutines. Admit is not called any more.
func (d *Dispatcher) Close() {
	d.mu.Lock()
	for c := range d.conns {
		_ = c.Close()
	}
	d.mu.Unlock()
	d.work.Wait()
}

// Remember keeps the source of an authenticated connection known.
func (d *Dispatcher) Remember(c net.Conn) { d.proven.Note(sourceOf(c), d.deps.Now()) }

// Load counts the unauthenticated connections, those of them that wait for a slot or a turn, and the relayed
// gossip streams.
func (d *Dispatcher) Load() (handshakes, waiting, gossip int) {
	return d.handshakes.InUse(), d.turns.Waiting() + d.slots.Waiting(), d.gossip.InUse()
}

// Ping returns unless a lock that all calls pass is stuck.
func (d *Dispatcher) Ping() { watchdog.Pass(&d.mu) }
