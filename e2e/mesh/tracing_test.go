package mesh_test

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// tracedScene is a scene whose gateways continue their clients' traces, and start none. Its client in eu-west uses
// the OpenTelemetry SDK, and the spans are read back from the OpenTelemetry Collector's OTLP receiver.
type tracedScene struct {
	*scene
	receivers receivers
	tracer    trace.Tracer // the client's
	visitor   *visitor
}

func newTracedScene(t *testing.T) *tracedScene {
	t.Helper()
	s := &tracedScene{}
	s.scene = newSceneWith(t, func(m *mesh.Mesh) {
		s.receivers = startReceivers(t, m.World, findBin(t))
		m.Amend = func(c *testbed.Command) {
			cluster, _, gateway := strings.Cut(c.Name, "-gateway-")
			if !gateway {
				return
			}
			protocol, port := "grpc", uint16(otlpGRPC)
			if cluster == "eu-west" {
				protocol, port = "http/protobuf", otlpHTTP
			}
			c.Env = append(c.Env, "OTEL_EXPORTER_OTLP_ENDPOINT=http://"+receiverAddress(m.World.Clusters[cluster].Site, port), "OTEL_EXPORTER_OTLP_PROTOCOL="+protocol,
				"OTEL_TRACES_SAMPLER=parentbased_traceidratio", "OTEL_TRACES_SAMPLER_ARG=0", "OTEL_BSP_SCHEDULE_DELAY=100", "CAUSEWAY_TRACES_PER_SECOND=100",
				"CAUSEWAY_ACCESS_LOG=true", "CAUSEWAY_ACCESS_LOG_RATIO=0")
		}
	})
	site := s.world.Clusters["eu-west"].Site
	exporter, err := otlptracehttp.New(t.Context(), otlptracehttp.WithEndpointURL("http://"+receiverAddress(site, otlpHTTP)+"/v1/traces"), otlptracehttp.WithHTTPClient(clientIn(site)))
	if err != nil {
		t.Fatal(err)
	}
	s.tracer = sdktrace.NewTracerProvider(sdktrace.WithSyncer(exporter), sdktrace.WithSampler(sdktrace.AlwaysSample())).Tracer("client")
	return s
}

// traced is a request that a pod has answered with 200.
type traced struct {
	id    string // of its trace
	pod   string // "<cluster>/<pod>"
	spans otlpTrace
	// path is the spans from the client's to the one that the pod was told is its parent.
	path otlpTrace
}

func (r traced) egress() otlpSpan { return r.path[1] }

// request sends a GET, and waits until the receivers have its spans from the client to the pod.
func (s *tracedScene) request(t *testing.T, target string) traced {
	t.Helper()
	ctx, span := s.tracer.Start(t.Context(), "client", trace.WithSpanKind(trace.SpanKindClient))
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://checkout.shop"+target, nil)
	if err != nil {
		t.Fatal(err)
	}
	propagation.TraceContext{}.Inject(ctx, propagation.HeaderCarrier(request.Header))
	header, body := readAnswer(t, &s.visitor.http, request)
	span.End()
	r := traced{id: span.SpanContext().TraceID().String(), pod: strings.TrimSpace(body)}
	atPod := trace.SpanContextFromContext(propagation.TraceContext{}.Extract(t.Context(), propagation.MapCarrier{"traceparent": header.Get("Received-Traceparent")}))
	if atPod.TraceID().String() != r.id || !atPod.IsSampled() {
		t.Fatalf("the pod has got the traceparent %q in trace %s", header.Get("Received-Traceparent"), r.id)
	}
	eventually(t, 30*time.Second, func() string {
		r.spans = s.receivers.trace(t, r.id)
		if r.path = r.spans.ancestry(atPod.SpanID().String()); len(r.path) != 5 || r.path[0].SpanID != span.SpanContext().SpanID().String() {
			return fmt.Sprintf("want the client's span and two of each gateway above the pod's parent %s:\n%+v", atPod.SpanID(), r.spans)
		}
		return ""
	})
	t.Logf("trace %s, answered by %s:\n%s", r.id, r.pod, r.spans.draw("", ""))
	return r
}

// readAnswer fails the test unless the status is 200.
func readAnswer(t *testing.T, client *http.Client, request *http.Request) (http.Header, string) {
	t.Helper()
	answer, err := client.Do(request) //nolint:gosec // to the test's own clusters
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: %s %s %v", request.URL, answer.Status, body, err)
	}
	return answer.Header, string(body)
}

// wantAttributes checks pairs of the form "key=value".
func wantAttributes(t *testing.T, s otlpSpan, pairs ...string) {
	t.Helper()
	for _, pair := range pairs {
		if key, value, _ := strings.Cut(pair, "="); s.attribute(key) != value {
			t.Errorf("want %s in %+v", pair, s)
		}
	}
}

