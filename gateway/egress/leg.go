package egress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/internal/forward"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// leg is one try of a request at one cluster. It goes on a stream of its own to a peer gateway, or to a pod
// of our own cluster from the pool. Where neither will do it goes on one of the session's links.
type leg struct {
	forward.Try
	s        *session
	exchange httpproxy.Exchange
	up       upstream
	stream   *httpproxy.StreamExchange // nil unless it goes on one
	link     *link                     // nil unless it goes on one
	grant    grant
	w        *request
	account  *resilience.Request
}

// Tell implements httpproxy.Judge.
func (l *leg) Tell(o degraded.Outcome) {
	if o == degraded.Failed && forward.CutOff(l.Stream) {
		o = degraded.Declined
	}
	if l.account.Tell(o); o == degraded.Abandoned {
		l.w.abandon(l.Cluster)
	}
}

// revoke implements revocable.
func (l *leg) revoke() { l.w.req.Cancel(forbiddenError(maybeSeen)) }

// hold keeps the leg under review until it is closed, and gives a request to a pod of our own cluster the
// caller header if that is asked for.
func (w *request) hold(l *leg) error {
	l.w, l.grant = w, grant{to: destination{Port: w.s.port}, client: w.s.client.Addr(), stream: l.up.stream, call: l, caller: w.way.caller}
	t := w.s.e.hold(&l.grant)
	switch {
	case t == nil:
		return tunnel.ErrDenied
	case l.up.stream == nil && t.Access[w.s.port.Service].CallerHeader():
		l.exchange = httpproxy.Stamp(l.exchange, t.Self, w.way.caller)
	case l.up.stream != nil && l.link != nil:
		l.up.stream.SetCaller(w.way.caller) // it was opened for an earlier request
	}
	return nil
}

// close gives back all that the leg has taken.
func (l *leg) close() {
	l.s.e.release(&l.grant)
	if l.Try.Try != nil {
		l.Close()
	} else if l.exchange != nil {
		l.exchange.Close(httpproxy.Result{})
	}
	if l.stream != nil && l.First.Head != nil {
		l.s.own.note(l.up.stream)
		l.s.usual.note(l.up.stream)
	}
	if l.account != nil {
		l.account.Tell(degraded.Void) // if no try has told more
		l.account.Done()
	}
	if l.up.pooled != nil {
		l.s.e.deps.Recorder.Ports().Give(l.s.port)
	}
	if l.link == nil {
		l.up.attempt.Ended(resilience.Nobodys) // its request is judged by itself
	}
}

// awaitResponse waits for the head of the response, and notes which pod has got the request.
func (l *leg) awaitResponse() (err error) {
	l.First, err = l.Response()
	if l.up.pooled != nil {
		l.Pod = l.up.pooled.Choice
	} else if l.stream != nil {
		l.Pod = l.stream.Choice()
	}
	switch {
	case l.Stream == nil:
	case err != nil && denied(l.Stream.Cut()):
		return tunnel.ErrDenied
	case err == nil && !l.Stream.Stay():
		return tunnel.ErrSuspect
	}
	return err
}

// dedicatedFor is how long it is remembered that a gateway takes no request streams for a service.
const dedicatedFor = 10 * time.Second

type dedicatedKey struct {
	port    federation.ServicePort
	gateway tunnel.Key
}

// needsDedicated says whether a peer wants a connection for each client: it is of an earlier release, or
// the service's pods want the PROXY protocol.
func needsDedicated(err error) bool {
	nack, refused := errors.AsType[*tunnel.NackError](err)
	return refused && nack.Reason == tunnel.Dedicated || errors.Is(err, tunnel.ErrHTTPUnsupported)
}

