//go:build bench

package gatewaybench

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// A count, not a duration: with one, h2load may never end if its clients reconnect.
var httpRequests = flag.Int("http-requests", 20_000, "requests through a pair in each round of TestBenchHTTP")

// httpLoad is a workload of h2load.
type httpLoad struct {
	name    string // of its lines
	version httpVersion
	args    []string
}

// TestBenchHTTP: the processor time of both proxies for each request, beside a pair of haproxies that pool
// their connections. nginx answers with 1 KiB. Any request that fails, fails the benchmark.
// The ratio is to the cheaper of two such pairs, with one thread and with two: which that is depends on the workload.
//
//   - http1: 32 kept HTTP/1.1 connections.
//   - newconn: the same, with a connection for each request.
//   - http2: 4 h2c connections with 16 streams each.
//   - round_trips: what a GET and a POST on a kept connection take over the 66 ms link.
func TestBenchHTTP(t *testing.T) {
	t.Run("http1", httpLoad{"http1", http1, []string{"--h1", "-c", "32"}}.compare)
	t.Run("newconn", httpLoad{"http1_newconn", http1, []string{"--h1", "-c", "32", "-H", "Connection: close"}}.compare)
	t.Run("http2", httpLoad{"http2", http2, []string{"-c", "4", "-m", "16"}}.compare)
	t.Run("round_trips", httpRoundTrips)
}

func (l httpLoad) compare(t *testing.T) {
	w := newWorld(t, loopback, loopback)
	w.endpoint = w.webServer(l.version)
	pairs := []*pair{w.httpGateways(l.version), w.poolingHaproxy(l.version, "haproxy", 2), w.poolingHaproxy(l.version, "haproxy_1thread", 1)}
	for _, p := range pairs {
		w.h2load(p, l, 2000) // fills the pools
	}
	cpu, rate := costs{}, costs{}
	turns(t, pairs, func(p *pair) {
		before, began := p.cpu(), time.Now()
		w.h2load(p, l, *httpRequests)
		rate.add(p, float64(*httpRequests)/time.Since(began).Seconds())
		cpu.add(p, float64((p.cpu()-before).Microseconds())/float64(*httpRequests))
	})
	rate.print(l.name+"_rate", "requests/s")
	cpu.print(l.name+"_cpu", "us")
	line(l.name+"_cpu_ratio", max(cpu.ratio("haproxy"), cpu.ratio("haproxy_1thread")), "ratio")
}

// h2load sends n requests through a pair. Each must get a 2xx.
func (w *world) h2load(p *pair, l httpLoad, n int) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 5*time.Minute)
	defer cancel()
	args := slices.Concat(l.args, []string{"-n", strconv.Itoa(n), "http://" + p.address + "/"})
	said, err := exec.CommandContext(ctx, w.find("h2load"), args...).CombinedOutput()
	clean := fmt.Sprintf(" %d succeeded, 0 failed, 0 errored, 0 timeout\nstatus codes: %[1]d 2xx,", n)
	if err != nil || !strings.Contains(string(said), clean) {
		w.explain(p)
		w.t.Fatalf("requests through %s have failed (%v): %q", p.name, err, said[max(0, len(said)-1000):])
	}
}

// httpRoundTrips reports a request's time in units of the same request's without proxies, which is one round trip.
func httpRoundTrips(t *testing.T) {
	for _, v := range []httpVersion{http1, http2} {
		w := newFarWorld(t)
		w.endpoint = w.webServer(v)
		ours := w.httpGateways(v)
		direct, through := w.keptClient(v, w.endpoint), w.keptClient(v, ours.address)
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			trips := costs{}
			for range 3 * *rounds {
				trips.add(ours, through(method).Seconds()/direct(method).Seconds())
			}
			name := fmt.Sprintf("%s_kept_%s_rtts", v, strings.ToLower(method))
			trips.keep(name, "RTT")
			line(name, median(trips[ours.name]), "RTT")
		}
	}
}

// keptClient makes a first request, and returns a function that times further ones on the same connection.
// A POST has a body of 1 KiB.
func (w *world) keptClient(v httpVersion, address string) func(method string) time.Duration {
	var dials atomic.Int32
	transport := &http.Transport{Protocols: new(http.Protocols), DialContext: func(ctx context.Context, _, to string) (net.Conn, error) {
		dials.Add(1)
		return w.west.dial(ctx, to)
	}}
	transport.Protocols.SetHTTP1(v == http1)
	transport.Protocols.SetUnencryptedHTTP2(v == http2)
	w.t.Cleanup(transport.CloseIdleConnections)
	client := &http.Client{Transport: transport, Timeout: 20 * time.Second}
	timed := func(method string) time.Duration {
		var body io.Reader
		if method == http.MethodPost {
			body = strings.NewReader(kibibyte)
		}
		request, err := http.NewRequestWithContext(w.t.Context(), method, "http://"+address+"/", body)
		if err != nil {
			w.t.Fatal(err)
		}
		began := time.Now()
		response, err := client.Do(request)
		if err != nil {
			w.t.Fatal(err)
		}
		defer func() { _ = response.Body.Close() }()
		if got, err := io.ReadAll(response.Body); err != nil || string(got) != kibibyte || dials.Load() != 1 {
			w.t.Fatalf("%s on connection %d: %s, %d bytes, %v", method, dials.Load(), response.Status, len(got), err)
		}
		return time.Since(began)
	}
	timed(http.MethodGet)
	return timed
}
