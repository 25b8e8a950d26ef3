package downstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/gateway/egress/forward"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// send sends the request to a candidate, and returns once that has accepted it. A *forward.LostError says that a
// pod may have got the request nevertheless.
func (r *request) send(ctx context.Context, cand balance.Candidate) (*try, error) {
	if cand.Local {
		if r.search.Table.Served[r.b.port].ProxyProtocol {
			return r.sendOnLink(ctx, cand)
		}
		return r.sendAlone(ctx, cand)
	}
	dedicated := &r.b.s.srv.dedicated
	old, _ := r.b.find(cand.Cluster)
	if dedicated.has(r.b.port, cand) || old != nil && !old.due() {
		return r.sendOnLink(ctx, cand)
	}
	t, err := r.sendAlone(ctx, cand)
	_, lost := errors.AsType[*forward.LostError](err)
	switch {
	case upstream.NeedsDedicated(err):
		dedicated.add(r.b.port, cand)
	case err == nil && old != nil:
		old.Retire()
		return t, nil
	case old == nil || lost:
		return t, err
	}
	return r.sendOnLink(ctx, cand)
}

// sendAlone sends the request on a stream of its own, or to a pod of this cluster from the pool.
//
// The request follows OPEN at once if it can be sent twice, or if its client has kept the connection and would not wait
// at a plain Service either. A connection's first write waits for the acceptance, and so survives the loss of
// a region that has not been noticed yet. Without another target, that is not worth a slow link's round trip.
func (r *request) sendAlone(ctx context.Context, cand balance.Candidate) (*try, error) {
	s, search, limits := r.b.s, &r.search, r.limits(cand)
	search.Ahead = r.attempt.Repeatable || s.kept.Load() || search.SoleAndSlow(cand)
	search.Request = tunnel.HTTPRequest{Version: 1, Repeatable: r.attempt.Repeatable && !r.attempt.Stale, Fresh: r.attempt.Stale,
		Timeout: limits.Timeout(), Avoid: r.attempt.Avoid}
	if s.h2 {
		search.Request.Version = 2
	}
	if !cand.Local {
		search.Request.Complete = r.req.Small(httpproxy.MaxReplay)
		search.Upload, search.Download = r.b.expect(r.req.Size())
	}
	up, err := search.Attempt(ctx, cand, r.attempt.Times)
	if err != nil {
		return nil, err
	}
	t := r.newTry(cand, up)
	limits.Unaccepted = up.Pending()
	if err = t.begin(limits); up.Pending() {
		err = t.awaitAcceptance(ctx, cand, err)
	}
	if err != nil {
		t.close()
		return nil, err
	}
	if t.Stream != nil && (!r.call.MayEverRetry() || r.req.IsWrite()) {
		t.Stream.Stay() // if it has just been moved, its response says so
	}
	s.connected(r.b, time.Since(r.began)-r.sentAfter)
	s.sentTo(r.b.port, cand)
	return t, nil
}

// begin starts a try that has no link.
func (t *try) begin(limits httpproxy.Limits) (err error) {
	r, s := t.r, t.r.b.s
	if t.up.Pooled != nil {
		t.exchange, limits.Pod = t.up.Pooled, t.up.Pooled
		s.srv.deps.Recorder.Ports().Take(r.b.port)
	} else {
		conn, err := t.Stream.Conn()
		if err != nil {
			return httpproxy.ErrUnprocessed
		}
		t.stream = t.streamMemory.Begin(conn, r.req.Head)
		t.exchange = s.paced(r.ctx, t.stream)
	}
	if err = t.hold(); err != nil {
		return err
	}
	if t.account, err = t.up.Attempt.Request(); err != nil {
		return err
	}
	t.start(limits)
	return nil
}

