package egress

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"
	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// session is the connection of a client that speaks HTTP. It has a link to each cluster that needs a
// connection for each client, and that a request of it has gone to.
type session struct {
	e       *Egress
	port    federation.ServicePort
	service string // port, as a label
	h2      bool
	// requests counts the requests to port, and calls what became of them.
	requests *telemetry.Service
	calls    *telemetry.Calls
	// client is where the connection comes from.
	client netip.AddrPort
	kind   degraded.Kind
	life   context.Context // ends with the client's connection
	cut    context.CancelFunc
	quiet  func() time.Duration // how long nothing has moved on it
	kept   atomic.Bool          // a request of it has been accepted
	pace   atomic.Pointer[rate.Limiter]
	// own are the sizes of its requests, and usual those of all clients of the port.
	own   sizes
	usual *sizes
	// dials lets requests that want the same cluster at once share a connection.
	dials singleflight.Group

	mu    sync.Mutex
	links []*link
	local bool             // the latest request has stayed in our own cluster
	last  telemetry.Access // where that went, and what the latest acceptance took
}

func (e *Egress) newSession(ctx context.Context, port federation.ServicePort, c *socket.Conn, h2 bool) *session {
	s := &session{e: e, port: port, service: port.String(), h2: h2, client: c.Remote(), kind: kindOf(c.Remote().Addr()), quiet: quietFor(c), usual: e.front.sizes.of(port)}
	s.requests, s.calls = e.deps.Recorder.Requests().Service(port), e.deps.Recorder.Calls()
	s.life, s.cut = context.WithCancel(ctx)
	return s
}

// accepted notes that a candidate has taken a request that has no link.
func (s *session) accepted(cand balance.Candidate, took time.Duration) {
	s.calls.Waited(s.port, took)
	s.leadsTo(cand)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last.Connect = took
	s.last.Attempts++
}

func (s *session) leadsTo(cand balance.Candidate) {
	s.kept.Store(true)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.local, s.last.Cluster, s.last.Gateway = cand.Local, cand.Cluster, cand.Gateway.Instance
}

// tell completes a client's record.
func (s *session) tell(rec *telemetry.Access) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rec.Cluster, rec.Gateway, rec.Attempts, rec.Connect = s.last.Cluster, s.last.Gateway, s.last.Attempts, s.last.Connect
}

// leads says where the latest request went.
func (s *session) leads() (federation.ClusterName, pacer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.local || s.last.Cluster == "" {
		return s.last.Cluster, nil
	}
	return s.last.Cluster, s
}

func (s *session) close() {
	s.cut()
	s.mu.Lock()
	links := s.links
	s.links = nil
	s.mu.Unlock()
	for _, l := range links {
		l.Close()
	}
}

// linkIdle is how long a connection is kept to a cluster that requests no longer go to.
const linkIdle = 15 * time.Second

// find returns the session's link to a cluster, nil if there is none, and closes those
// that have served their time. One that makes way for others is the last choice, and of those the latest.
// rested is how long it has been without a request.
func (s *session) find(c federation.ClusterName) (found *link, rested time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.links {
		if l.cand.Cluster == c && l.usable() && (found == nil || found.leaving() || found.goes() && !l.leaving()) {
			found = l
		}
	}
	if found != nil {
		rested = found.quiet()
		found.used.Store(time.Now().UnixNano())
	}
	s.links = slices.DeleteFunc(s.links, func(l *link) bool {
		idle := l.quiet()
		if l == found || l.Busy() || l.usable() && idle < linkIdle && (idle < quietEnough || !l.goes()) {
			return false
		}
		l.Close()
		return true
	})
	return found, rested
}

// drop closes a link that no request has found for a while.
func (s *session) drop(l *link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(s.links, l); i >= 0 && l.quiet() >= quietEnough {
		s.links = slices.Delete(s.links, i, i+1)
		l.Close()
	}
}

