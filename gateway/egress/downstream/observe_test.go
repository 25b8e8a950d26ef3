package downstream

import (
	"io"
	"log/slog"
	"net"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tracing"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
)

// withRequest calls handle with a request that a Server has read.
func withRequest(t *testing.T, head string, handle func(*httpproxy.Request)) {
	t.Helper()
	tcp, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	l, err := socket.Listen(tcp)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	handled := false
	(&httpproxy.Server{MaxHeader: 4096}).Serve(t.Context(), c.(*socket.Conn), []byte(head), httpproxy.HTTP1, nil, func(r *httpproxy.Request) { handled = true; handle(r) })
	if !handled {
		t.Fatal("the server has not taken the request")
	}
}

func TestWhatIsNotSampledAllocatesNothing(t *testing.T) {
	for name, cfg := range map[string]tracing.Config{
		"off": {},
		"on": {Traces: telemetry.TraceConfig{Endpoint: "http://127.0.0.1:1", ParentBased: true, MaxPerSecond: 1},
			AccessLog: telemetry.AccessLogConfig{Enabled: true}},
	} {
		tracer, err := tracing.New(cfg, tracing.Deps{AccessLog: io.Discard, Metrics: prometheus.NewRegistry(), Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		w, rec := &request{}, &telemetry.Access{}
		for _, header := range []string{"", "Traceparent: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-00\r\n"} {
			withRequest(t, "GET / HTTP/1.1\r\nHost: shop\r\n"+header+"\r\n", func(r *httpproxy.Request) {
				allocations := testing.AllocsPerRun(1000, func() {
					w.search.Trace = tracer.Request(tracing.Origin{Side: telemetry.Egress}, r)
					w.search.TraceAttempt(balance.Candidate{})
					w.traceRefusal(upstream.ErrNoAnswer)
					w.traceResponse(nil, nil)
					w.search.Trace.End()
					call := tracer.Connect(tracing.Origin{Side: telemetry.Egress})
					call.Connected(nil)
					tracer.Connection(rec, call)
				})
				if allocations != 0 {
					t.Errorf("%s, with %q: %v allocations", name, header, allocations)
				}
			})
		}
	}
}
