package egress

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/access"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/internal/tracing"
	"github.com/causeway-mesh/causeway/gateway/internal/udp"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// upstream is what has accepted the client: a stream or an endpoint of our own.
type upstream struct {
	stream    *tunnel.Stream
	endpoint  *socket.Conn
	pod       *udp.Pod               // instead of endpoint, for a UDP port
	pooled    *httpproxy.PodExchange // instead of endpoint, for a request
	earlySent int
	attempt   *resilience.Attempt // accepted, unless patience is set; Ended gives it back
	// patience is how long the answer may take of a stream on path that has got none yet.
	patience time.Duration
	path     *tunnel.Path
	way      *search // that has opened it
	sticky   bool    // that patience includes endpoint.AffinityTimeout
}

// dead tells whether an endpoint of our own cluster has died without a word; nil is a stream, of which its tunnel
// takes care.
func (u upstream) dead() func(now time.Duration) bool {
	if u.endpoint == nil {
		return nil
	}
	var acks tunnel.Acks
	return func(now time.Duration) bool { return acks.Dead(u.endpoint, now) }
}

// serve takes one client, and tells gone of its end. What it returns, if anything, is left
// to do: the long life of a connection, for which the stack of what came before is not kept.
func (e *Egress) serve(ctx context.Context, c *socket.Conn, to destination, gone func()) (rest func()) {
	sp := to.Port
	v := &visit{e: e, port: sp, pod: to.Pod, began: time.Now(), gone: gone}
	v.rec = telemetry.Access{Side: telemetry.Egress, Service: sp, Pod: to.Pod.Name, Client: c.Remote()}
	e.deps.Recorder.Began(telemetry.Egress)
	tbl := e.deps.Table()
	route, ok := to.route(tbl)
	if e.awaitCaller(ctx, tbl, &route, v.rec.Client) {
		tbl = e.deps.Table()
		route, ok = to.route(tbl)
	}
	if !ok {
		v.rec.Outcome, v.rec.Err = "no_route", errNoRoute
		tunnel.Reset(c)
		v.end()
		return nil
	}
	var head []byte
	if !to.isPod() && federation.IsHTTP(route.AppProtocol) {
		var p httpproxy.Protocol
		var err error
		if head, p, err = httpproxy.Sniff(c, e.cfg.Sniff); err != nil {
			v.rec.Outcome, v.rec.Err = "reset", &clientGone{err}
			tunnel.Reset(c)
			v.end()
			return nil
		}
		silent := len(head) == 0
		var carried *passage
		if silent {
			tbl = e.deps.Table()
			head, p, carried = e.serveSilent(ctx, c, tbl, tbl.Routes[sp], v)
		}
		e.metrics.clients.WithLabelValues(sp.String(), p.String()).Inc()
		if carried != nil {
			return carried.live
		} else if silent && p == httpproxy.Opaque {
			v.end()
			return nil
		}
		if p != httpproxy.Opaque {
			if head = e.serveHTTP(ctx, c, head, p, v); silent && httpproxy.IsHTTP2(head) { // it was taken for HTTP/1 before its first byte
				head = e.serveHTTP(ctx, c, head, httpproxy.HTTP2, v)
			}
			if head == nil {
				v.end()
				return nil
			}
			v.began, v.handedOver = time.Now(), true
		}
		tbl = e.deps.Table()   // time has passed
		route = tbl.Routes[sp] // which has no target if it is gone
	}
	up, first := e.reach(ctx, c, tbl, route, head, v)
	if first == nil {
		v.end()
		return nil
	}
	return (&passage{visit: v, ctx: ctx, client: c, up: up, first: first}).live
}

// visit is what is known of one client until it is gone.
type visit struct {
	e     *Egress
	port  federation.ServicePort
	pod   federation.PodID // zero unless the client has come for one pod
	began time.Time
	rec   telemetry.Access
	gone  func()
	// caller is the identity with which it has been accepted.
	caller access.Caller
	call   *tracing.Call // of the search for its endpoint; nil unless that is traced
	// handedOver is set once an HTTP client has gone on with something that needs a connection of its own.
	handedOver bool
	// uncounted is the table that it was routed by, while its count waits for the answer. failed says how it was counted.
	uncounted *table.Table
	failed    bool
}

func (v *visit) end() {
	v.rec.Duration = time.Since(v.began)
	v.e.deps.Recorder.Ended(v.rec)
	v.e.deps.Tracer.Connection(&v.rec, v.call)
	v.gone()
}

