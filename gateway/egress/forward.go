package egress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// maxResends is how often a request that no pod has processed is sent to the same candidate again.
const maxResends = 3

// backoff bounds the wait before a second round. Like an attempt's timeout it doubles with each round in
// which no pod has got the request, up to maxTimes.
const backoff, maxTimes = 25 * time.Millisecond, 32

// lostError is the end of a request that an endpoint may have seen.
type lostError struct {
	cluster federation.ClusterName
	cause   error
}

func (e *lostError) Error() string {
	cause := e.cause.Error()
	if errors.Is(e.cause, httpproxy.ErrUnprocessed) {
		return fmt.Sprintf("a pod in cluster %s has refused the request unread, and the gateway keeps too little of it to send it again", e.cluster)
	}
	if errors.Is(e.cause, tunnel.ErrReset) {
		cause = "the connection was reset"
	}
	return fmt.Sprintf("the request was sent to cluster %s and may have been processed, but %s", e.cluster, cause)
}

func (e *lostError) Unwrap() error { return e.cause }

// clusterError is why a cluster has not taken a request.
type clusterError struct {
	cluster federation.ClusterName
	cause   error
}

func (e *clusterError) Error() string { return string(e.cluster) + ": " + e.cause.Error() }
func (e *clusterError) Unwrap() error { return e.cause }

// forward is one request's way to an answer.
type forward struct {
	s   *session
	req *httpproxy.Request
	ctx context.Context // the request's, with its deadline
	way search
	rec telemetry.Access

	retries    federation.HTTPRetries
	repeatable bool
	giveUp     time.Time // when the search for a cluster that accepts the next try ends
	stale      bool      // it has met a connection that was closing

	sends    int            // tries that a pod may have seen
	another  bool           // the last one's cluster has another pod to try
	failures []failure      // of those tries
	held     httpproxy.Part // a failure that is the answer if nothing better comes
	heldFrom federation.ClusterName
	lost     error // the last time that an endpoint may have seen it, in vain

	target federation.ClusterName // has answered, or was tried last
}

