package mesh_test

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/observe"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// expected is what one series of a dashboard's query must show.
type expected struct {
	where       string // as dashboards has it
	labels      observe.Series
	least, most float64
}

// shows waits until a query of a dashboard, for one service, has a series whose last value is in the range.
func (w *watch) shows(t *testing.T, service string, want expected) {
	t.Helper()
	all := dashboards(t)
	at := slices.IndexFunc(all, func(q observe.Query) bool { return q.Where == want.where })
	if at < 0 {
		t.Fatalf("there is no %s", want.where)
	}
	w.reads(t, fill(t, all[at], service), want)
}

// reads is shows for any expression. It does not end the test, so that one run reports all wrong values.
func (w *watch) reads(t *testing.T, expr string, want expected) {
	t.Helper()
	var shown string
	met := polltest.Within(dataLimit, func() bool {
		now := time.Now()
		got, err := w.Values(t.Context(), expr, now, now, scrapeEvery)
		if err != nil {
			t.Fatal(err)
		}
		for _, one := range got {
			if v := one.Values[0]; one.Labels.Has(want.labels) && want.least <= v && v <= want.most {
				t.Logf("%s %v: %.4g", want.where, want.labels, v)
				return true
			}
		}
		shown = fmt.Sprint(got)
		return false
	})
	if !met {
		t.Errorf("%s shows %s, want %v from %g to %g: %s", want.where, shown, want.labels, want.least, want.most, expr)
	}
}

// countsRequests compares the dashboards with what a client has done.
func (s *scene) countsRequests(t *testing.T, w *watch) {
	c := s.newCatalog(t)
	defer s.kubectl(t, "us-east", "-n", "shop", "delete", "serviceexport", "catalog")
	defer s.kubectl(t, "eu-west", "-n", "shop", "delete", "routingpolicy", "catalog")
	s.isRefused(t)
	var calling sync.WaitGroup
	var enough atomic.Bool
	rounds := 0.0
	stop := func() { enough.Store(true); calling.Wait() }
	defer stop()
	calling.Go(func() {
		for ; !enough.Load(); rounds++ {
			if err := c.round(t.Context()); err != nil {
				t.Error(err)
				return
			}
		}
	})

	pair := observe.Series{"source_region": "eu-west", "target_region": "us-east"}
	target := observe.Series{"observer": "eu-west", "peer": "us-east"}
	for _, want := range []expected{
		{`region-latency: panel "Request duration, p50" A`, pair, 0.05, 0.25}, // the round trip is 70 ms
		{`region-latency: panel "Failed requests" A`, pair, 0.22, 0.28},
		{`service: panel "Requests" A`, nil, 2, 1 / 0.06}, // one at a time
		{`service: panel "Intended share" A`, target, 1, 1},
		{`service: panel "Actual share" A`, target, 1, 1},
		{`service: panel "Drift" A`, nil, 0, 0},
		{`service: panel "Budget burn" A`, nil, 2, 3},
		{`service: panel "Burn by failed requests" A`, nil, 2.3, 2.7}, // 25 % fail, and 10 % may
		{`service: panel "Ready endpoints" A`, observe.Series{"observer": "us-east"}, 1, 1},
	} {
		w.shows(t, "shop/catalog", want)
	}
	stop()
	for _, labels := range []observe.Series{
		{"protocol": "http", "code": "2xx", "result": "success"},
		{"protocol": "grpc", "grpc_code": "OK", "result": "success"},
		{"protocol": "grpc", "grpc_code": "NotFound", "result": "success"},
	} {
		w.reads(t, `sum without (instance, pod) (causeway_gateway_requests_total{service="shop/catalog:80", source_region="eu-west", target_region="us-east"})`,
			expected{"the count of requests", labels, rounds, rounds})
	}
	w.reads(t, `sum by (cluster, peer) (causeway_gateway_http_requests_total{service="shop/catalog:80", code="2xx"})`,
		expected{"the released count", observe.Series{"cluster": "us-east", "peer": "us-east"}, 3 * rounds, 3 * rounds})
	if err := s.client.AwaitServedBy(t.Context(), "us-east", dataLimit); err != nil { // connections, for the panels of TCP
		t.Error(err)
	}
}

// isRefused gives a gateway something to refuse: a client without TLS.
func (s *scene) isRefused(t *testing.T) {
	site := s.world.Clusters["eu-west"].Site
	conn, err := site.Dial(t.Context(), "tcp", netip.AddrPortFrom(site.GatewayAddr(1), 15443).String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	if _, err := fmt.Fprint(conn, "GET / HTTP/1.1\r\nHost: gateway\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
}

// timesDrill compares the histogram of recovery times with a drill's own report.
func (s *scene) timesDrill(t *testing.T, w *watch) {
	const name = "watched"
	s.applyDrill(t, "misspelt", `schedule: "@monthly", target: {region: us-esat}, `)
	s.rehearse(t, []quick{{name, "{cluster: us-west, gateway: causeway-gateway-1}", "{type: BlackHole}", nil}})
	count, total := 0.0, 0.0
	for _, r := range s.drills(t, "eu-west")[name].Readings {
		if r.SteadyUS > 0 {
			count, total = count+1, total+float64(r.SteadyUS)/1e6
		}
	}
	if count == 0 {
		t.Fatal("the drill has measured no recovery")
	}
	w.reads(t, `sum(causeway_failover_recovery_seconds_count{kind="drill"})`, expected{"the count of recoveries in drills", nil, count, count})
	w.reads(t, `sum(causeway_failover_recovery_seconds_sum{kind="drill"})`, expected{"their sum", nil, total - 0.01, total + 0.01})
	w.shows(t, ".*", expected{`failovers: panel "Last result" A`, observe.Series{"drill": name}, 1, 1})
	eventually(t, time.Minute+dataLimit, func() string { // operators look at drills every 30 s, and this one ends with the chapter
		if len(w.over(t, `ALERTS{alertname="CausewayDrillRefused"}`)) == 0 {
			return "no alert has told of the misspelt drill"
		}
		return ""
	})
}

// timesFailovers looks at what the loss of a region and its hanging gateways have left in the metrics.
func (w *watch) timesFailovers(t *testing.T) {
	const outages = `{kind="real", observer="eu-west"}`
	w.reads(t, "sum(causeway_failover_recovery_seconds_count"+outages+")", expected{"the count of real recoveries", nil, 2, math.Inf(1)})
	// A gateway waits for heartbeats for some 100 ms before it gives a path up.
	w.reads(t, "sum(causeway_failover_recovery_seconds_sum"+outages+") / sum(causeway_failover_recovery_seconds_count"+outages+")",
		expected{"their mean", nil, 0.2, 5})
	w.reads(t, `max_over_time(causeway_engine_traffic_drift_ratio{observer="eu-west", service="shop/checkout:80"}[1h])`,
		expected{"the drift just after a failover", nil, 0.1, 1})
}
