//go:build bench

package gatewaybench

import (
	"context"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// A count, not a duration: with one, h2load may never end if its clients reconnect.
var httpRequests = flag.Int("http-requests", 20_000, "requests through a pair in each round of TestBenchHTTP")

// httpLoad is a workload of h2load or, with gRPC, of grpc-go's client.
type httpLoad struct {
	name    string // of its lines
	version httpVersion
	args    []string // of h2load
}

// serve starts the workload's endpoint.
func (l httpLoad) serve(w *world) {
	if l.version == unaryGRPC {
		w.endpoint = w.grpcServer()
		return
	}
	w.endpoint = w.webServer(l.version)
}

// send sends n requests through a pair. Each must succeed.
func (l httpLoad) send(w *world, p *pair, n int) {
	if l.version == unaryGRPC {
		w.grpcCalls(p, n)
		return
	}
	w.h2load(p, l, n)
}

// ordinaryHeaders are h2load's arguments for 20 headers, such as a browser's request has behind an ingress.
func ordinaryHeaders() (args []string) {
	for _, header := range []string{
		"accept: text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,*/*;q=0.8",
		"accept-encoding: gzip, deflate, br, zstd",
		"accept-language: en-US,en;q=0.5",
		"authorization: Bearer " + strings.Repeat("eyJhbGciOiJSUzI1", 12),
		"cache-control: no-cache",
		"cookie: theme=dark; consent=1; cart=4f1c2a9be07d4c55a1b3",
		"origin: https://shop.example.org",
		"priority: u=0, i",
		"referer: https://shop.example.org/products/shoes?page=2",
		"sec-fetch-dest: document",
		"sec-fetch-mode: navigate",
		"sec-fetch-site: same-origin",
		"user-agent: Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0",
		"x-client-version: 7.14.2",
		"x-forwarded-for: 203.0.113.7",
		"x-forwarded-host: shop.example.org",
		"x-forwarded-port: 443",
		"x-forwarded-proto: https",
		"x-real-ip: 203.0.113.7",
		"x-request-id: 9b2f6c1e-53d7-4a08-b6f4-0c7e1d3a8f25",
	} {
		args = append(args, "-H", header)
	}
	return args
}

// TestBenchHTTP: the processor time of both proxies for each request, beside a pair of haproxies that pool
// their connections. nginx answers with 1 KiB. Any request that fails, fails the benchmark.
// The ratio is to the cheaper of two such pairs, with one thread and with two: which that is depends on the workload.
//
//   - http1: 32 kept HTTP/1.1 connections, beside Traefik too.
//   - newconn: the same, with a connection for each request.
//   - http2: 4 h2c connections with 16 streams each.
//   - headers1, headers2: http1 and http2 with 20 ordinary headers.
//   - grpc: see grpcCalls.
//   - routes: see routesCost.
//   - latency: see addedLatency.
//
// The previous version's gateways and a bare relay take their turns too.
func TestBenchHTTP(t *testing.T) {
	t.Run("http1", keptHTTP1.compare)
	t.Run("newconn", newHTTP1.compare)
	t.Run("http2", keptHTTP2.compare)
	t.Run("headers1", headersHTTP1.compare)
	t.Run("headers2", headersHTTP2.compare)
	t.Run("grpc", keptGRPC.compare)
	t.Run("routes", routesCost)
	t.Run("latency", addedLatency)
}

var (
	keptHTTP1 = httpLoad{"http1", http1, []string{"--h1", "-c", "32"}}
	newHTTP1  = httpLoad{"http1_newconn", http1, []string{"--h1", "-c", "32", "-H", "Connection: close"}}
	keptHTTP2 = httpLoad{"http2", http2, []string{"-c", "4", "-m", "16"}}
	keptGRPC  = httpLoad{"grpc", unaryGRPC, nil}

	headersHTTP1 = httpLoad{"http1_headers", http1, slices.Concat(keptHTTP1.args, ordinaryHeaders())}
	headersHTTP2 = httpLoad{"http2_headers", http2, slices.Concat(keptHTTP2.args, ordinaryHeaders())}
)

func (l httpLoad) compare(t *testing.T) {
	w := newWorld(t, loopback, loopback)
	l.serve(w)
	pairs := []*pair{w.httpGateways(l.version), w.poolingHaproxy(l.version, "haproxy", 2), w.poolingHaproxy(l.version, "haproxy_1thread", 1)}
	if *previousProgram != "" {
		pairs = append(pairs, w.httpGatewaysOf(previous, l.version))
	}
	if l.name != newHTTP1.name { // it would make a handshake for each request
		pairs = append(pairs, w.bareRelay())
	}
	if l.name == keptHTTP1.name {
		pairs = append(pairs, w.traefiks()...)
	}
	cpu, rate := l.measure(w, pairs...)
	for _, p := range pairs {
		if p.egress.admin != "" {
			line(l.name+"_allocations_"+p.name, l.allocations(w, p), "objects")
		}
	}
	rate.print(l.name+"_rate", "requests/s")
	cpu.print(l.name+"_cpu", "us")
	line(l.name+"_cpu_ratio", max(cpu.ratio("haproxy"), cpu.ratio("haproxy_1thread")), "ratio")
	cpu.compareWithTraefiks(l.name)
	for _, other := range []string{string(previous), "relay"} {
		if len(cpu[other]) > 0 {
			line(l.name+"_vs_"+other+"_cpu_ratio", cpu.ratio(other), "ratio")
		}
	}
}

// TestBenchPrevious: the same workloads beside the previous version's gateways alone.
func TestBenchPrevious(t *testing.T) {
	if *previousProgram == "" {
		t.Skip("no -previous")
	}
	for _, l := range []httpLoad{keptHTTP1, newHTTP1, keptHTTP2, headersHTTP1, headersHTTP2, keptGRPC} {
		t.Run(l.name, func(t *testing.T) {
			w := newWorld(t, loopback, loopback)
			l.serve(w)
			cpu, _ := l.measure(w, w.httpGateways(l.version), w.httpGatewaysOf(previous, l.version))
			cpu.print(l.name+"_beside_previous_cpu", "us")
			line(l.name+"_vs_previous_cpu_ratio", cpu.ratio(string(previous)), "ratio")
		})
	}
}

// measure has the pairs take turns.
func (l httpLoad) measure(w *world, pairs ...*pair) (cpu, rate costs) {
	for _, p := range pairs {
		l.send(w, p, 2000) // fills the pools
	}
	cpu, rate = costs{}, costs{}
	turns(w.t, pairs, func(p *pair) {
		before, began := p.cpu(), time.Now()
		l.send(w, p, *httpRequests)
		rate.add(p, float64(*httpRequests)/time.Since(began).Seconds())
		cpu.add(p, float64((p.cpu()-before).Microseconds())/float64(*httpRequests))
	})
	return cpu, rate
}

// allocations is how many objects both gateways of a pair allocate for a request.
func (l httpLoad) allocations(w *world, p *pair) float64 {
	const mallocs, requests = "go_memstats_mallocs_total", 4000
	first := p.counter(w.t, mallocs)
	before := p.counter(w.t, mallocs)
	l.send(w, p, requests)
	scrape := before - first
	return (p.counter(w.t, mallocs) - before - scrape) / requests
}

// h2load sends n requests through a pair. Each must get a 2xx.
func (w *world) h2load(p *pair, l httpLoad, n int) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 5*time.Minute)
	defer cancel()
	args := slices.Concat(l.args, []string{"-n", strconv.Itoa(n), "http://" + p.address + "/"})
	var said []byte
	cmd := exec.CommandContext(ctx, w.find("h2load"), args...)
	err := w.west.do(func() (err error) { said, err = cmd.CombinedOutput(); return err })
	clean := fmt.Sprintf(" %d succeeded, 0 failed, 0 errored, 0 timeout\nstatus codes: %[1]d 2xx,", n)
	if err != nil || !strings.Contains(string(said), clean) {
		w.explain(p)
		w.t.Fatalf("requests through %s have failed (%v): %q", p.name, err, said[max(0, len(said)-1000):])
	}
}