// awaitAcceptance waits for the answer to an OPEN that the request has followed at once. failed is what begin has
// returned. A request that cannot be sent twice waits for as long as its tunnel lives.
func (t *try) awaitAcceptance(ctx context.Context, cand balance.Candidate, failed error) error {
	r, connector := t.r, t.r.search.Connector
	if failed != nil && t.stream != nil {
		t.up.Attempt.Refused(resilience.Nobodys)
		return failed
	}
	err := t.up.Await(ctx)
	if errors.Is(err, upstream.ErrNoAnswer) && !r.call.Portable() {
		budget, cancel := context.WithDeadlineCause(ctx, r.attempt.Until, upstream.ErrConnectBudget)
		defer cancel()
		err = t.up.Explain(t.Stream.Await(budget))
	}
	if connector.CountAttempt(cand, err); err == nil {
		t.up.Attempt.Accepted()
		return failed
	}
	_, refused := errors.AsType[*tunnel.NackError](err)
	connector.Refused(ctx, t.up.Attempt, cand, err)
	switch {
	case refused || !t.started():
		return err
	case t.TimedOut():
		return forward.Lost(cand.Cluster, httpproxy.ErrTimeout)
	case errors.Is(context.Cause(t.ctx), httpproxy.ErrTimeout):
		return forward.Lost(cand.Cluster, context.Cause(t.ctx))
	}
	return forward.Lost(cand.Cluster, fmt.Errorf("its gateway has not answered: %w", err))
}

// sendOnLink sends the request on the client's own connection to a pod of the candidate's cluster.
func (r *request) sendOnLink(ctx context.Context, cand balance.Candidate) (*try, error) {
	r.search.Ahead = r.attempt.Repeatable && !r.attempt.Stale && r.req.Small(r.b.s.srv.cfg.MaxEarly)
	for tries := 0; ; tries++ {
		l, err := r.b.link(ctx, &r.search, cand, r.attempt.Times)
		if err != nil {
			return nil, err
		}
		t, err := r.useLink(ctx, l)
		if err == nil || ctx.Err() != nil || tries == forward.MaxResends || forward.Spent(err) || upstream.Denied(err) || forbidden(err) {
			return t, err
		}
		if !errors.Is(err, httpproxy.ErrUnprocessed) && !r.fallBack(cand) {
			return nil, err
		}
	}
}

func (r *request) useLink(ctx context.Context, l *link) (t *try, err error) {
	r.rec.Cluster, r.rec.Gateway = l.cand.Cluster, l.cand.Gateway.Instance
	if !r.search.Ahead {
		if err := l.accepted(ctx); err != nil {
			return nil, err
		}
	}
	up := l.up
	if l.begun.Load() {
		up = up.Reused()
	}
	t = r.newTry(l.cand, up)
	if t.link, t.exchange = l, l.Open(); t.exchange == nil { // it has ended meanwhile
		return nil, cmp.Or(l.accepted(ctx), httpproxy.ErrUnprocessed)
	}
	if !l.cand.Local {
		t.exchange = r.b.s.paced(r.ctx, t.exchange)
	}
	if err = t.hold(); err == nil {
		t.account, err = r.search.Connector.Target(r.b.port, t.Cluster).BeginRequest(r.search.CallAt(t.Cluster), !l.begun.Swap(true))
	}
	if err == nil {
		t.start(r.limits(l.cand))
		if err = l.accepted(ctx); errors.Is(err, upstream.ErrNoAnswer) {
			err = forward.Lost(t.Cluster, fmt.Errorf("its gateway has not answered: %w", err))
		}
	}
	if err != nil {
		t.close()
		return nil, err
	}
	r.b.s.sentTo(r.b.port, l.cand)
	return t, nil
}

// fallBack says whether an older link takes a request whose new one was refused.
func (r *request) fallBack(cand balance.Candidate) bool {
	old, _ := r.b.find(cand.Cluster)
	if old == nil {
		return false
	}
	old.renewIn(r.b.s.srv.cfg.LinkAge) // or each request would be refused first
	r.search.Ahead = false             // a link to a draining gateway is still replaced, but only by an accepted one
	return true
}
