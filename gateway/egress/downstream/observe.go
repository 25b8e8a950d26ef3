package downstream

import (
	"cmp"
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/gateway/egress/forward"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tracing"
	"github.com/causeway-mesh/causeway/gateway/upstream"
)

func (r *request) protocol() callstats.Protocol {
	if r.req.GRPC() {
		return callstats.GRPC
	}
	return callstats.HTTP
}

// responded counts the head of a cluster's response; status 0 is that none has come.
func (r *request) responded(c federation.ClusterName, status int) {
	r.target, r.waited = c, time.Since(r.began)
	if promised := r.search.Route.Promise; promised > 0 {
		r.b.calls.Responded(r.waited, promised)
	}
	r.b.requests.Responded(r.search.Table, c, r.spoken, status)
}

// count enters the request among the port's calls, once.
func (r *request) count(failed bool) {
	if !r.counted.Swap(true) {
		r.b.calls.Count(failed)
	}
}

// abandon notes that the client has given up on a cluster. That is a failure only if the cluster is degraded:
// some clients always leave early. Any goroutine may call it.
func (r *request) abandon(c federation.ClusterName) {
	waited := time.Since(r.began)
	if waited < degraded.Impatient {
		return
	}
	if deps, at := &r.b.s.srv.deps, c; !r.left.Swap(true) {
		if waited-deps.Room.Lag() < degraded.Impatient { // drains and rollouts must not hold our own lateness against the cluster
			at = ""
		}
		r.b.requests.Left(deps.Table(), callstats.Result{Cluster: at, Protocol: r.spoken, Waited: waited, Client: r.b.s.client.Addr()})
	}
	if r.search.Connector.Target(r.b.port, c).Ill() {
		r.abandoned.Store(true)
		r.count(true)
	}
}

// observe counts the request at its end.
func (r *request) observe() {
	sent := r.req.Summary()
	ended := callstats.Result{Cluster: r.target, Protocol: r.protocol(), Status: sent.Status, GRPCStatus: sent.GRPCStatus,
		End: callstats.Failure, Duration: r.search.Queued + time.Since(r.began), TraceID: r.search.Trace.TraceID()}
	if !r.mirrored { // its caller does not depend on a mirror
		ended.Client = r.b.s.client.Addr()
	}
	ended.AccessDenied, ended.Write, ended.FailedBy = isDeniedError(sent.Own), r.search.Kind.Write, r.failedBy(&sent)
	ended.Own, ended.Failure = sent.Own != nil, r.failure(&sent, ended.FailedBy)
	objectives := r.search.Route.Degraded.Objectives
	ended.Waited, ended.Late, ended.Left = r.waited, objectives.Responses && r.waited > objectives.LatencyP99, r.left.Load()
	switch {
	case r.abandoned.Load():
	case sent.Complete:
		ended.End = callstats.Success
	case sent.ClientGone:
		ended.End = callstats.Canceled
	}
	r.b.requests.Observe(r.search.Table, ended)
}

// sample starts the request's trace. The result is nil for most requests.
func (r *request) sample() *tracing.Call {
	s := r.b.s
	from := tracing.Origin{Side: telemetry.Egress, Service: r.b.port, Client: s.client}
	if r.rule != nil {
		from.HTTPRule = r.rule.Name
	}
	r.search.Trace = s.srv.deps.Tracer.Request(from, r.req)
	return r.search.Trace
}

// answered traces and counts a request that the gateway has answered before it had a backend.
func (r *request) answered() {
	defer r.sample().End()
	r.observe()
}

// traceRefusal ends the attempt of a request that the candidate has not accepted.
func (r *request) traceRefusal(err error) {
	if lost, ok := errors.AsType[*forward.LostError](err); ok && r.search.Trace != nil && !errors.Is(err, upstream.ErrNoAnswer) {
		r.search.Trace.Failed(httpproxy.Lost(lost.Cause).Type, err, "")
		return
	}
	r.search.TraceAcceptance(err)
}

// traceResponse ends the attempt of a request that has been sent; err says why it has no response.
func (r *request) traceResponse(t *try, err error) {
	trace, endpoint := r.search.Trace, ""
	if trace == nil {
		return
	}
	if t.up.Pooled != nil {
		endpoint = t.up.Pooled.Address()
	}
	switch {
	case err == nil:
		trace.Answered(t.First.Head.Status, endpoint)
	case r.req.Context().Err() != nil:
		trace.Failed(tracing.FailureCanceled, err, endpoint)
	default:
		trace.Failed(ProxyError(&r.search.Route, cmp.Or(r.ctx.Err(), forward.Lost(t.Cluster, err))).Type, err, endpoint)
	}
}
