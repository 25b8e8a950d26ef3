package tracing

import (
	"cmp"
	"slices"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
)

// maxAttempts bounds the attempts that get a span: the first ones, and the last.
const maxAttempts = 16

// Call is the record of one sampled request, or of the search for one connection's endpoint.
type Call struct {
	tracer  *Tracer
	from    Origin
	request *httpproxy.Request // nil for a connection, and after End
	parent  traceParent
	state   trace.TraceState
	trace   trace.TraceID // zero if the call is only logged
	span    trace.SpanID

	route    Route
	attempts []attempt
	count    int // of all attempts, also those beyond maxAttempts

	// Set by End.
	message message // zero for a connection
	result  result
	ended   time.Time
}

// Route is what the route table says of the call's service.
type Route struct {
	// Rule is the policy that has ordered the targets, or "default".
	Rule string
	// Demoted are the clusters that the table keeps only as a last resort.
	Demoted []string
}

// Target is where one attempt goes.
type Target struct {
	// Cluster and Reason are empty at the ingress.
	Cluster federation.ClusterName
	Region  federation.Region
	Reason  string
	// Gateway is the peer gateway; empty for a pod of our own cluster.
	Gateway string
}

type attempt struct {
	Target
	span         trace.SpanID
	resends      int // attempts before this one
	began, ended time.Time
	endpoint     string // "ip:port" of a pod of our own cluster
	result       result
}

// TraceID is the ID of the call's trace, or "" if this gateway makes no spans for it.
func (c *Call) TraceID() string {
	if c == nil || !c.trace.IsValid() {
		return ""
	}
	return c.trace.String()
}

// SetRoute notes the route by which the targets are chosen.
func (c *Call) SetRoute(r Route) {
	if c != nil {
		c.route = r
	}
}

// Previous is the cluster of the latest attempt, or "".
func (c *Call) Previous() federation.ClusterName { return c.last().Cluster }

func (c *Call) last() attempt {
	if c == nil || len(c.attempts) == 0 {
		return attempt{}
	}
	return c.attempts[len(c.attempts)-1]
}

// Attempt begins a try. In a trace, the request from now on names that try's span as its parent.
func (c *Call) Attempt(to Target) {
	if c == nil {
		return
	}
	a := attempt{Target: to, span: newSpanID(), resends: c.count, began: time.Now()}
	c.attempts = append(c.attempts[:min(len(c.attempts), maxAttempts-1)], a)
	c.count++
	if c.request != nil && c.trace.IsValid() {
		// A tracestate without a valid traceparent belongs to no trace, and must not join ours.
		c.request.SetTraceParent(traceParent{c.trace, a.span, c.parent.flags | trace.FlagsSampled}.String(), c.parent.valid())
	}
}

// Answered ends the latest attempt with a response of that status or, for a connection, with its acceptance.
// endpoint is the pod's address, where it is known.
func (c *Call) Answered(status int, endpoint string) {
	c.endAttempt(result{status: status}, endpoint)
}

// Failed ends the latest attempt without an answer. kind is one of a small set of names for err.
func (c *Call) Failed(kind string, err error, endpoint string) {
	if c != nil {
		c.endAttempt(result{failure: kind, detail: bounded(err.Error(), maxDetail)}, endpoint)
	}
}

func (c *Call) endAttempt(r result, endpoint string) {
	if c != nil && len(c.attempts) > 0 {
		a := &c.attempts[len(c.attempts)-1]
		a.ended, a.result, a.endpoint = time.Now(), r, endpoint
	}
}

// Served ends the only attempt of a request at the ingress, and then the Call. err is ServeStream's.
func (c *Call) Served(endpoint string, err error) {
	if c == nil {
		return
	}
	switch s := c.request.Summary(); {
	case s.Status != 0 || err == nil:
		c.Answered(s.Status, endpoint)
	case s.ClientGone:
		c.Failed(FailureCanceled, err, endpoint)
	default:
		c.Failed(httpproxy.Lost(err).Type, err, endpoint)
	}
	c.End()
}

// End completes the record of a request. The Call must not be changed afterwards.
func (c *Call) End() {
	if c == nil {
		return
	}
	c.ended, c.message, c.result = time.Now(), messageOf(c.request), resultOf(c.request.Summary())
	c.request = nil
	if n := len(c.attempts); n > 0 {
		c.completeLast(&c.attempts[n-1])
	}
	if lines := c.tracer.lines; lines != nil {
		lines.Add(c.entry())
	}
	c.export()
}

// completeLast lets the attempt whose response was relayed last as long as that response. Otherwise it
// hands its failure to a request that has got no response at all.
func (c *Call) completeLast(a *attempt) {
	switch {
	case a.result.status != 0 && a.result.status == c.result.status && !c.result.own:
		a.ended, a.result = c.ended, c.result
	case c.result.status == 0 && c.result.failure == failureReset:
		c.result.failure, c.result.detail = cmp.Or(a.result.failure, failureReset), a.result.detail
	}
}

// Connected completes the record of a connection's search; err says why no endpoint has accepted. The Call
// must not be changed afterwards.
func (c *Call) Connected(err error) {
	if c == nil {
		return
	}
	if c.ended = time.Now(); err != nil {
		c.result = result{failure: failureUnreachable, detail: bounded(err.Error(), maxDetail)}
	}
	c.export()
}

func (c *Call) export() {
	if c.trace.IsValid() && !c.tracer.queue.Add(c) {
		c.tracer.metrics.queueFull.Add(float64(1 + len(c.attempts)))
	}
}

// deciding is the attempt whose response the client has got, or else the last one.
func (c *Call) deciding() attempt {
	for _, a := range slices.Backward(c.attempts) {
		if a.result.status != 0 && a.result.status == c.result.status && !c.result.own {
			return a
		}
	}
	return c.last()
}