// send sends the request to a candidate, and returns once that has accepted it. A *forward.LostError says that a
// pod may have got the request nevertheless.
func (w *request) send(ctx context.Context, cand balance.Candidate, times time.Duration) (*leg, error) {
	if cand.Local {
		if w.way.table.Served[w.s.port].ProxyProtocol {
			return w.sendOnLink(ctx, cand, times)
		}
		return w.sendAlone(ctx, cand, times)
	}
	key, dedicated := dedicatedKey{w.s.port, keyOf(cand)}, &w.s.e.front.dedicated
	old, _ := w.s.find(cand.Cluster)
	if _, known := dedicated.Load(key); known || old != nil && !old.goes() {
		return w.sendOnLink(ctx, cand, times)
	}
	l, err := w.sendAlone(ctx, cand, times)
	_, lost := errors.AsType[*forward.LostError](err)
	switch {
	case needsDedicated(err):
		if _, known := dedicated.LoadOrStore(key, struct{}{}); !known {
			time.AfterFunc(dedicatedFor, func() { dedicated.Delete(key) })
		}
	case err == nil && old != nil:
		old.Retire()
		return l, nil
	case old == nil || lost:
		return l, err
	}
	return w.sendOnLink(ctx, cand, times)
}

// limits are those of a try that begins now.
func (w *request) limits(cand balance.Candidate) httpproxy.Limits {
	e := w.s.e
	limits := httpproxy.Limits{PerTry: cmp.Or(w.way.route.HTTP.PerTryTimeout, e.cfg.ResponseTimeout), Fair: e.cfg.AttemptSlack}
	if deadline, bounded := w.ctx.Deadline(); bounded {
		limits.Deadline = max(time.Until(deadline), 1)
	}
	if limits.Timeout() > 0 {
		if p := e.deps.Paths.Path(keyOf(cand)); p != nil {
			limits.Fair += 2 * p.RTT()
		}
	}
	return limits
}

// sendAlone sends the request on a stream of its own, or to a pod of our own cluster.
//
// It follows OPEN at once if it can be sent twice, or if its client has kept the connection and would not wait
// at a plain Service either. A connection's first POST waits for the acceptance, and so survives the loss of
// a region that nobody has noticed yet.
func (w *request) sendAlone(ctx context.Context, cand balance.Candidate, times time.Duration) (*leg, error) {
	e, limits, began := w.s.e, w.limits(cand), time.Now()
	w.way.ahead = w.attempt.Repeatable || w.s.kept.Load()
	w.way.request = tunnel.HTTPRequest{Version: 1, Repeatable: w.attempt.Repeatable && !w.attempt.Stale, Timeout: limits.Timeout(), Avoid: w.attempt.Avoid}
	w.way.request.Complete = w.req.Small(httpproxy.MaxReplay)
	w.way.upload, w.way.download = w.s.expect(w.req.Size())
	if w.s.h2 {
		w.way.request.Version = 2
	}
	up, err := e.attempt(ctx, &w.way, cand, times)
	if w.way.request = (tunnel.HTTPRequest{}); err != nil {
		return nil, err
	}
	l := &leg{s: w.s, Try: forward.Try{Cluster: cand.Cluster, Stream: up.stream}, up: up}
	limits.Unaccepted = up.patience > 0
	if err = w.begin(l, limits); up.patience > 0 {
		err = w.awaitAcceptance(ctx, cand, l, err)
	}
	if err != nil {
		l.close()
		return nil, err
	}
	if l.up.stream != nil && !w.call.MayRetry() {
		l.up.stream.Stay() // if it has just been moved, its response says so
	}
	w.s.accepted(cand, time.Since(began))
	return l, nil
}

// begin starts the try on what attempt has returned.
func (w *request) begin(l *leg, limits httpproxy.Limits) (err error) {
	if l.up.pooled != nil {
		l.exchange, limits.Pod = l.up.pooled, l.up.pooled
		w.s.e.deps.Recorder.Ports().Take(w.s.port)
	} else {
		conn, err := l.up.stream.Conn()
		if err != nil {
			return httpproxy.ErrUnprocessed
		}
		l.stream = httpproxy.NewStreamExchange(conn, w.req.Head)
		l.exchange = w.s.paced(w.ctx, l.stream)
	}
	if err = w.hold(l); err != nil {
		return err
	}
	if l.account, err = l.up.attempt.Request(); err != nil {
		return err
	}
	limits.Cluster = l
	l.Try.Try = w.req.Send(w.ctx, l.exchange, limits)
	return nil
}

