package downstream

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/egress/forward"
	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/affinity"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
)

// request is one request to a backend. It is the forward.Targets of its call.
type request struct {
	b      *backend
	req    *httpproxy.Request
	began  time.Time
	ctx    context.Context // the request's, with its deadline
	search upstream.Search
	rec    telemetry.Access
	call   forward.Call
	spoken callstats.Protocol // kept, because other goroutines must not read the head

	rule     *httprule.Rule // nil on a port without rules
	mirrors  *mirrors       // that have yet to be sent; nil is none
	mirrored bool           // it is itself a copy

	attempt   forward.Attempt        // the latest
	first     try                    // most requests have no other, and need no allocation for it
	open      *try                   // the latest that was accepted
	retried   *try                   // the latest whose retry has begun
	target    federation.ClusterName // has answered, or was tried last
	waited    time.Duration          // until then
	sentAfter time.Duration          // from the request's beginning to that of its latest try
	// counted says that it is among the port's calls, and abandoned that a degraded target has left it without an answer.
	counted, abandoned atomic.Bool
	// left says that its client has given up, whatever the target's state.
	left atomic.Bool
}

// serve is run, with a trace and with metrics.
func (r *request) serve() {
	defer r.sample().End()
	defer r.observe()
	r.b.requests.Opened(r.b.s.client.Addr())
	defer r.b.requests.Closed(r.b.s.client.Addr())
	r.run()
}

// run finds a target that answers, and relays the answer.
func (r *request) run() {
	srv, route := r.b.s.srv, &r.search.Route
	switch {
	case upstream.Shed(route):
		r.refuse(upstream.ErrShed)
		return
	case r.b.s.h2 && !srv.deps.Room.TakeStream(r.b.port.Service): // each of its streams may hold as much as a new client
		if !srv.deps.Room.Full() {
			srv.deps.Recorder.OverShare(r.b.port.Service)
		}
		r.refuse(upstream.ErrNoCapacity)
		return
	case r.b.s.h2:
		defer srv.deps.Room.GiveStream(r.b.port.Service)
	}
	r.ctx, r.spoken = r.req.Context(), r.protocol()
	if timeout := r.timeout(); timeout.after > 0 {
		var cancel context.CancelFunc
		r.ctx, cancel = context.WithTimeoutCause(r.ctx, timeout.after-r.search.Queued, timeout)
		defer cancel()
	}
	r.search.Counter, r.search.Protocol = r.b.requests, r.spoken
	r.search.Identify()
	r.call = forward.Call{Request: r.req, Targets: r,
		Policy: forward.Policy{Retries: route.HTTP.EffectiveRetries(), Affinity: route.Affinity, Budget: srv.cfg.ConnectBudget}}
	if r.mirrored {
		r.call.Policy.Retries = federation.HTTPRetries{}
	}
	if route.HTTP.NeedsSessions() {
		r.classify()
	}
	answer, held, err := r.call.Run(r.ctx)
	if err != nil {
		r.fail(err)
		return
	}
	r.mirror(false)
	if route.HTTP.Session.Cookie != "" && !held {
		r.pin(answer)
	}
	if r.responded(answer.Cluster, answer.First.Head.Status); held {
		r.count(true)
		r.req.Respond(answer.First)
	} else {
		r.relay(r.open)
	}
}

// timeout is the shortest of the policy's, the rule's, a mirror's, and a gRPC client's own.
func (r *request) timeout() timeoutError {
	timeout := timeoutError{r.search.Route.HTTP.Timeout, byPolicy}
	if r.rule != nil {
		timeout = timeout.orSooner(r.rule.Timeout, byRule)
	}
	if r.mirrored {
		timeout = timeout.orSooner(mirrorTimeout, byMirror)
	}
	return timeout.orSooner(r.req.Head.GRPCTimeout(), byClient)
}

// Offer implements forward.Targets.
func (r *request) Offer(ctx context.Context, round *forward.Round) {
	for ctx, cand := range r.search.Candidates(ctx) {
		if !round.Try(ctx, cand) {
			return
		}
	}
}

// Send implements forward.Targets.
func (r *request) Send(ctx context.Context, cand balance.Candidate, a forward.Attempt) (*forward.Try, error) {
	refusal := r.search.Authorize(cand)
	if refusal != nil && !upstream.Denied(refusal) { // a forbidden cluster uses up no retry
		return nil, refusal
	}
	if r.open != r.retried {
		r.retried, r.search.FailedAt = r.open, a.FailedAt
	}
	if r.attempt = a; a.Retry {
		r.search.Reached(cand.Cluster)
	}
	r.search.TraceAttempt(cand)
	if refusal != nil {
		r.traceRefusal(refusal)
		r.search.BlameRefusal(cand, refusal)
		return nil, refusal
	}
	r.sentAfter = time.Since(r.began)
	t, err := r.send(ctx, cand)
	if err != nil {
		r.blameUnaccepted(cand, err)
		if r.traceRefusal(err); upstream.MayHaveReached(err) && !tunnel.AskAgain(err) {
			r.search.Reached(cand.Cluster)
		}
		return nil, err
	}
	r.open = t
	err = t.awaitResponse()
	r.traceResponse(t, err)
	return &t.Try, err
}

// Release implements forward.Targets.
func (r *request) Release() { r.open.close() }

// Failed implements forward.Targets.
func (r *request) Failed(cand balance.Candidate, err error) (denied, late bool) {
	return r.search.Failed(cand, err)
}

