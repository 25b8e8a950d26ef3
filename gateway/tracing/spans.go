package tracing

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/causeway-mesh/causeway/federation"
)

// The attributes for which the semantic conventions have no name.
const (
	sideKey          = attribute.Key("causeway.side")
	serviceKey       = attribute.Key("causeway.service")
	attemptsKey      = attribute.Key("causeway.attempts")
	outcomeKey       = attribute.Key("causeway.outcome")
	ruleKey          = attribute.Key("causeway.route.rule")
	httpRuleKey      = attribute.Key("causeway.route.http_rule")
	demotedKey       = attribute.Key("causeway.route.demoted")
	sourceClusterKey = attribute.Key("causeway.source.cluster")
	sourceGatewayKey = attribute.Key("causeway.source.gateway")
	targetClusterKey = attribute.Key("causeway.target.cluster")
	targetRegionKey  = attribute.Key("causeway.target.region")
	targetGatewayKey = attribute.Key("causeway.target.gateway")
	targetReasonKey  = attribute.Key("causeway.target.reason")
)

// spanWriter replays ended calls into the SDK. It is also the SDK's IDGenerator: the IDs were chosen when
// the request was sent, because its traceparent names them.
type spanWriter struct {
	tracer trace.Tracer
	trace  trace.TraceID // of the span that is being started
	span   trace.SpanID
}

// NewIDs implements the SDK's IDGenerator.
func (w *spanWriter) NewIDs(context.Context) (trace.TraceID, trace.SpanID) { return w.trace, w.span }

// NewSpanID implements the SDK's IDGenerator.
func (w *spanWriter) NewSpanID(context.Context, trace.TraceID) trace.SpanID { return w.span }

// write makes a server span of the call, and a client span of each attempt.
func (w *spanWriter) write(c *Call) {
	ctx := context.Background()
	if p := c.parent; p.valid() {
		ctx = trace.ContextWithRemoteSpanContext(ctx, trace.NewSpanContext(trace.SpanContextConfig{TraceID: p.trace, SpanID: p.span, TraceFlags: p.flags, TraceState: c.state}))
	}
	name, common := c.spanName(), trace.WithAttributes(c.commonAttributes()...)
	w.trace, w.span = c.trace, c.span
	ctx, server := w.tracer.Start(ctx, name, trace.WithSpanKind(trace.SpanKindServer), trace.WithTimestamp(c.from.Began), common, trace.WithAttributes(c.serverAttributes()...))
	for _, a := range c.attempts {
		w.span = a.span
		_, client := w.tracer.Start(ctx, name, trace.WithSpanKind(trace.SpanKindClient), trace.WithTimestamp(a.began), common, trace.WithAttributes(c.clientAttributes(a)...))
		finish(client, a.result, a.result.errorType(trace.SpanKindClient), a.ended)
	}
	finish(server, c.result, c.result.errorType(trace.SpanKindServer), c.ended)
}

func finish(span trace.Span, r result, errorType string, at time.Time) {
	span.SetAttributes(outcomeKey.String(r.outcome()))
	if r.status != 0 {
		span.SetAttributes(semconv.HTTPResponseStatusCode(r.status))
	}
	if r.grpcStatus != "" {
		span.SetAttributes(semconv.RPCResponseStatusCodeKey.String(r.grpcStatus))
	}
	if errorType != "" {
		span.SetAttributes(semconv.ErrorTypeKey.String(errorType))
		span.SetStatus(codes.Error, r.detail)
	}
	span.End(trace.WithTimestamp(at))
}

// grpcServerErrors are the statuses that the semantic conventions hold against a server.
var grpcServerErrors = []string{"UNKNOWN", "DEADLINE_EXCEEDED", "UNIMPLEMENTED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS"}

// errorType is the value of error.type, or "" if a span of that kind has not failed.
func (r result) errorType(kind trace.SpanKind) string {
	client := kind == trace.SpanKindClient
	switch {
	case r.failure != "" && r.failure != FailureCanceled:
		return r.failure
	case r.grpcStatus != "" && r.grpcStatus != "OK" && (client || slices.Contains(grpcServerErrors, r.grpcStatus)):
		return r.grpcStatus
	case r.status >= http.StatusInternalServerError, client && r.status >= http.StatusBadRequest:
		return strconv.Itoa(r.status)
	}
	return ""
}

func (c *Call) isConnection() bool { return c.message.method == "" }

// spanName has no HTTP path in it: the gateway does not know the service's route templates.
func (c *Call) spanName() string {
	switch {
	case c.isConnection():
		return "connect"
	case c.message.grpc:
		return strings.TrimPrefix(c.message.path, "/")
	case c.message.method == otherMethod:
		return "HTTP"
	}
	return c.message.method
}

func (c *Call) commonAttributes() []attribute.KeyValue {
	port, m := c.from.Service, c.message
	out := []attribute.KeyValue{sideKey.String(c.from.Side), serviceKey.String(port.String()),
		semconv.ServerAddress(c.host()), semconv.ServerPort(int(port.Port))}
	switch {
	case port.Protocol == federation.UDP:
		return append(out, semconv.NetworkTransportUDP)
	case c.isConnection():
		return append(out, semconv.NetworkTransportTCP)
	case m.grpc:
		out = append(out, semconv.RPCSystemNameGRPC, semconv.RPCMethodKey.String(c.spanName()))
	}
	return append(out, semconv.HTTPRequestMethodKey.String(m.method), semconv.URLScheme("http"), semconv.URLPath(m.path), semconv.NetworkProtocolVersion(m.version))
}

// host is the service's name. The Host header is the client's to choose, and decides nothing.
func (c *Call) host() string {
	name := c.from.Service.Service
	return name.Name + "." + name.Namespace + ".svc.clusterset.local"
}

func (c *Call) serverAttributes() []attribute.KeyValue {
	out := append(c.deciding().attributes(), attemptsKey.Int(c.count))
	out = append(out, nonEmpty(sourceClusterKey.String(string(c.from.Cluster)), sourceGatewayKey.String(c.from.Gateway),
		ruleKey.String(c.route.Rule), httpRuleKey.String(c.from.HTTPRule))...)
	if len(c.route.Demoted) > 0 {
		out = append(out, demotedKey.StringSlice(c.route.Demoted))
	}
	if client := c.from.Client; client.IsValid() {
		out = append(out, semconv.ClientAddress(client.Addr().String()), semconv.ClientPort(int(client.Port())))
	}
	return out
}

func (c *Call) clientAttributes(a attempt) []attribute.KeyValue {
	out := a.attributes()
	if !c.isConnection() {
		out = append(out, semconv.URLFull("http://"+c.host()+":"+strconv.Itoa(int(c.from.Service.Port))+c.message.path))
	}
	if !c.isConnection() && a.resends > 0 {
		out = append(out, semconv.HTTPRequestResendCount(a.resends))
	}
	if pod, err := netip.ParseAddrPort(a.endpoint); err == nil {
		out = append(out, semconv.NetworkPeerAddress(pod.Addr().String()), semconv.NetworkPeerPort(int(pod.Port())))
	}
	return out
}

func (t Target) attributes() []attribute.KeyValue {
	return nonEmpty(targetClusterKey.String(string(t.Cluster)), targetRegionKey.String(string(t.Region)),
		targetGatewayKey.String(t.Gateway), targetReasonKey.String(t.Reason))
}

func nonEmpty(texts ...attribute.KeyValue) []attribute.KeyValue {
	return slices.DeleteFunc(texts, func(kv attribute.KeyValue) bool { return kv.Value.AsString() == "" })
}
