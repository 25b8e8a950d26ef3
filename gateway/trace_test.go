package gateway_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tracing/accesslog"
)

const (
	clientTrace     = "4bf92f3577b34da6a3ce929d0e0e4736"
	clientSpan      = "00f067aa0ba902b7"
	sampledParent   = "00-" + clientTrace + "-" + clientSpan + "-01"
	unsampledParent = "00-" + clientTrace + "-" + clientSpan + "-00"
)

func withContext(parents ...string) http.Header {
	return http.Header{"Traceparent": parents, "Tracestate": {"a=1", "b=2"}}
}

func TestTraceLeadsFromClientToPod(t *testing.T) {
	for v, protocol := range map[httpVersion]telemetry.OTLPProtocol{http1: telemetry.OTLPOverHTTP, h2c: telemetry.OTLPOverGRPC} {
		t.Run(string(v), func(t *testing.T) {
			c, pod := startCollector(t, protocol), contextPod(t)
			s := throughPair.imports(t, httpExport{pods: []string{pod}, configure: c.configure})
			header := withContext(sampledParent)
			header.Set("Authorization", "Bearer secret")
			reply := s.client(t, v).ask(t, http.MethodGet, "/cart?token=secret", header)
			spans, parent := c.take(t, 4), clientSpan
			for i, got := range spans {
				if got.trace != clientTrace || got.parent != parent || got.client != (i%2 == 1) || got.failed || got.name != "GET" || got.state != "a=1,b=2" || got.ended < got.began {
					t.Errorf("span %d is %+v, want a child of %s", i, got, parent)
				}
				got.want(t, "service.name=causeway-gateway", "url.path=/cart", "http.request.method=GET", "http.response.status_code=200", "server.address=checkout.shop.svc.clusterset.local")
				parent = got.id
			}
			if want := traceContext(withContext("00-" + clientTrace + "-" + parent + "-01")); reply.body != want {
				t.Errorf("the pod has got %s, want %s", reply.body, want)
			}
			spans[0].want(t, "k8s.cluster.name=eu-west", "causeway.side=egress", "causeway.target.cluster=us-east", "causeway.target.reason=first_tier", "causeway.attempts=1")
			spans[2].want(t, "k8s.cluster.name=us-east", "causeway.side=ingress", "causeway.source.cluster=eu-west", "client.address=127.0.0.1")
			spans[3].want(t, "network.peer.port="+pod[strings.LastIndex(pod, ":")+1:])

			egress, ingress := s.consumer.access.entries(t, accesslog.Request, 1)[0], s.exporter.access.entries(t, accesslog.Request, 1)[0]
			if egress.TraceID != clientTrace || egress.SpanID != spans[0].id || egress.Peer != "us-east" || egress.Path != "/cart" || egress.Status != 200 ||
				egress.Outcome != "ok" || egress.ResponseBytes != int64(len(reply.body)) {
				t.Errorf("the egress has logged %+v", egress)
			}
			if ingress.TraceID != clientTrace || ingress.SpanID != spans[2].id || ingress.Peer != "eu-west" || ingress.Endpoint != pod {
				t.Errorf("the ingress has logged %+v", ingress)
			}
			if got := s.consumer.exemplar(t, "causeway_gateway_request_duration_seconds"); got != clientTrace {
				t.Errorf("the exemplar is %q", got)
			}
			if all := fmt.Sprint(spans, s.consumer.access.String(), s.exporter.access.String()); strings.Contains(all, "secret") {
				t.Errorf("a credential has leaked: %s", all)
			}
		})
	}
}

