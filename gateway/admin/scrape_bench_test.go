//go:build bench

package admin_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/causeway-mesh/causeway/e2e/observe/scrapebench"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admin"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// TestBenchScrape scrapes a gateway in two states. In the usual one, each service has been served by two
// regions and called by five clusters. In the worst, each has been served by 25 regions and called by 25
// clusters, which exceeds every limit on series, and tracing has left an exemplar in every bucket.
func TestBenchScrape(t *testing.T) {
	t.Run("usual", func(t *testing.T) {
		if body := scrapebench.Measure(t, "gateway", busyGateway(t, 2, 5, "")); bytes.Contains(body, []byte(`"_other"`)) {
			t.Error("a limit on series is reached")
		}
	})
	t.Run("worst", func(t *testing.T) {
		if body := scrapebench.Measure(t, "gateway_worst", busyGateway(t, 25, 25, "4bf92f3577b34da6a3ce929d0e0e4736")); !bytes.Contains(body, []byte(`"_other"`)) {
			t.Error("no limit on series is reached")
		}
	})
}

func peer(n int) federation.ClusterName {
	return federation.ClusterName(fmt.Sprintf("prod-%03d", n%(scrapebench.Clusters-1)))
}

// busyGateway fills the registry through the calls that the egress and the ingress make.
func busyGateway(t *testing.T, targets, callers int, traceID string) http.Handler {
	reg := prometheus.NewRegistry()
	reg.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	recorder := telemetry.New(reg, slog.New(slog.DiscardHandler))
	book, err := resilience.NewBook(resilience.DefaultConfig(), func() time.Duration { return time.Hour })
	if err != nil {
		t.Fatal(err)
	}
	reg.MustRegister(book)
	tbl := &table.Table{Self: "home", Region: "eu-central-1", Peers: map[federation.ClusterName]table.Peer{}}
	for n := range scrapebench.Clusters - 1 {
		tbl.Peers[peer(n)] = table.Peer{Region: federation.Region(fmt.Sprint("us-east-", n%scrapebench.Regions))}
		recorder.Attempt(peer(n), "accepted")
		recorder.Attempt(peer(n), "silent")
	}
	dialAll(t, reg)
	for s := range scrapebench.Services {
		port := federation.ServicePort{Service: federation.ServiceName{Namespace: fmt.Sprint("team-", s%50), Name: fmt.Sprint("checkout-", s)}, Port: 8080}
		connection := func(side string, c federation.ClusterName) {
			recorder.Began(side)
			recorder.Ended(telemetry.Access{Side: side, Service: port, Cluster: c, Outcome: "ok", Connect: time.Millisecond})
		}
		requests := recorder.Requests().Service(port)
		for n := range targets {
			c := peer(s + n)
			book.Target(resilience.Key{Port: port, Cluster: c})
			connection(telemetry.Egress, c)
			durations := append(table.DurationBounds(), time.Minute)
			if s*targets > 10_000 { // every limit is reached, so more requests would add no series
				durations = durations[:1]
			}
			for i, took := range durations {
				status := [...]int{200, 404, 503}[i%3]
				requests.Responded(tbl, c, callstats.HTTP, status)
				requests.Observe(tbl, callstats.Result{Cluster: c, Protocol: callstats.HTTP, Status: status, End: callstats.Success, Duration: took, TraceID: traceID})
			}
		}
		for n := range callers {
			connection(telemetry.Ingress, peer(s+n))
		}
	}
	return admin.Admin{Metrics: reg}.Handler()
}

// dialAll gives every peer the series of a tunnel.
func dialAll(t *testing.T, reg *prometheus.Registry) {
	cfg, start := tunnel.DefaultPathConfig(), time.Now()
	cfg.Instance, cfg.Cluster = "gateway-0", "home"
	paths, err := tunnel.NewSet(cfg, tunnel.PathDeps{
		Dial: func(context.Context, tunnel.Key) (net.Conn, error) {
			near, far := net.Pipe()
			return near, far.Close()
		},
		OnOpen: func(*tunnel.Incoming) {}, OnChange: func(tunnel.Key, table.PathState, string) {},
		Now: func() time.Duration { return time.Since(start) + time.Second }, Metrics: tunnel.NewMetrics(reg),
	})
	if err != nil {
		t.Fatal(err)
	}
	var keys []tunnel.Key
	for n := range scrapebench.Clusters - 1 {
		keys = append(keys, tunnel.KeyOf(peer(n), federation.GatewayAddress{Instance: "gateway-0", Address: string(peer(n))}))
	}
	paths.Sync(keys)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { _ = paths.Run(ctx) })
	for n := 0; n < len(keys); <-time.After(100 * time.Millisecond) {
		if n, err = testutil.GatherAndCount(reg, "causeway_tunnel_dial_seconds"); err != nil || ctx.Err() != nil {
			t.Fatalf("%d peers were dialled: %v", n, err)
		}
	}
}