// wantFailover checks that a request has tried us-east first, and has been answered by the pod in us-west that
// its trace names. It returns the failed attempts.
func (s *tracedScene) wantFailover(t *testing.T, r traced) otlpTrace {
	t.Helper()
	attempts := r.spans.children(r.egress().SpanID)
	wantAttributes(t, r.egress(), "service.name=causeway-gateway", "k8s.cluster.name=eu-west", "causeway.side=egress", "causeway.service=shop/checkout:80",
		"causeway.target.cluster=us-west", "causeway.target.reason=failover", fmt.Sprint("causeway.attempts=", len(attempts)), "http.response.status_code=200", "error.type=")
	if rule := r.egress().attribute("causeway.route.rule"); !strings.Contains(rule, "checkout") {
		t.Errorf("the rule is %q, want the RoutingPolicy checkout", rule)
	}
	wantAttributes(t, attempts[0], "causeway.target.cluster=us-east", "causeway.target.region=us-east", "causeway.target.reason=first_tier")
	wantAttributes(t, r.path[2], "causeway.target.cluster=us-west", "causeway.target.reason=failover", fmt.Sprint("http.request.resend_count=", len(attempts)-1))
	wantAttributes(t, r.path[3], "k8s.cluster.name=us-west", "causeway.side=ingress", "causeway.source.cluster=eu-west")
	west := s.world.Clusters["us-west"].Site
	pods := map[string]netip.Addr{"us-west/checkout-1": west.PodAddr(1), "us-west/checkout-2": west.PodAddr(2)}
	wantAttributes(t, r.path[4], "network.peer.address="+pods[r.pod].String())
	s.wantExemplar(t, r)
	s.wantAccessLine(t, "eu-west", accessLine{r.id, r.egress().SpanID, "egress", "us-west", r.egress().attribute("url.path"), "failover", http.StatusOK, len(attempts)})
	s.wantAccessLine(t, "us-west", accessLine{r.id, r.path[3].SpanID, "ingress", "eu-west", r.egress().attribute("url.path"), "", http.StatusOK, 1})
	return attempts[:len(attempts)-1]
}

func (s *tracedScene) tracesRetries(t *testing.T) {
	r := s.request(t, "/busy?at=us-east")
	wantAttributes(t, r.egress(), "url.path=/busy")
	for _, failed := range s.wantFailover(t, r) {
		wantAttributes(t, failed, "causeway.target.cluster=us-east", "error.type=503")
		eventually(t, 30*time.Second, func() string {
			if there := s.receivers.trace(t, r.id).children(failed.SpanID); len(there) != 1 || there[0].attribute("k8s.cluster.name") != "us-east" {
				return fmt.Sprintf("want the span of us-east's ingress under a failed attempt: %+v", there)
			}
			return ""
		})
	}
}

func (s *tracedScene) tracesLostRegion(t *testing.T) {
	s.visitor.awaitCluster(t, "us-east")
	east := s.world.Clusters["us-east"]
	noError(t, east.Isolate(true))
	t.Cleanup(func() { noError(t, east.Isolate(false)) })
	for _, failed := range s.wantFailover(t, s.request(t, "/")) {
		if failed.attribute("error.type") == "" || failed.attribute("http.response.status_code") != "" {
			t.Errorf("want an error and no response in %+v", failed)
		}
	}
	eventually(t, 30*time.Second, func() string {
		egress := s.request(t, "/").egress()
		if egress.attribute("causeway.attempts") != "1" || egress.attribute("causeway.target.reason") != "demotion" || egress.attribute("causeway.route.demoted") != "us-east" {
			return fmt.Sprintf("after the verdict, want one attempt and us-east demoted: %+v", egress)
		}
		return ""
	})
}

// wantExemplar checks that a gateway in eu-west offers a trace to Prometheus.
func (s *tracedScene) wantExemplar(t *testing.T, r traced) {
	t.Helper()
	exemplar := regexp.MustCompile(`(?m)^causeway_gateway_request_duration_seconds_bucket\{.*us-west.*\} \S+ # \{trace_id="` + r.id + `"\} .*$`)
	for _, gateway := range s.Gateways["eu-west"] {
		url := "http://" + netip.AddrPortFrom(gateway.Spec.Addr, gateway.Spec.Ports["admin"]).String() + "/metrics"
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Accept", "application/openmetrics-text; version=1.0.0")
		if _, page := readAnswer(t, clientIn(s.world.Clusters["eu-west"].Site), request); exemplar.MatchString(page) {
			t.Log(exemplar.FindString(page))
			return
		}
	}
	t.Errorf("no gateway in eu-west has trace %s as an exemplar", r.id)
}

// accessLine is some fields of the access log.
type accessLine struct {
	TraceID                  string `json:"trace_id"`
	SpanID                   string `json:"span_id"`
	Side, Peer, Path, Reason string
	Status, Attempts         int
}

func (s *tracedScene) wantAccessLine(t *testing.T, cluster string, want accessLine) {
	t.Helper()
	eventually(t, 10*time.Second, func() string {
		var lines []accessLine
		for _, gateway := range s.Gateways[cluster] {
			lines = append(lines, jsonLines[accessLine](t, gateway.Process)...)
		}
		if lines = slices.DeleteFunc(lines, func(l accessLine) bool { return l.TraceID != want.TraceID }); len(lines) != 1 || lines[0] != want {
			return fmt.Sprintf("the access log of %s has %+v, want %+v", cluster, lines, want)
		}
		return ""
	})
}
