package dispatch

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/process/watchdog"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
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

// refusal is the one answer to every ClientHello that is not served: a fatal handshake_failure.
var refusal = [...]byte{21, 3, 3, 0, 2, 2, 40}

// refuseTimeout bounds the write of that answer.
const refuseTimeout = time.Second

func (d *Dispatcher) refuse(c net.Conn, reason string) {
	d.deps.Recorder.Refused(reason)
	_ = c.SetWriteDeadline(time.Now().Add(refuseTimeout))
	_, _ = c.Write(refusal[:])
	_ = c.Close()
}

// Admit serves an accepted connection in a goroutine of its own. Beyond the limit on handshakes it resets the
// connection, which costs less than any answer.
func (d *Dispatcher) Admit(ctx context.Context, c net.Conn) {
	source := sourceOf(c)
	known := d.proven.Has(source, d.deps.Now())
	balancer := d.fromBalancer(c)
	if !d.takeHandshake(source, known || balancer) {
		d.deps.Recorder.Refused("handshake_limit")
		tunnel.Reset(c)
		return
	}
	d.track(c, true)
	a := &Conn{Conn: c, d: d, source: source, known: known, until: time.Now().Add(d.cfg.HandshakeTimeout)}
	first := Stage(func() Stage { return d.handle(ctx, a) })
	if balancer {
		next := first
		first = func() Stage { return d.unwrap(a, next) }
	}
	d.work.Go(func() { a.run(first) })
}

// takeHandshake counts a handshake in. A source that is known may have more: in a burst the kernel
// connects all its tunnels before its gateway has written to the first.
func (d *Dispatcher) takeHandshake(source netip.Addr, known bool) bool {
	if known {
		return d.handshakes.TakeMore(source, d.cfg.MaxHandshakes/3)
	}
	return d.handshakes.TakeOf(source, d.cfg.MaxHandshakes/4)
}

// handle chooses who serves a connection, by its ClientHello.
func (d *Dispatcher) handle(ctx context.Context, a *Conn) Stage {
	h, err := d.peek(a)
	if err != nil {
		d.refuseHello(a, "bad_hello", err)
		return nil
	}
	switch {
	case h.speaks(federation.ALPNTunnel) && h.ServerName == d.name:
		return a.queued(func() Stage { return d.deps.Tunnel(ctx, a) })
	case h.speaks(federation.ALPNGossip):
		d.relayGossip(ctx, a, h.ServerName)
	case h.foreign() && d.storeAddress(h.ServerName) != "":
		d.relayStore(ctx, a, d.storeAddress(h.ServerName))
	case h.speaks(federation.ALPNJoin):
		d.relayJoin(ctx, a, h.ServerName)
	case h.foreign() && d.deps.IsService(h.ServerName):
		return a.queued(func() Stage { return d.deps.Plain(ctx, a, h) })
	default:
		d.refuse(a.Conn, "protocol")
	}
	return nil
}

// peek reads a ClientHello, and keeps all that was read for the next reader of a.
func (d *Dispatcher) peek(a *Conn) (Hello, error) {
	_ = a.SetReadDeadline(a.until.Add(d.cfg.HelloTimeout - d.cfg.HandshakeTimeout))
	buf := append(make([]byte, 0, 2<<10), a.head...) // what has followed a PROXY header
	a.head = nil
	var err error
	for n := len(buf); ; buf = buf[:len(buf)+n] {
		if n > 0 && endsWithRecord(buf) {
			h, perr := parseHello(buf)
			if !errors.Is(perr, errNeedMore) {
				a.head = buf
				return h, perr
			}
		}
		if err != nil {
			if len(buf) == 0 {
				err = silentEnd(err)
			}
			return Hello{}, err
		}
		if len(buf) == cap(buf) {
			if len(buf) >= maxHello {
				return Hello{}, errMalformed
			}
			buf = append(make([]byte, 0, min(2*cap(buf), maxHello)), buf...)
		}
		n, err = a.Conn.Read(buf[len(buf):cap(buf)])
	}
}

// sourceOf is whose limits a connection counts against: its address or, with IPv6, the network of 64 bits
// that a single host has all of.
func sourceOf(c net.Conn) netip.Addr {
	if a, ok := c.RemoteAddr().(*net.TCPAddr); ok {
		ip := a.AddrPort().Addr().Unmap()
		if ip.Is6() {
			network, _ := ip.WithZone("").Prefix(64) // it has as many bits
			return network.Addr()
		}
		return ip
	}
	return netip.Addr{}
}
