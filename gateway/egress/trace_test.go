package egress

import (
	"io"
	"log/slog"
	"net"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/internal/tracing"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

func TestReasonSaysWhyAClusterIsTried(t *testing.T) {
	shares := func(near, far uint16) table.Route {
		return table.Route{Tiers: []table.Tier{{Targets: []table.Target{{Cluster: "near", Share: near}}}, {Targets: []table.Target{{Cluster: "far", Share: far}}}}}
	}
	sticky, pod := shares(500, 500), shares(0, 0)
	sticky.Affinity, pod.Pod = true, "db-0"
	lost := shares(0, 1000)
	lost.Tiers[0].Targets[0].LastResort = true
	near, far := balance.Candidate{Cluster: "near"}, balance.Candidate{Cluster: "far"}
	for _, c := range []struct {
		route    table.Route
		cand     balance.Candidate
		previous federation.ClusterName
		want     string
	}{
		{shares(1000, 0), near, "", "first_tier"},
		{shares(0, 0), near, "", "first_tier"},
		{shares(700, 300), far, "", "share"},
		{shares(1000, 0), far, "", "fallback"},
		{shares(0, 0), far, "", "fallback"},
		{shares(0, 1000), near, "", "fallback"},
		{shares(1000, 0), far, "near", "failover"},
		{shares(1000, 0), near, "near", "retry"},
		{shares(1000, 0), balance.Candidate{Cluster: "far", LastResort: true}, "", "last_resort"},
		{lost, far, "", "demotion"},
		{sticky, far, "", "affinity"},
		{pod, near, "", "pod"},
	} {
		if got := reason(&c.route, c.cand, c.previous); got != c.want {
			t.Errorf("%s after %q in %+v: %s, want %s", c.cand.Cluster, c.previous, c.route.Tiers, got, c.want)
		}
	}
}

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
	(&httpproxy.Server{MaxHeader: 4096}).Serve(t.Context(), c.(*socket.Conn), []byte(head), httpproxy.HTTP1, func(r *httpproxy.Request) { handled = true; handle(r) })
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
		e := &Egress{deps: Deps{Tracer: tracer}}
		s, w, v := &session{e: e}, &request{}, &visit{e: e}
		for _, header := range []string{"", "Traceparent: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-00\r\n"} {
			withRequest(t, "GET / HTTP/1.1\r\nHost: shop\r\n"+header+"\r\n", func(r *httpproxy.Request) {
				allocations := testing.AllocsPerRun(1000, func() {
					w.way.call = s.traceRequest(r)
					w.way.traceAttempt(balance.Candidate{})
					w.way.traceAcceptance(errSilence)
					w.traceResponse(nil, nil)
					w.way.call.End()
					v.traceConnect().Connected(nil)
					tracer.Connection(&v.rec, v.call)
				})
				if allocations != 0 {
					t.Errorf("%s, with %q: %v allocations", name, header, allocations)
				}
			})
		}
	}
}
