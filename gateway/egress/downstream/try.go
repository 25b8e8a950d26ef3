package downstream

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/egress/forward"
	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// try is one try of a request at one cluster.
type try struct {
	forward.Try
	r            *request
	up           upstream.Conn
	exchange     httpproxy.Exchange
	stream       *httpproxy.StreamExchange // nil unless the try has a stream of its own
	streamMemory httpproxy.StreamExchange  // saves stream an allocation
	link         *link                     // nil unless it goes on one
	stopTimeout  context.CancelFunc        // nil unless the rule has a BackendTimeout
	ctx          context.Context           // ends the try; nil until it has started
	account      *resilience.Request
	grant        inflight.Grant
	placement    inflight.Placement
	after        time.Duration // from the request's beginning to its own
	// accepted says that a pod has accepted it, and timed that its time has been counted.
	accepted, timed atomic.Bool
}

// hold keeps the try under review until it is closed, and gives a request to a pod of this cluster the
// caller header if the service asks for it, and else none.
func (t *try) hold() error {
	b, caller := t.r.b, t.r.search.Caller
	err := b.s.srv.deps.Calls.Hold(&t.grant)
	switch tbl := b.s.srv.deps.Table(); {
	case err != nil:
		return err
	case t.Stream == nil && tbl.Access[b.port.Service].CallerHeader():
		t.exchange = httpproxy.Stamp(t.exchange, tbl.Self, caller)
	case t.Stream == nil:
		t.exchange = httpproxy.Unstamp(t.exchange, t.r.req.Head)
	case t.link != nil:
		t.Stream.SetCaller(caller) // it was opened for an earlier request
	}
	return nil
}

// start sends the request on the try's exchange.
func (t *try) start(limits httpproxy.Limits) {
	limits.Cluster, limits.Failures = t, t.r.search.Route.FailureCodes
	if t.Stream == nil {
		limits.Pacer, limits.Port = t.r.b.s.srv.pacer, &t.r.b.port
	}
	t.ctx = t.r.ctx
	if d := t.r.backendTimeout(); d > 0 {
		t.ctx, t.stopTimeout = context.WithTimeoutCause(t.ctx, d, backendTimeoutError(d))
	}
	t.Try.Try = t.r.req.Send(t.ctx, t.exchange, limits)
}

func (t *try) started() bool { return t.Try.Try != nil }

// awaitResponse waits for the head of the response, and notes which pod has got the request.
func (t *try) awaitResponse() (err error) {
	t.accepted.Store(true)
	if t.First, err = t.Response(); err == nil {
		t.timeAnswer()
	}
	if t.up.Pooled != nil {
		t.Pod = t.up.Pooled.Choice
	} else if t.stream != nil {
		t.Pod = t.stream.Choice()
	}
	switch {
	case t.Stream == nil:
	case err != nil && upstream.Denied(t.Stream.Cut()):
		return tunnel.ErrDenied
	case err == nil && !t.Stream.Stay():
		return tunnel.ErrSuspect
	}
	return err
}

// close gives back all that the try has taken.
func (t *try) close() {
	b := t.r.b
	t.grant.Release()
	if t.accepted.Load() {
		t.blame()
	}
	if t.started() {
		t.Close()
	} else if t.exchange != nil {
		t.exchange.Close(httpproxy.Result{})
	}
	if t.stopTimeout != nil {
		t.stopTimeout()
	}
	if t.stream != nil && t.First.Head != nil {
		b.own.note(t.Stream)
		b.usual.note(t.Stream)
	}
	if t.account != nil {
		t.account.Tell(degraded.Void) // unless the try has told more
		t.account.Done()
	}
	if t.up.Pooled != nil {
		b.s.srv.deps.Recorder.Ports().Give(b.port)
	}
	if t.link == nil {
		t.up.Attempt.Ended(resilience.Nobodys) // its request is judged by itself
	}
}

// Tell implements httpproxy.Judge.
func (t *try) Tell(o degraded.Outcome) {
	if o == degraded.Failed && forward.CutOff(t.Stream) {
		o = degraded.Declined
	}
	if t.account.Sampled() {
		t.account.Excuse(t.r.search.Queued + t.up.Lag(t.r.search.Connector))
	}
	if t.account.Tell(o); o == degraded.Abandoned {
		if t.accepted.Load() && !t.timed.Load() && t.waited() >= degraded.Impatient {
			t.timeSilence()
		}
		t.r.abandon(t.Cluster)
	}
}

// Excuse implements httpproxy.Judge.
func (t *try) Excuse(d time.Duration) { t.account.Excuse(d) }

// Revoke implements inflight.Revocable.
func (t *try) Revoke(cause error) {
	if why, forbidden := errors.AsType[*table.Forbidden](cause); forbidden && t.Stream != nil && why.Port == t.grant.Port {
		t.Stream.Reset(cause) // a request that may be repeated goes on to another cluster
		return
	}
	t.r.req.Cancel(revokedError(cause))
}

// Quiet implements inflight.Evictable.
func (t *try) Quiet() time.Duration { return t.r.b.s.quiet() }

// Evict implements inflight.Evictable.
func (t *try) Evict() { t.exchange.Abort() }
