package downstream

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/process/stopwatch"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
)

// session is one client's connection.
type session struct {
	srv      *Server
	conn     *socket.Conn // nil if the gateway itself is the client
	client   netip.AddrPort
	kind     degraded.Kind
	h2       bool
	recorder *telemetry.Recorder // counts its requests
	gateway  context.Context     // ends when the gateway stops waiting for its clients
	life     context.Context     // ends with the connection
	end      context.CancelFunc
	// home is the port that the client has connected to.
	home backend
	// rules are those of home that the latest routed request has used.
	rules atomic.Pointer[ruleSet]
	// kept says that a request has been accepted: the client has kept its connection for the next.
	kept atomic.Bool
	pace atomic.Pointer[rate.Limiter]

	mu     sync.Mutex
	last   placed
	others map[federation.ServicePort]*backend // that rules have picked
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
	s.gateway = ctx
	s.life, s.end = context.WithCancel(ctx)
	s.home.init(s, port)
}

// close is called after the last handler has returned.
func (s *session) close() {
	s.end()
	s.home.close()
	for _, b := range s.others {
		b.close()
	}
}

// handle takes one request to the end of its response.
func (s *session) handle(req *httpproxy.Request) {
	deps := &s.srv.deps
	if deps.Room.Request(); deps.Drained.Load() {
		req.Reconnect()
	}
	r := s.newRequest(req)
	route, imported := r.search.Table.Routes[s.home.port]
	switch r.search.Route = route; {
	case s.sheds(req.Admission):
		r.shed()
	case !imported:
		r.refuse(upstream.ErrNoRoute)
		r.answered()
	case len(route.HTTPRules) > 0 && s.conn != nil: // a probe is for one import
		s.route(r, route.HTTPRules)
	default:
		r.serve()
	}
}

// newRequest returns a request to the session's own port, without a route.
func (s *session) newRequest(req *httpproxy.Request) *request {
	r := &request{b: &s.home, req: req, began: stopwatch.Start()}
	r.search.Connector, r.search.Table, r.search.Record = s.srv.deps.Connector, s.srv.deps.Table(), &r.rec
	r.search.Client, r.search.Kind = s.client, upstream.WithPath(s.kind, req.Head.Path())
	r.search.Kind.Write, r.search.Queued = !req.Head.Safe(), req.Admission.Waited
	if s.conn != nil {
		r.search.Sender = s.conn
	}
	return r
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
func (s *session) connected(b *backend, took time.Duration) {
	b.calls.Waited(took)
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