func TestTraceShowsRetryAndFailover(t *testing.T) {
	c, near := startCollector(t, telemetry.OTLPOverHTTP), startWebPods(t, "near", 2)
	near.answerAll(http.StatusServiceUnavailable)
	s := throughPair.imports(t, httpExport{pods: near.addresses, spare: []string{contextPod(t)}, configure: c.configure})
	s.once(t, http1, http.MethodGet, "/").wantStatus(t, http.StatusOK)
	spans := c.take(t, 1+3*3)
	root := children(t, spans, "", 1)[0]
	root.want(t, "causeway.attempts=3", "causeway.target.cluster=us-west", "causeway.target.reason=failover", "http.response.status_code=200", "error.type=")
	attempts := children(t, spans, root.id, 3)
	attempts[0].want(t, "causeway.target.cluster=us-east", "causeway.target.reason=first_tier", "error.type=503", "http.request.resend_count=")
	attempts[1].want(t, "causeway.target.cluster=us-east", "causeway.target.reason=retry", "error.type=503", "http.request.resend_count=1")
	attempts[2].want(t, "causeway.target.cluster=us-west", "causeway.target.reason=failover", "error.type=", "http.request.resend_count=2")
	for i, a := range attempts {
		children(t, spans, a.id, 1)[0].want(t, "k8s.cluster.name="+a.attributes["causeway.target.cluster"])
		if a.failed != (i < 2) {
			t.Errorf("attempt %d: failed is %v", i, a.failed)
		}
	}
}

func TestTraceNamesTheGatewaysOwnErrors(t *testing.T) {
	c := startCollector(t, telemetry.OTLPOverHTTP)
	s := ownCluster.imports(t, httpExport{pods: startWebPods(t, "near", 1).addresses, policy: federation.HTTPPolicy{Timeout: 500 * time.Millisecond}, configure: c.configure})
	s.once(t, http1, http.MethodGet, "/slow").wantStatus(t, http.StatusGatewayTimeout)
	spans := c.take(t, 2)
	spans[0].want(t, "error.type=http_response_timeout", "http.response.status_code=504")
	spans[1].want(t, "error.type=http_response_timeout", "http.response.status_code=", "network.peer.address=127.0.0.1")

	s = throughPair.imports(t, httpExport{configure: c.configure})
	s.once(t, h2c, http.MethodPost, "/").wantStatus(t, http.StatusServiceUnavailable)
	spans = c.take(t, 2)
	spans[0].want(t, "error.type=destination_unavailable", "http.response.status_code=503")
	spans[1].want(t, "error.type=NoEndpoint")
	if e := s.consumer.access.entries(t, accesslog.Request, 1)[0]; e.Outcome != "destination_unavailable" || !strings.Contains(e.Error, "no ready pod") {
		t.Errorf("the egress has logged %+v", e)
	}
}

func TestTraceOfAGRPCCallHasItsStatus(t *testing.T) {
	c := startCollector(t, telemetry.OTLPOverGRPC)
	s := throughPair.imports(t, httpExport{pods: []string{interopPod(t)}, appProtocol: "grpc", configure: c.configure})
	client := grpc_testing.NewTestServiceClient(s.grpcClient(t))
	ctx := metadata.AppendToOutgoingContext(t.Context(), "traceparent", sampledParent)
	for code, name := range map[codes.Code]string{codes.OK: "OK", codes.NotFound: "NOT_FOUND", codes.Internal: "INTERNAL"} {
		if _, err := client.UnaryCall(ctx, &grpc_testing.SimpleRequest{ResponseStatus: &grpc_testing.EchoStatus{Code: int32(code)}}); status.Code(err) != code { //nolint:gosec // small
			t.Fatalf("want %s: %v", code, err)
		}
		for _, got := range c.take(t, 4) {
			got.want(t, "rpc.system.name=grpc", "rpc.method=grpc.testing.TestService/UnaryCall", "rpc.response.status_code="+name)
			if failed := code == codes.Internal || code == codes.NotFound && got.client; got.failed != failed || got.trace != clientTrace {
				t.Errorf("%s: %+v", name, got)
			}
		}
	}
}

