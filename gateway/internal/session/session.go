package session

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/internal/inflight"
	"github.com/causeway-mesh/causeway/gateway/internal/tracing"
	"github.com/causeway-mesh/causeway/gateway/internal/upstream"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// session is one client's connection.
type session struct {
	srv      *Server
	conn     *socket.Conn // nil if the gateway itself is the client
	client   netip.AddrPort
	kind     degraded.Kind
	h2       bool
	recorder *telemetry.Recorder // counts its requests
	life     context.Context     // ends with the connection
	end      context.CancelFunc
	// home is the port that the client has connected to.
	home backend
	// kept says that a request has been accepted: the client has kept its connection for the next.
	kept atomic.Bool
	pace atomic.Pointer[rate.Limiter]

	mu   sync.Mutex
	last placed
}

// placed is where a session's latest request went.
type placed struct {
	port     federation.ServicePort
	cluster  federation.ClusterName
	gateway  string
	local    bool
	connect  time.Duration // what the latest acceptance took
	attempts int           // of all its requests
}

func (s *session) open(ctx context.Context, port federation.ServicePort) {
	s.life, s.end = context.WithCancel(ctx)
	s.home.init(s, port)
}

func (s *session) close() {
	s.end()
	s.home.close()
}

// handle takes one request to the end of its response.
func (s *session) handle(req *httpproxy.Request) {
	deps := &s.srv.deps
	r := &request{b: &s.home, req: req, began: time.Now()}
	trace := deps.Tracer.Request(tracing.Origin{Side: telemetry.Egress, Service: s.home.port, Client: s.client}, req)
	defer trace.End()
	if deps.Room.Request(); deps.Drained.Load() {
		req.Reconnect()
	}
	t := deps.Table()
	route, imported := t.Routes[s.home.port]
	r.search = upstream.Search{Connector: deps.Connector, Table: t, Route: route, Record: &r.rec, Client: s.client,
		Kind: upstream.WithPath(s.kind, req.Head.Path()), Trace: trace}
	defer r.observe()
	if !imported {
		r.refuse(upstream.ErrNoRoute)
		return
	}
	r.run()
}

// quiet is how long nothing has moved on the connection.
func (s *session) quiet() time.Duration {
	if s.conn == nil {
		return 0
	}
	return inflight.Quiet(s.conn)
}

// sentTo notes that a candidate has taken a request.
func (s *session) sentTo(port federation.ServicePort, cand balance.Candidate) {
	s.kept.Store(true)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last.port, s.last.cluster, s.last.gateway, s.last.local = port, cand.Cluster, cand.Gateway.Instance, cand.Local
}

// connected notes that an endpoint has accepted a request or a link, and how long that took.
func (s *session) connected(port federation.ServicePort, took time.Duration) {
	s.recorder.Calls().Waited(port, took)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last.connect = took
	s.last.attempts++
}

// describe completes the client's record.
func (s *session) describe(rec *telemetry.Access) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rec.Cluster, rec.Gateway, rec.Attempts, rec.Connect = s.last.cluster, s.last.gateway, s.last.attempts, s.last.connect
}

// target is for inflight.Flow.
func (s *session) target() (upstream.Destination, federation.ClusterName, inflight.Pacer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	to := upstream.Destination{Port: s.last.port}
	if s.last.local || s.last.cluster == "" {
		return to, s.last.cluster, nil
	}
	return to, s.last.cluster, s
}