// reach returns a link to a candidate's cluster. One that has served its
// time makes way for a new one, if there can be one.
func (s *session) reach(ctx context.Context, way *search, cand balance.Candidate, times time.Duration) (*link, error) {
	old, rested := s.find(cand.Cluster)
	if old != nil && !s.h2 && !way.ahead && rested >= s.e.cfg.LinkRest {
		// Its endpoint may be hanging up just now. What meets that on its way could not be sent again.
		old.until.Store(0)
	}
	if old != nil && !s.renews(old, cand) {
		return old, nil
	}
	l, err := s.dial(ctx, way, cand, times)
	if err != nil && old != nil && ctx.Err() == nil && !denied(err) {
		old.renewIn(s.e.cfg.LinkAge) // or each request would wait for the same failure
		return old, nil
	}
	return l, err
}

// renews says whether a candidate shall be asked for a link in place of an old one. Whoever stayed with a
// gateway to the end of its drain would lose what is under way then.
func (s *session) renews(old *link, cand balance.Candidate) bool {
	if old.leaving() {
		return s.e.stands(cand.Cluster, cand.Gateway)
	}
	return old.worn()
}

// dial makes a link to a candidate, or waits for the one that another request makes.
func (s *session) dial(ctx context.Context, way *search, cand balance.Candidate, times time.Duration) (*link, error) {
	own := &search{link: true, table: way.table, route: way.route, ahead: way.ahead, client: way.client, caller: way.caller, asked: maps.Clone(way.asked), failedAt: way.failedAt} // it may outlive the request
	got := s.dials.DoChan(string(cand.Cluster), func() (any, error) {
		if l, _ := s.find(cand.Cluster); l != nil && !l.goes() {
			return l, nil
		}
		if !s.enter() {
			return nil, errClientGone
		}
		defer s.e.work.Done()
		return s.connect(own, cand, times)
	})
	select {
	case r := <-got:
		if r.Err != nil {
			return nil, r.Err
		}
		return r.Val.(*link), nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// connect makes a link; it may outlive the request that wanted it first.
func (s *session) connect(way *search, cand balance.Candidate, times time.Duration) (*link, error) {
	e := s.e
	began := time.Now()
	way.rec = &telemetry.Access{}
	ctx, cancel := context.WithTimeoutCause(s.life, e.cfg.ConnectBudget, errBudget)
	defer cancel()
	up, err := e.attempt(ctx, way, cand, times)
	if err != nil {
		return nil, err
	}
	l := &link{e: e, s: s, cand: cand, up: up, port: s.port, settled: make(chan struct{})}
	l.used.Store(time.Now().UnixNano())
	if up.endpoint != nil {
		if at := up.endpoint.RemoteAddr().String(); e.ready(s.port, at) { // as the table writes it
			l.at = at
		}
	}
	if up.patience > 0 {
		e.work.Go(func() { l.await(s.life, began) })
	} else {
		s.connected(l, time.Since(began))
		close(l.settled)
	}
	life, ended := context.WithCancel(context.Background())
	if err := l.speak(func() { l.end(); ended() }); err != nil {
		return nil, err
	}
	// Not in l.end: a link may be closed under the session's lock, which is taken under the egress's.
	context.AfterFunc(life, e.carries(&carried{port: s.port, cluster: l.cand.Cluster, quiet: l.quiet, cut: l.Close, spare: l.spare, dead: l.up.dead()}))
	return l, s.keep(l)
}

// connected notes that an endpoint has accepted a link, which takes the place of those before it: each would
// cost the service a connection. An HTTP/2 client may have requests that are just going to one.
func (s *session) connected(l *link, took time.Duration) {
	s.calls.Waited(s.port, took)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last.Connect = took
	s.links = slices.DeleteFunc(s.links, func(old *link) bool {
		if old == l || old.cand.Cluster != l.cand.Cluster {
			return false
		}
		old.replaced.Store(true)
		if s.h2 || old.quiet() == 0 {
			return false
		}
		old.Close()
		return true
	})
}

var errClientGone = errors.New("the client has gone")

// enter makes the drain wait for work that may outlive the client; false is too late.
func (s *session) enter() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.life.Err() != nil {
		return false
	}
	s.e.work.Add(1) // the client is part of it still: it is not 0
	return true
}

// keep adds a link, unless the client has gone meanwhile.
func (s *session) keep(l *link) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.life.Err() != nil {
		l.Close()
		return errClientGone
	}
	// Where long streams keep old links, each new one serves longer: there are never many.
	l.renewIn(s.e.cfg.LinkAge * time.Duration(1+len(s.links)))
	s.links = append(s.links, l)
	s.last.Attempts++
	return nil
}
