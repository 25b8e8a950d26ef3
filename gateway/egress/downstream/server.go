package downstream

import (
	"context"
	"hash/maphash"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/limits"
	"github.com/causeway-mesh/causeway/gateway/process/bulk"
	"github.com/causeway-mesh/causeway/gateway/process/watchdog"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tracing"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/affinity"
)

// Config bounds and times requests. egress.Config describes the fields.
type Config struct {
	ConnectBudget, AttemptSlack    time.Duration
	ResponseTimeout, HeaderTimeout time.Duration
	LinkAge, LinkRest              time.Duration
	MaxHeader, MaxEarly            int
}

// Deps are what a Server works with. egress.Deps describes those that it has too.
type Deps struct {
	Table     func() *table.Table
	Connector *upstream.Connector
	Calls     *inflight.Registry
	Closer    *inflight.Closer
	Shaper    *inflight.Shaper
	Paths     *tunnel.Set
	Recorder  *telemetry.Recorder
	Room      *admission.Room
	Tracer    *tracing.Tracer
	Log       *slog.Logger
	// Drained says that the gateway's zone is out of use. Clients are then asked to connect again.
	Drained *atomic.Bool
	// Go runs a handler in another goroutine.
	Go func(func())
	// Work counts the goroutines that outlive their client. It is not zero while there is a client.
	Work *sync.WaitGroup
}

// Server is what all sessions share.
type Server struct {
	cfg        Config
	deps       Deps
	http       httpproxy.Server
	pacer      bulk.Pacer
	dedicated  dedicatedPeers
	sizes      serviceSizes
	rules      ruleSets
	mirroring  mirrorLoad
	appCookies affinity.AppCookies
	// unreported counts the requests that are no client's. It is never read.
	unreported *telemetry.Recorder
}

// New starts nothing.
func New(cfg Config, deps Deps) *Server {
	srv := &Server{cfg: cfg, deps: deps, unreported: telemetry.New(prometheus.NewRegistry(), deps.Log)}
	srv.pacer = limits.CPU{Room: deps.Room, Table: deps.Table, Recorder: deps.Recorder}
	srv.sizes.seed, srv.rules.metrics = maphash.MakeSeed(), deps.Recorder.Requests().Routes()
	srv.http.MaxHeader, srv.http.HeaderTimeout, srv.http.Go = cfg.MaxHeader, cfg.HeaderTimeout, deps.Go
	return srv
}

// Serve takes the requests of a client of rec.Service, of which head has been read, and completes rec. If the client
// goes on with something that needs a connection of its own, Serve returns what has been read of that.
// Otherwise it returns nil, at the client's end.
func (srv *Server) Serve(ctx context.Context, c *socket.Conn, head []byte, p httpproxy.Protocol, rec *telemetry.Access) (unread []byte) {
	s := &session{srv: srv, conn: c, client: c.Remote(), kind: upstream.KindOf(c.Remote().Addr()), h2: p == httpproxy.HTTP2, recorder: srv.deps.Recorder}
	s.open(ctx, rec.Service)
	defer s.close()
	if srv.deps.Shaper.Limit.Bounded() {
		defer srv.deps.Shaper.Add(&inflight.Flow{Client: c, Target: s.target})()
	}
	counted := &countedConn{Conn: c}
	unread = srv.http.Serve(s.life, counted, head, p, s, s.handle)
	rec.Outcome, rec.Sent, rec.Received = "ok", int64(len(head)-len(unread))+counted.sent.Load(), counted.received.Load()
	if unread == nil {
		s.describe(rec)
	}
	return unread
}

// Probe sends a request that asks nothing to a port, as a client would, and notes in rec where it went. Its outcome
// counts for or against a cluster, but it is not among the port's requests.
func (srv *Server) Probe(ctx context.Context, route *table.Route, rec *telemetry.Access) httpproxy.Summary {
	req := httpproxy.NewProbe(route.AppProtocol, hostname(route.Port.Service))
	s := &session{srv: srv, kind: upstream.ProbeKind, h2: req.Head.HTTP2(), recorder: srv.unreported}
	s.open(context.WithoutCancel(ctx), route.Port)
	s.home.usual = new(sizes)
	defer s.close()
	defer s.describe(rec)
	return httpproxy.ServeProbe(ctx, req, s.handle)
}

func hostname(s federation.ServiceName) string {
	return s.Name + "." + s.Namespace + ".svc.clusterset.local"
}

// Leave asks each client, with its next response, to connect again.
func (srv *Server) Leave() { srv.http.Leave() }

// Leaving says whether Leave has been called.
func (srv *Server) Leaving() bool { return srv.http.Leaving() }

// Shutdown ends idle connections, and the others after the requests that are under way.
func (srv *Server) Shutdown() { srv.http.Shutdown() }

// countedConn counts a client's bytes, as telemetry.Access has them.
type countedConn struct {
	*socket.Conn
	sent, received atomic.Int64
}

func (c *countedConn) Take(p []byte) (int, error) {
	n, err := c.Conn.Take(p)
	c.sent.Add(int64(n))
	return n, err
}

func (c *countedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.received.Add(int64(n))
	return n, err
}

// Ping returns unless a lock that all calls pass is stuck.
func (srv *Server) Ping() {
	watchdog.Pass(&srv.rules.mu)
	srv.http.Ping()
}
