//go:build bench

package gatewaybench

import (
	"fmt"
	"strconv"
	"testing"
)

// TestBenchInFlight compares the processor time of an HTTP/1.1 request over a link of 66 ms, with 1,000 and with 100 in flight.
func TestBenchInFlight(t *testing.T) {
	w := newFarWorld(t)
	w.endpoint = w.webServer(http1)
	p, each := w.httpGateways(http1), map[int]float64{}
	for _, clients := range []int{100, 1000} {
		l, requests := httpLoad{version: http1, args: []string{"--h1", "-c", strconv.Itoa(clients)}}, 100*clients
		w.h2load(p, l, requests/10) // opens the tunnels
		before := p.cpu()
		w.h2load(p, l, requests)
		each[clients] = float64((p.cpu() - before).Microseconds()) / float64(requests)
		line(fmt.Sprintf("http1_%d_in_flight_cpu", clients), each[clients], "us")
	}
	line("http1_in_flight_cpu_ratio", each[1000]/each[100], "ratio")
}
