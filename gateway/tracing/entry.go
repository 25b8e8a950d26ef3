package tracing

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tracing/accesslog"
)

// entry is the access log's line of a request that has ended.
func (c *Call) entry() *accesslog.Entry {
	to := c.deciding()
	e := c.tracer.newEntry(accesslog.Request, c.from, c.ended.Sub(c.from.Began))
	e.Protocol, e.Method, e.Path = "HTTP/"+c.message.version, c.message.method, c.message.path
	e.Status, e.GRPCStatus, e.RequestBytes, e.ResponseBytes = c.result.status, c.result.grpcStatus, c.result.requestBytes, c.result.responseBytes
	e.Peer, e.PeerGateway = string(cmp.Or(c.from.Cluster, to.Cluster)), cmp.Or(c.from.Gateway, to.Gateway)
	e.HTTPRule, e.Endpoint, e.Reason, e.Attempts = c.from.HTTPRule, to.endpoint, to.Reason, c.count
	e.Outcome, e.Error = c.result.outcome(), c.result.detail
	c.identify(e)
	return e
}

// connectionEntry is the line of a connection that has ended. connect may be nil.
func (t *Tracer) connectionEntry(a *telemetry.Access, connect *Call) *accesslog.Entry {
	e := t.newEntry(accesslog.Connection, Origin{Side: a.Side, Service: a.Service, Client: a.Client, Began: time.Now().Add(-a.Duration)}, a.Duration)
	e.Protocol, e.Pod, e.RequestBytes, e.ResponseBytes = "TCP", a.Pod, a.Sent, a.Received
	if a.Service.Protocol == federation.UDP {
		e.Protocol = "UDP"
	}
	e.Peer, e.PeerGateway, e.Attempts, e.ConnectMS = string(a.Cluster), a.Gateway, a.Attempts, accesslog.Milliseconds(a.Connect)
	if e.Outcome = a.Outcome; a.Err != nil {
		e.Error = bounded(a.Err.Error(), maxDetail)
	}
	if connect != nil {
		e.Reason = connect.last().Reason
		connect.identify(e)
	}
	return e
}

func (t *Tracer) newEntry(kind string, from Origin, took time.Duration) *accesslog.Entry {
	return &accesslog.Entry{Time: from.Began.UTC(), Type: kind, Side: from.Side, Cluster: string(t.cfg.Cluster), Gateway: t.cfg.Instance,
		Service: from.Service.String(), Client: addressText(from.Client), DurationMS: accesslog.Milliseconds(took)}
}

// identify names the client's trace even where this gateway adds no span to it.
func (c *Call) identify(e *accesslog.Entry) {
	switch {
	case c.trace.IsValid():
		e.TraceID, e.SpanID = c.trace.String(), c.span.String()
	case c.parent.valid():
		e.TraceID = c.parent.trace.String()
	}
}

func addressText(a netip.AddrPort) string {
	if !a.IsValid() {
		return ""
	}
	return a.String()
}