// KeepsReads implements forward.Targets. A policy that sets retries says that any copy may answer a read.
func (r *request) KeepsReads(c federation.ClusterName) bool {
	return r.search.Route.HTTP.Retries == nil && r.search.HasWrites(c)
}

// Exhausted implements forward.Targets.
func (r *request) Exhausted(last error) error { return r.search.Exhausted(last) }

// relay sends an answer to the client. One that lasts may be evicted like a connection.
func (r *request) relay(t *try) {
	deps := &r.b.s.srv.deps
	if outcome := t.Result().Outcome; outcome != httpproxy.Unknown { // gRPC tells only at the end
		r.count(outcome == httpproxy.Failed)
	}
	if !t.First.End && t.link == nil {
		t.placement = inflight.Placement{Place: inflight.Place{Port: r.b.port, Cluster: t.Cluster}, Conn: t}
		deps.Closer.Add(&t.placement)
		defer t.placement.Remove()
	}
	if err := t.Relay(t.First); err != nil {
		deps.Log.Debug("response broken off", "service", r.b.port.String(), "error", err)
	}
	r.count(t.Result().Outcome == httpproxy.Failed)
	t.close()
}

// refuse answers a request for which no target is tried.
func (r *request) refuse(err error) {
	r.search.FailedBy = cmp.Or(r.search.FailedBy, upstream.SourceOf(err))
	r.req.Fail(ProxyError(&r.search.Route, err))
}

// fail answers a request that has got no answer, unless its client has gone.
func (r *request) fail(err error) {
	deps := &r.b.s.srv.deps
	deps.Log.Debug("request without an answer", "service", r.b.port.String(), "error", err)
	r.responded(r.rec.Cluster, 0)
	if r.rec.Cluster != r.search.Table.Self && deps.Paths.Isolated() {
		r.req.Reconnect() // the next connection may get a gateway that reaches a peer
	}
	timeout, _ := errors.AsType[timeoutError](err)
	if r.open != nil && (timeout.by == byClient || r.req.Summary().ClientGone) {
		r.abandon(r.open.Cluster)
	}
	if r.req.Context().Err() != nil {
		return
	}
	if timeout.by != byClient && !r.req.HalfClosed() && !upstream.Denied(err) {
		r.count(true)
		r.search.CountForbidden(err)
		r.search.CountShed()
	}
	r.refuse(err)
}

// noCPU is the response to a request that has waited too long for its start.
var noCPU = (&httpproxy.Error{Status: http.StatusServiceUnavailable, Type: "connection_limit_reached", Detail: upstream.ErrNoCPU.Error() + "; " + unseen}).Prepare()

// shed answers a request that there is no CPU time for. It is not among the port's calls, by which rollouts judge a cluster.
func (r *request) shed() {
	r.b.s.recorder.ShedForCPU(r.b.port, "")
	r.search.FailedBy = table.SourceGateway
	r.req.Fail(noCPU)
	r.answered()
}

// classify applies what the service's owner has declared: which calls are reads, and which belong to one user.
func (r *request) classify() {
	route := &r.search.Route
	if reads := route.HTTP.Reads; reads != nil && r.req.DeclareRead(reads.Calls) {
		if r.search.Kind.Write = false; r.call.Policy.Retries.Attempts > 0 {
			r.search.Read = r.req
		}
	}
	user := affinity.Of(route, r.req.Head, r.search.Client.Addr())
	r.search.SetSession(user)
	r.call.Policy.Affinity = route.Affinity
	r.req.EditRequest(user.Hide)
}

// pin has the client's cookies name the pod that answers.
func (r *request) pin(answer *forward.Try) {
	pod := answer.Pod.Pod
	if answer.Pod.Detour {
		pod = 0
	}
	r.req.EditResponse(&affinity.Answer{Session: r.search.Session, Route: &r.search.Route, Method: r.req.Head.Method,
		Cluster: answer.Cluster, Pod: pod, Retried: r.retried != nil, AppCookies: &r.b.s.srv.appCookies})
}

// newTry never returns the same try twice: a review may still hold one that has been closed.
func (r *request) newTry(cand balance.Candidate, up upstream.Conn) *try {
	t := &r.first
	if t.r != nil {
		t = new(try)
	}
	t.r, t.up, t.Cluster, t.Stream, t.after = r, up, cand.Cluster, up.Stream, r.sentAfter
	t.grant = inflight.Grant{Call: r.search.Call(cand), Client: r.b.s.client.Addr(), Stream: t.Stream, Holder: t}
	return t
}

// limits are those of a try that begins now.
func (r *request) limits(cand balance.Candidate) httpproxy.Limits {
	cfg := &r.b.s.srv.cfg
	limits := httpproxy.Limits{PerTry: cmp.Or(r.search.Route.HTTP.PerTryTimeout, cfg.ResponseTimeout), Fair: cfg.AttemptSlack}
	if deadline, bounded := r.ctx.Deadline(); bounded {
		limits.Deadline = max(time.Until(deadline), 1)
	}
	if d := r.backendTimeout(); d > 0 && (limits.Deadline == 0 || d < limits.Deadline) {
		limits.Deadline = d
	}
	if limits.Timeout() > 0 {
		limits.Fair += r.search.Queued + r.search.Connector.Lag(cand)
		if p := r.search.Connector.Path(cand); p != nil {
			limits.Fair += 2 * p.RTT()
		}
	}
	return limits
}

// backendTimeout bounds a try to the end of its response; 0 is no bound.
func (r *request) backendTimeout() time.Duration {
	if r.rule == nil {
		return 0
	}
	return r.rule.BackendTimeout
}
