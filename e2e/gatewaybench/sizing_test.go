//go:build bench

package gatewaybench

import (
	"fmt"
	"testing"
	"time"
)

// TestBenchSizing: the processor time and memory of the busier gateway of a pair, at fixed rates of requests and bytes.
func TestBenchSizing(t *testing.T) {
	const seconds, clients = 10, 50
	w := newWorld(t, loopback, loopback)
	w.env = []string{chartMemory}
	measure := func(name, unit string, p *pair, work func() (done float64)) {
		egress, ingress, began := p.egress.cpu(), p.receive.cpu(), time.Now()
		done := work()
		took := time.Since(began).Seconds()
		line(name+"_rate", done/took, unit)
		line(name+"_cpu", 1000*max(p.egress.cpu()-egress, p.receive.cpu()-ingress).Seconds()/took, "millicores")
		line(name+"_memory", float64(max(p.egress.rss(), p.receive.rss()))/1024, "MiB")
	}
	for _, mbit := range []int{100, 1000} {
		p := w.gateways(current, eastOnly, w.export("bulk", w.pacedEndpoint(mbit/10)))
		flows := w.newDownloads(p.address, 10)
		measure(fmt.Sprint("sizing_bulk_", mbit), "Mbit/s", p, func() float64 { return seconds * flows.rate(func() { time.Sleep(seconds * time.Second) }) })
		flows.stop()
	}
	w.endpoint = w.webServer(http1)
	p := w.httpGateways(http1)
	for _, rate := range []int{100, 1000, 5000} {
		// The clients start a millisecond apart, so that their requests do not come in batches.
		l := httpLoad{args: []string{"--h1", "-c", fmt.Sprint(clients), "--rps", fmt.Sprint(rate / clients), "-r", "1", "--rate-period", "1ms"}}
		measure(fmt.Sprint("sizing_http_", rate), "requests/s", p, func() float64 { w.h2load(p, l, rate*seconds); return float64(rate * seconds) })
	}
}
