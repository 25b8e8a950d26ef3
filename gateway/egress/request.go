package egress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/internal/forward"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// request is the forward.Targets of one request.
type request struct {
	s   *session
	req *httpproxy.Request
	ctx context.Context // the request's, with its deadline
	way search
	rec telemetry.Access

	call    forward.Call
	attempt forward.Attempt        // the latest
	open    *leg                   // the latest that was accepted
	retried *leg                   // the latest whose retry has begun
	target  federation.ClusterName // has answered, or was tried last
	// counted says that it is among the port's calls, and abandoned that an ill target has left it without an answer.
	counted, abandoned atomic.Bool
	began              time.Time
}

// handle finds a request's target, and another one if it may.
func (s *session) handle(req *httpproxy.Request) {
	e, began := s.e, time.Now()
	call := s.traceRequest(req)
	defer call.End()
	if e.deps.Room.Request(); e.drained.Load() {
		req.Reconnect()
	}
	table := e.deps.Table()
	route, ok := table.Routes[s.port]
	if err := s.refusal(ok, shed(route)); err != nil {
		req.Fail(proxyError(route, err))
		s.requests.Observe(table, endedRequest(req, began))
		return
	}
	ctx, cancel := withDeadline(req, route.HTTP.Timeout)
	defer cancel()
	w := &request{s: s, req: req, ctx: ctx, began: began}
	w.call = forward.Call{Request: req, Targets: w,
		Policy: forward.Policy{Retries: route.HTTP.EffectiveRetries(), Affinity: route.Affinity, Budget: e.cfg.ConnectBudget}}
	w.way = search{egress: e, table: table, route: route, rec: &w.rec, client: s.client, kind: withPath(s.kind, req.Head.Path()), caller: e.identify(table, &route, s.client), call: call}
	defer w.observe()
	answer, held, err := w.call.Run(ctx)
	if err != nil {
		w.fail(err)
		return
	}
	if w.responded(answer.Cluster, answer.First.Head.Status); held {
		w.count(true)
		req.Respond(answer.First)
	} else {
		w.relay(w.open)
	}
}

func (s *session) refusal(routed, shed bool) error {
	switch {
	case !routed:
		return errNoRoute
	case shed:
		return errShed
	case s.h2 && s.e.deps.Room.Full(): // each of its streams may hold as much as a new client
		return errNoRoom
	}
	return nil
}

// count enters the request among the port's calls, once.
func (w *request) count(failed bool) {
	switch calls := w.s.calls; {
	case w.counted.Swap(true):
	case failed:
		calls.Failed(w.s.port)
	default:
		calls.Served(w.s.port)
	}
}

// abandon notes that the client has given up on a cluster. That is a failure if the cluster is ill; else it is taken
// for the client's habit. Any goroutine may call it.
func (w *request) abandon(c federation.ClusterName) {
	if time.Since(w.began) >= degraded.Impatient && w.s.e.target(w.s.port, c).Ill() {
		w.abandoned.Store(true)
		w.count(true)
	}
}

// fail answers a request that has got no answer, unless its client has gone.
func (w *request) fail(err error) {
	e := w.s.e
	e.deps.Log.Debug("request without an answer", "service", w.s.service, "error", err)
	w.responded(w.rec.Cluster, 0)
	if w.rec.Cluster != w.way.table.Self && e.deps.Paths.Isolated() {
		w.req.Reconnect() // the next connection may get a gateway that reaches somebody
	}
	timeout, _ := errors.AsType[requestTimeout](err)
	if w.open != nil && (timeout.by == byClient || w.req.Summary().ClientGone) {
		w.abandon(w.open.Cluster)
	}
	if w.req.Context().Err() != nil {
		return
	}
	if timeout.by != byClient && !w.req.HalfClosed() && !denied(err) {
		w.count(true)
		e.forbidden(w.way.route, err)
	}
	w.req.Fail(proxyError(w.way.route, err))
}

// relay sends an answer to the client. One that lasts is retired like a connection.
func (w *request) relay(answer *leg) {
	if outcome := answer.Result().Outcome; outcome != httpproxy.Unknown { // gRPC tells only at the end
		w.count(outcome == httpproxy.Failed)
	}
	if !answer.First.End && answer.link == nil {
		defer w.s.e.carries(&carried{port: w.s.port, cluster: answer.Cluster, quiet: w.s.quiet, cut: answer.exchange.Abort})()
	}
	if err := answer.Relay(answer.First); err != nil {
		w.s.e.deps.Log.Debug("response broken off", "service", w.s.service, "error", err)
	}
	w.count(answer.Result().Outcome == httpproxy.Failed)
	answer.close()
}

// Candidates implements forward.Targets.
func (w *request) Candidates(ctx context.Context) iter.Seq2[context.Context, balance.Candidate] {
	return func(yield func(context.Context, balance.Candidate) bool) {
		ctx, wait := ctx, patient{e: w.s.e}
		defer wait.over()
		for cand := range wait.candidates(w.s.e.input(&w.way)) {
			if ctx = wait.turn(ctx); !w.way.denials.has(cand.Cluster) && !yield(ctx, cand) {
				return
			}
		}
	}
}

// Send implements forward.Targets.
func (w *request) Send(ctx context.Context, cand balance.Candidate, a forward.Attempt) (*forward.Try, error) {
	e := w.s.e
	if why := e.deps.Permits(w.s.port, cand.Cluster); why != nil { // a link may be older than the rule
		e.deps.Recorder.Forbidden(telemetry.Egress, why)
		return nil, why
	}
	if w.open != w.retried {
		w.retried, w.way.failedAt = w.open, a.FailedAt
	}
	if w.attempt = a; a.Retry {
		w.way.ask(cand.Cluster)
	}
	w.way.traceAttempt(cand)
	if err := e.authorize(&w.way, cand); err != nil {
		w.way.traceAcceptance(err)
		return nil, err
	}
	l, err := w.send(ctx, cand, a.Times)
	if err != nil {
		if w.way.traceAcceptance(err); reached(err) && !tunnel.WrongTunnel(err) {
			w.way.ask(cand.Cluster)
		}
		return nil, err
	}
	w.open = l
	err = l.awaitResponse()
	w.traceResponse(l, err)
	return &l.Try, err
}

// Release implements forward.Targets.
func (w *request) Release() { w.open.close() }

// Failed implements forward.Targets.
func (w *request) Failed(cand balance.Candidate, err error) (denied, late bool) {
	return w.way.denials.note(cand.Cluster, err), w.s.e.late(cand, err)
}

// Exhausted implements forward.Targets.
func (w *request) Exhausted(last error) error {
	return fmt.Errorf("%w: %w", errNoTarget, w.way.denials.cause(cmp.Or(last, errNoTarget0)))
}