// reach finds who accepts a client that is carried as it is; head is what was read of it.
// Without success it returns nil, and has reset the client or, if that speaks HTTP, answered it.
func (e *Egress) reach(ctx context.Context, c *socket.Conn, tbl *table.Table, route table.Route, head []byte, v *visit) (upstream, *early) {
	v.caller = e.identify(tbl, &route, v.rec.Client)
	way := &search{egress: e, table: tbl, route: route, rec: &v.rec, client: v.rec.Client, kind: kindOf(v.rec.Client.Addr()), caller: v.caller, call: v.traceConnect()}
	first := &early{buf: head}
	switch {
	case route.EarlyData && len(head) > 0 && len(head) <= e.cfg.MaxEarly:
		way.first = first
	case route.EarlyData && len(head) == 0 && e.cfg.MaxEarly > 0:
		first = readEarly(c, e.cfg.MaxEarly)
		way.first = first
	}
	up, err := e.connect(ctx, way)
	first.stop()
	calls := e.deps.Recorder.Calls()
	if err != nil {
		v.rec.Outcome, v.rec.Err = "unreachable", err
		result := telemetry.Canceled
		if gone := (*clientGone)(nil); denied(err) {
			v.rec.Outcome, result = "denied", telemetry.Denied
		} else if !errors.As(err, &gone) && ctx.Err() == nil {
			result = telemetry.Failure
			calls.Failed(v.port)
		}
		v.observe(tbl, result) // a refusal is counted before its client learns of it
		if !v.handedOver || !httpproxy.Refuse(c, head, proxyError(route, err)) {
			tunnel.Reset(c)
		}
		if result == telemetry.Failure { // these may wait for the log
			e.forbidden(route, err)
			e.podsUnsupported(v, err)
		}
		return upstream{}, nil
	}
	v.rec.Connect = time.Since(v.began)
	v.rec.Outcome = "ok"
	v.taken(tbl, up.attempt.Ill())
	return up, first
}

// podsUnsupported logs a failure that only an upgrade of another cluster mends.
func (e *Egress) podsUnsupported(v *visit, err error) {
	if errors.Is(err, tunnel.ErrPodsUnsupported) {
		e.deps.Log.Warn("pod cannot be reached by name", "service", v.port.String(), "pod", v.pod.String(), "error", err)
	}
}

// clientGone ends the attempts: there is nobody left to serve.
type clientGone struct{ cause error }

func (c *clientGone) Error() string { return "client is gone: " + c.cause.Error() }
func (c *clientGone) Unwrap() error { return c.cause }

// await waits for the answer to OPEN, and meanwhile sends the client's first bytes
// if they may go early. It returns how many it has sent. Once the answer is overdue it
// probes the path, and asks whether the peer gateway has read the OPEN: only then can silence be its service's.
// What a burst adds to the stream's budget is for a gateway that has not: a service that is silent
// has one patience more at most.
func (e *Egress) await(ctx context.Context, up upstream, first *early) (int, error) {
	s, patience := up.stream, up.patience
	overdue := patience / 2
	if up.path != nil {
		overdue = min(overdue, up.path.Overdue(e.answerFloor()))
	}
	timer := time.NewTimer(overdue)
	defer timer.Stop()
	asked, extra := false, s.Budget()-patience
	sent := int(s.Sent()) // with OPEN
	var more <-chan struct{}
	if first != nil {
		if first.err != nil {
			return sent, &clientGone{first.err}
		}
		more = first.more
	}
	for {
		select {
		case <-s.Opened():
			return sent, nil
		case <-s.Done():
			return sent, s.Refusal()
		case <-more:
			first.gather()
			n, err := sendEarly(s, first, sent)
			if err != nil {
				return sent, err
			}
			sent = n
		case <-timer.C:
			if !asked {
				asked = true
				s.Ask()
				e.question(up.path, up.way)
				timer.Reset(patience - overdue)
				continue
			}
			if extra > 0 {
				step := min(extra, patience)
				if extra -= step; s.Arrived() {
					extra = 0
				}
				timer.Reset(step)
				continue
			}
			return sent, silence(s, patience)
		case <-ctx.Done():
			return sent, context.Cause(ctx)
		}
	}
}

// silence says what it means that nothing has come for as long as we wait.
func silence(s *tunnel.Stream, patience time.Duration) error {
	select {
	case <-s.Opened(): // both were ready, and Go selects at random
		return nil
	default:
	}
	if s.Arrived() {
		return fmt.Errorf("%w: waited %s", errUnanswered, patience)
	}
	return fmt.Errorf("%w: waited %s", errSilence, patience)
}

// sendEarly sends what has come since. It fails only where the peer has not accepted.
func sendEarly(s *tunnel.Stream, first *early, sent int) (int, error) {
	p, err := first.from(sent)
	if err != nil {
		return sent, &clientGone{err}
	}
	if len(p) == 0 {
		return sent, nil
	}
	select {
	case <-s.Done():
		return sent, s.Refusal()
	default:
	}
	if err := s.Early(p); err != nil {
		select {
		case <-s.Opened():
			return sent, nil
		case <-s.Done():
			return sent, s.Refusal()
		default:
			return sent, err
		}
	}
	return sent + len(p), nil
}