// awaitAcceptance waits for the answer to an OPEN that the request has followed at once, unless begin has
// failed. What cannot be sent twice waits for as long as its tunnel lives.
func (w *request) awaitAcceptance(ctx context.Context, cand balance.Candidate, l *leg, failed error) error {
	e, stream := w.s.e, l.up.stream
	if failed != nil && l.stream != nil {
		l.up.attempt.Refused(resilience.Nobodys)
		return failed
	}
	_, err := e.answer(ctx, l.up, nil)
	if errors.Is(err, errSilence) && !w.attempt.Repeatable {
		budget, cancel := context.WithDeadlineCause(ctx, w.attempt.Until, errBudget)
		defer cancel()
		err = stream.Await(budget)
	}
	if !needsDedicated(err) {
		e.deps.Recorder.Attempt(cand.Cluster, outcome(err))
	}
	if err == nil {
		l.up.attempt.Accepted()
		return failed
	}
	nack, refused := errors.AsType[*tunnel.NackError](err)
	if refused && nack.Reason == tunnel.Expired { // it was too late there, which another round can mend
		err = fmt.Errorf("%w: %w", errSilence, err)
	}
	e.refused(ctx, l.up.attempt, cand, err)
	switch {
	case refused || l.Try.Try == nil:
		return err
	case l.TimedOut():
		return forward.Lost(cand.Cluster, httpproxy.ErrTimeout)
	}
	return forward.Lost(cand.Cluster, fmt.Errorf("its gateway has not answered: %w", err))
}

// sendOnLink sends the request on the session's own connection to a pod of the candidate's cluster.
func (w *request) sendOnLink(ctx context.Context, cand balance.Candidate, times time.Duration) (*leg, error) {
	w.way.ahead = w.attempt.Repeatable && !w.attempt.Stale && w.req.Small(w.s.e.cfg.MaxEarly)
	for tries := 0; ; tries++ {
		link, err := w.s.reach(ctx, &w.way, cand, times)
		if err != nil {
			return nil, err
		}
		l, err := w.useLink(ctx, link)
		if err == nil || ctx.Err() != nil || tries == forward.MaxResends || forward.Spent(err) || denied(err) {
			return l, err
		}
		if !errors.Is(err, httpproxy.ErrUnprocessed) && !w.stays(cand.Cluster) {
			return nil, err
		}
	}
}

func (w *request) useLink(ctx context.Context, link *link) (l *leg, err error) {
	w.rec.Cluster, w.rec.Gateway = link.cand.Cluster, link.cand.Gateway.Instance
	if !w.way.ahead {
		if err := link.accepted(ctx); err != nil {
			return nil, err
		}
	}
	l = &leg{s: w.s, Try: forward.Try{Cluster: link.cand.Cluster, Stream: link.up.stream}, up: link.up, link: link}
	if l.exchange = link.Open(); l.exchange == nil { // it has ended meanwhile
		return nil, cmp.Or(link.accepted(ctx), httpproxy.ErrUnprocessed)
	}
	if !link.cand.Local {
		l.exchange = w.s.paced(w.ctx, l.exchange)
	}
	if err = w.hold(l); err == nil {
		l.account, err = w.s.e.target(w.s.port, l.Cluster).BeginRequestCall(w.s.e.callAt(&w.way, l.Cluster), !link.begun.Swap(true))
	}
	if err == nil {
		limits := w.limits(link.cand)
		limits.Cluster = l
		l.Try.Try = w.req.Send(w.ctx, l.exchange, limits)
		if err = link.accepted(ctx); errors.Is(err, errSilence) {
			err = forward.Lost(l.Cluster, fmt.Errorf("its gateway has not answered: %w", err))
		}
	}
	if err != nil {
		l.close()
		return nil, err
	}
	w.s.leadsTo(link.cand)
	return l, nil
}

// stays says whether an older link takes a request whose new one was refused.
func (w *request) stays(c federation.ClusterName) bool {
	old, _ := w.s.find(c)
	if old == nil {
		return false
	}
	old.renewIn(w.s.e.cfg.LinkAge) // or each request would be refused first
	w.way.ahead = false            // a link whose gateway goes is left all the same, and shall be for an accepted one
	return true
}