// handle finds a request's target, and another one if it may.
func (s *session) handle(req *httpproxy.Request) {
	e, began := s.e, time.Now()
	call := s.traceRequest(req)
	defer call.End()
	table := e.deps.Table()
	route, ok := table.Routes[s.port]
	if err := s.refusal(ok, shed(route)); err != nil {
		req.Fail(proxyError(route, err))
		s.requests.Observe(table, endedRequest(req, began))
		return
	}
	ctx, cancel := withDeadline(req, route.HTTP.Timeout)
	defer cancel()
	w := &forward{s: s, req: req, ctx: ctx, retries: route.HTTP.EffectiveRetries()}
	w.repeatable = w.retries.Attempts > 0 && req.Repeatable()
	w.way = search{egress: e, table: table, route: route, rec: &w.rec, client: s.client, caller: e.identify(table, &route, s.client), call: call}
	defer w.observe(began)
	answer, err := w.run()
	switch {
	case answer != nil:
		w.count(answer.cluster, answer.first.Head.Status)
		w.relay(answer)
	case w.held.Head != nil && ctx.Err() == nil:
		w.count(w.heldFrom, w.held.Head.Status)
		w.settle(nil)
		req.Respond(w.held)
	default:
		w.settle(nil)
		w.fail(cmp.Or(context.Cause(ctx), w.lost, err))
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

func (w *forward) count(c federation.ClusterName, status int) {
	w.s.e.deps.Recorder.Calls().Served(w.s.port)
	w.responded(c, status)
}

// fail answers a request that has got no answer, unless its client has gone.
func (w *forward) fail(err error) {
	e := w.s.e
	e.deps.Log.Debug("request without an answer", "service", w.s.service, "error", err)
	w.responded(w.rec.Cluster, 0)
	if w.req.Context().Err() != nil {
		return
	}
	if timeout, _ := errors.AsType[requestTimeout](err); timeout.by != byClient && !w.req.HalfClosed() && !denied(err) {
		e.deps.Recorder.Calls().Failed(w.s.port)
		e.forbidden(w.way.route, err)
	}
	w.req.Fail(proxyError(w.way.route, err))
}

// relay sends an answer to the client. One that lasts is retired like a connection.
func (w *forward) relay(answer *leg) {
	known := answer.Result().Outcome != httpproxy.Unknown // gRPC tells only at the end
	if known {
		w.settle(answer)
	}
	if !answer.first.End && answer.link == nil {
		defer w.s.e.carries(&carried{port: w.s.port, cluster: answer.cluster, quiet: w.s.quiet, cut: answer.exchange.Abort})()
	}
	if err := answer.Relay(answer.first); err != nil {
		w.s.e.deps.Log.Debug("response broken off", "service", w.s.service, "error", err)
	}
	if !known {
		w.settle(answer)
	}
	answer.close()
}

// run goes through the candidates until there is an answer. As for connections, those
// that were merely late are tried again with more patience.
func (w *forward) run() (*leg, error) {
	w.giveUp = time.Now().Add(w.s.e.cfg.ConnectBudget)
	for times := time.Duration(1); ; {
		sends := w.sends
		answer, again, err := w.round(w.ctx, times)
		if answer != nil || !again {
			return answer, err
		}
		if w.sends == sends {
			times = min(2*times, maxTimes)
		}
		if w.sends > 0 { // what is asked again is not asked at once
			pause(w.ctx, min(times*rand.N(backoff), time.Until(w.giveUp))) //nolint:gosec // jitter
		}
		if w.over(w.ctx) {
			return nil, err
		}
	}
}

// over says whether no further try may begin.
func (w *forward) over(ctx context.Context) bool {
	return ctx.Err() != nil || time.Until(w.giveUp) <= 0
}

// round tries each cluster once, and a second pod there if it has one. again says that another round may help.
func (w *forward) round(ctx context.Context, times time.Duration) (answer *leg, again bool, err error) {
	e := w.s.e
	last, sends, wait := errNoTarget0, w.sends, patient{e: e}
	defer wait.over()
	var had []federation.ClusterName // clusters that have failed it: another of their gateways leads to the same endpoints
	for cand := range wait.candidates(e.input(&w.way)) {
		if ctx = wait.turn(ctx); w.over(ctx) {
			break
		}
		if slices.Contains(had, cand.Cluster) || w.way.denials.has(cand.Cluster) {
			continue
		}
		before := w.sends
		answer, more, err := w.try(ctx, cand, times)
		if more && w.sends > before && w.another {
			answer, more, err = w.try(ctx, cand, times)
		}
		if !more {
			return answer, false, err
		}
		if w.sends > before {
			had = append(had, cand.Cluster)
		}
		if w.way.denials.note(cand.Cluster, err) {
			continue
		}
		if err != nil {
			last = &clusterError{cand.Cluster, err}
		}
		again = again || w.sends > 0 && !spent(err) || e.late(cand, err)
	}
	if w.held.Head != nil && w.sends == sends {
		again = false // whoever has an answer waits for nobody who may give a better one
	}
	return nil, again, fmt.Errorf("%w: %w", errNoTarget, w.way.denials.cause(last))
}

// spent says that a target gets no more for now: it takes seconds until that changes.
func spent(err error) bool {
	return errors.Is(err, resilience.ErrBudget) || errors.Is(err, resilience.ErrFull)
}

// try sends the request to one candidate's cluster. more says that another try may follow.
func (w *forward) try(ctx context.Context, cand balance.Candidate, times time.Duration) (answer *leg, more bool, err error) {
	if why := w.s.e.deps.Permits(w.s.port, cand.Cluster); why != nil { // a link may be older than the rule
		w.s.e.deps.Recorder.Forbidden(telemetry.Egress, why)
		return nil, true, why
	}
	if err := w.s.e.authorize(&w.way, cand); err != nil {
		w.way.traceAttempt(cand)
		w.way.traceAcceptance(err)
		return nil, true, err
	}
	for resends := 0; ; resends++ {
		w.way.traceAttempt(cand)
		l, err := w.send(ctx, cand, times)
		if err != nil {
			w.way.traceAcceptance(err)
		}
		if tunnel.WrongTunnel(err) && !w.over(ctx) {
			continue
		}
		if err != nil {
			return nil, w.mayGoOn(cand, err), err
		}
		if l.first, err = l.Response(); err != nil && l.up.stream != nil && denied(l.up.stream.Cut()) {
			err = tunnel.ErrDenied
		} else if err == nil && l.up.stream != nil && !l.up.stream.Stay() {
			err = tunnel.ErrSuspect
		}
		if w.traceResponse(l, err); err == nil {
			return w.judge(l)
		}
		w.close(l)
		if !w.resends(err) {
			w.lost = &lostError{l.cluster, err}
			return nil, w.mayRetry() && w.backOff(l), w.lost
		}
		if resends == maxResends || ctx.Err() != nil {
			return nil, true, err
		}
	}
}

// resends says whether a try that has ended with err is made again without counting as a retry. After a
// connection that was closing that happens once: the request itself may be what ends connections.
func (w *forward) resends(err error) bool {
	firstStale := errors.Is(err, httpproxy.ErrStale) && w.repeatable && !w.stale && !w.req.HalfClosed()
	w.stale = w.stale || firstStale
	return (firstStale || errors.Is(err, httpproxy.ErrUnprocessed)) && w.req.Replayable()
}

// mayGoOn says whether another candidate may be tried after one has not accepted.
func (w *forward) mayGoOn(cand balance.Candidate, err error) bool {
	if reached(err) {
		w.way.ask(cand.Cluster)
	}
	if lost, ok := errors.AsType[*lostError](err); ok {
		w.lost = lost
		return w.repeatable && w.req.Replayable()
	}
	return w.req.Replayable()
}

// mayRetry says whether the policy allows another try after one that a pod may have seen.
func (w *forward) mayRetry() bool {
	return w.repeatable && w.sends < w.retries.Attempts && w.ctx.Err() == nil && w.req.Replayable() && !w.req.HalfClosed()
}

// backOff counts a failed try, and waits as the policy says. It returns false if there is no time for another.
func (w *forward) backOff(l *leg) bool {
	w.sends++
	w.way.ask(l.cluster)
	if w.retries.Backoff > 0 {
		pause(w.ctx, w.retries.Backoff+rand.N(w.retries.Backoff/4+1)) //nolint:gosec // jitter
	}
	w.giveUp = time.Now().Add(w.s.e.cfg.ConnectBudget)
	return w.ctx.Err() == nil
}

// judge says whether an answer is the client's, or another pod shall be asked.
func (w *forward) judge(l *leg) (answer *leg, more bool, err error) {
	head := l.first.Head
	if !slices.Contains(w.retries.Codes, head.Status) || !w.mayRetry() || head.AsksToWait() || w.way.route.Affinity { // with affinity no other pod knows the client
		return l, false, nil
	}
	held, whole, err := l.Hold(l.first)
	switch {
	case err != nil:
		w.lost = &lostError{l.cluster, fmt.Errorf("its response with status %d has not ended", head.Status)}
	case whole:
		w.held, w.heldFrom = held, l.cluster
	default:
		l.first = held
		return l, false, nil
	}
	w.close(l)
	return nil, w.req.Replayable() && w.backOff(l), nil
}