// malformed are values of traceparent that must not be followed.
var malformed = [][]string{nil, {"nonsense"}, {strings.ToUpper(sampledParent)}, {sampledParent, sampledParent}}

func TestTraceRestartsAfterAMalformedTraceparent(t *testing.T) {
	c := startCollector(t, telemetry.OTLPOverHTTP)
	s := throughPair.imports(t, httpExport{pods: []string{contextPod(t)}, configure: c.configure})
	for _, v := range []httpVersion{http1, h2c} {
		for _, parents := range malformed {
			reply := s.client(t, v).ask(t, http.MethodGet, "/", withContext(parents...))
			spans := c.take(t, 4)
			want := traceContext(http.Header{"Traceparent": {"00-" + spans[0].trace + "-" + spans[3].id + "-01"}})
			if spans[0].parent != "" || spans[0].trace == clientTrace || reply.body != want {
				t.Errorf("%s %q: the pod has got %s, want %s; the first span is %+v", v, parents, reply.body, want, spans[0])
			}
		}
	}
}

func TestTraceContextPassesUnchangedUnlessSampled(t *testing.T) {
	c := startCollector(t, telemetry.OTLPOverHTTP)
	c.config.Ratio = 0
	for name, setup := range map[string]struct {
		configure func(*gateway.Config)
		valid     string
	}{
		"off":         {nil, sampledParent},
		"only logged": {func(cfg *gateway.Config) { cfg.AccessLog = telemetry.AccessLogConfig{Enabled: true, Ratio: 1} }, sampledParent},
		"not sampled": {c.configure, unsampledParent},
	} {
		s := throughPair.imports(t, httpExport{pods: []string{contextPod(t)}, configure: setup.configure})
		for _, v := range []httpVersion{http1, h2c} {
			for _, parents := range append([][]string{{setup.valid}}, malformed...) {
				if got, want := s.client(t, v).ask(t, http.MethodGet, "/", withContext(parents...)).body, traceContext(withContext(parents...)); got != want {
					t.Errorf("%s, %s: the pod has got %s, want %s", name, v, got, want)
				}
			}
		}
		if name != "only logged" {
			if text := s.consumer.access.String(); text != "" {
				t.Errorf("%s: the egress has logged %s", name, text)
			}
			continue
		}
		// A line is written after its response, so those of different connections are in no order.
		traces := map[string]int{}
		for _, e := range s.consumer.access.entries(t, accesslog.Request, 2+2*len(malformed)) {
			if traces[e.TraceID]++; e.SpanID != "" {
				t.Errorf("want no span in %+v", e)
			}
		}
		if traces[clientTrace] != 2 || traces[""] != 2*len(malformed) {
			t.Errorf("want the client's trace in the two lines with a valid context, and none in the others: %v", traces)
		}
	}
}

func TestTraceOfATCPConnectionEndsAtItsAcceptance(t *testing.T) {
	c := startCollector(t, telemetry.OTLPOverHTTP)
	s := throughPair.imports(t, httpExport{spare: []string{rawPod(t, named("far"))}, appProtocol: "redis", configure: c.configure})
	conn := dialRaw(t, s.address)
	if _, err := talk(conn); err != nil {
		t.Fatal(err)
	}
	spans := c.take(t, 3) // while the connection is open
	spans[0].want(t, "network.transport=tcp", "causeway.target.cluster=us-west", "causeway.attempts=2", "error.type=")
	attempts := children(t, spans, spans[0].id, 2)
	attempts[0].want(t, "causeway.target.cluster=us-east", "error.type=NoEndpoint")
	attempts[1].want(t, "causeway.target.reason=failover", "error.type=")
	_ = conn.Close()
	if e := s.consumer.access.entries(t, accesslog.Connection, 1)[0]; e.TraceID != spans[0].trace || e.Protocol != "TCP" || e.Reason != "failover" || e.RequestBytes == 0 || e.ConnectMS == 0 {
		t.Errorf("the egress has logged %+v", e)
	}
	for _, histogram := range []string{"causeway_egress_connect_seconds", "causeway_gateway_request_duration_seconds"} {
		if got := s.consumer.exemplar(t, histogram); got != spans[0].trace {
			t.Errorf("%s has the exemplar %q, want %s", histogram, got, spans[0].trace)
		}
	}
}

