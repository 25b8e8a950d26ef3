package gateway_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	collectorpb "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tracing/accesslog"
)

// span is an exported span, with its resource's attributes among its own.
type span struct {
	name, trace, id, parent, state string
	client, failed                 bool
	began, ended                   uint64
	attributes                     map[string]string
}

// want checks attributes, given as "key=value"; an empty value is an attribute that must be absent.
func (s span) want(t *testing.T, pairs ...string) {
	t.Helper()
	for _, pair := range pairs {
		if key, value, _ := strings.Cut(pair, "="); s.attributes[key] != value {
			t.Errorf("want %s in %+v", pair, s)
		}
	}
}

// collector keeps the spans that it is sent. `make e2e RUN=tracing` uses the OpenTelemetry Collector's receiver.
type collector struct {
	collectorpb.UnimplementedTraceServiceServer
	config telemetry.TraceConfig // that sends everything here

	mu    sync.Mutex
	spans []span
}

// startCollector must be called from a test that is not parallel.
func startCollector(t *testing.T, protocol telemetry.OTLPProtocol) *collector {
	t.Helper()
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "10")
	c := &collector{config: telemetry.TraceConfig{Protocol: protocol, Ratio: 1, ParentBased: true, MaxPerSecond: 1_000_000}}
	if protocol == telemetry.OTLPOverHTTP {
		server := httptest.NewServer(c)
		t.Cleanup(server.Close)
		c.config.Endpoint = server.URL + "/v1/traces"
		return c
	}
	l, server := listen(t), grpc.NewServer()
	collectorpb.RegisterTraceServiceServer(server, c)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)
	c.config.Endpoint = "http://" + l.Addr().String()
	return c
}

// configure turns tracing on, and an access log of nothing but what is traced.
func (c *collector) configure(cfg *gateway.Config) {
	cfg.Traces, cfg.AccessLog = c.config, telemetry.AccessLogConfig{Enabled: true}
}

func (c *collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request collectorpb.ExportTraceServiceRequest
	if body, err := io.ReadAll(r.Body); err != nil || proto.Unmarshal(body, &request) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	_, _ = c.Export(r.Context(), &request)
}

func (c *collector) Export(_ context.Context, request *collectorpb.ExportTraceServiceRequest) (*collectorpb.ExportTraceServiceResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, resource := range request.GetResourceSpans() {
		for _, s := range resource.GetScopeSpans()[0].GetSpans() {
			attributes := map[string]string{}
			for _, kv := range slices.Concat(resource.GetResource().GetAttributes(), s.GetAttributes()) {
				attributes[kv.GetKey()] = cmp.Or(kv.GetValue().GetStringValue(), strconv.FormatInt(kv.GetValue().GetIntValue(), 10))
			}
			c.spans = append(c.spans, span{name: s.GetName(), trace: hex.EncodeToString(s.GetTraceId()), id: hex.EncodeToString(s.GetSpanId()),
				parent: hex.EncodeToString(s.GetParentSpanId()), state: s.GetTraceState(), attributes: attributes, began: s.GetStartTimeUnixNano(), ended: s.GetEndTimeUnixNano(),
				client: s.GetKind() == tracepb.Span_SPAN_KIND_CLIENT, failed: s.GetStatus().GetCode() == tracepb.Status_STATUS_CODE_ERROR})
		}
	}
	return &collectorpb.ExportTraceServiceResponse{}, nil
}

// take waits for n spans, and returns them in the order of their beginnings. The collector forgets them.
func (c *collector) take(t *testing.T, n int) (spans []span) {
	t.Helper()
	await(t, fmt.Sprint(n, " spans"), func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		spans, c.spans = append(spans, c.spans...), nil
		return len(spans) >= n
	})
	if len(spans) != n {
		t.Fatalf("want %d spans: %+v", n, spans)
	}
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.began, b.began) })
	return spans
}

// children are the spans under a parent, of which there must be n.
func children(t *testing.T, spans []span, parent string, n int) []span {
	t.Helper()
	found := slices.DeleteFunc(slices.Clone(spans), func(s span) bool { return s.parent != parent })
	if len(found) != n {
		t.Fatalf("want %d children of %q in %+v", n, parent, spans)
	}
	return found
}

// accessLog is a gateway's standard output. Whoever holds mu blocks it.
type accessLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *accessLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *accessLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// entries waits for at least n lines of a type, and returns all of them.
func (l *accessLog) entries(t *testing.T, kind string, n int) (found []accesslog.Entry) {
	t.Helper()
	await(t, fmt.Sprintf("%d access log lines of type %s", n, kind), func() bool {
		found = nil
		for line := range strings.Lines(l.String()) {
			var e accesslog.Entry
			if err := json.Unmarshal([]byte(line), &e); err != nil {
				t.Fatalf("%q: %v", line, err)
			}
			if e.Type == kind {
				found = append(found, e)
			}
		}
		return len(found) >= n
	})
	return found
}

// contextPod answers with the lines of traceparent and tracestate that it has got.
func contextPod(t *testing.T) string {
	t.Helper()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, traceContext(r.Header)) //nolint:gosec // to the test
	}))
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

func traceContext(h http.Header) string { return fmt.Sprint(h["Traceparent"], h["Tracestate"]) }