// exemplar is the trace ID of any exemplar of a histogram, or "".
func (n *node) exemplar(t *testing.T, histogram string) string {
	t.Helper()
	families, err := n.metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			for _, b := range m.GetHistogram().GetBucket() {
				if labels := b.GetExemplar().GetLabel(); f.GetName() == histogram && len(labels) == 1 && labels[0].GetName() == "trace_id" {
					return labels[0].GetValue()
				}
			}
		}
	}
	return ""
}

func TestAccessLogHasEachRequestAndConnectionOnce(t *testing.T) {
	t.Parallel()
	all := func(cfg *gateway.Config) { cfg.AccessLog = telemetry.AccessLogConfig{Enabled: true, Ratio: 1} }
	web := throughPair.imports(t, httpExport{pods: []string{contextPod(t)}, configure: all})
	client := web.client(t, http1)
	client.get(t, "/a")
	client.get(t, "/b")
	client.CloseIdleConnections()
	web.consumer.access.entries(t, accesslog.Connection, 1)
	web.exporter.access.entries(t, accesslog.Request, 2)
	if egress, ingress := web.consumer.access.String(), web.exporter.access.String(); strings.Count(egress, "\n") != 3 || strings.Count(ingress, "\n") != 2 {
		t.Errorf("want two requests and their connection at the egress, and the requests at the ingress:\n%s%s", egress, ingress)
	}
	tcp := throughPair.imports(t, httpExport{pods: []string{rawPod(t, named("pod"))}, appProtocol: "redis", configure: all})
	if _, err := ask(tcp.address); err != nil {
		t.Fatal(err)
	}
	if e := tcp.exporter.access.entries(t, accesslog.Connection, 1)[0]; e.Side != "ingress" || e.Peer != "eu-west" || e.ResponseBytes <= e.RequestBytes {
		t.Errorf("the ingress has logged %+v", e)
	}
}

func TestTraceAndAccessLogThatAreStuckDelayNoRequest(t *testing.T) {
	const requests, dropped = 5000, "causeway_gateway_spans_dropped_total"
	t.Setenv("OTEL_BSP_EXPORT_TIMEOUT", "3600000")
	t.Setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "3600000")
	stuck := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	}))
	t.Cleanup(stuck.Close)
	s := ownCluster.imports(t, httpExport{pods: []string{contextPod(t)}, configure: func(cfg *gateway.Config) {
		cfg.Traces = telemetry.TraceConfig{Endpoint: stuck.URL, Protocol: telemetry.OTLPOverHTTP, Ratio: 1, MaxPerSecond: 1_000_000}
		cfg.AccessLog.Enabled = true
	}})
	s.consumer.access.mu.Lock()
	defer s.consumer.access.mu.Unlock()
	client := s.client(t, http1)
	for range requests { // more than all queues hold
		client.get(t, "/").wantStatus(t, http.StatusOK)
	}
	client.CloseIdleConnections()
	if spans, lines := s.consumer.count(t, dropped, "queue_full"), s.consumer.count(t, "causeway_gateway_access_log_dropped_total", ""); spans == 0 || lines == 0 {
		t.Errorf("%v spans and %v lines are counted as dropped", spans, lines)
	}
	s.consumer.stop()
	await(t, "the gateway's end", func() bool { return len(s.consumer.done) > 0 })
	if full, failed := s.consumer.count(t, dropped, "queue_full"), s.consumer.count(t, dropped, "export_failed"); full+failed != 2*requests {
		t.Errorf("%v + %v of %d spans are counted as dropped", full, failed, 2*requests)
	}
}
