//go:build bench

package gatewaybench

import (
	"slices"
	"testing"
)

// TestBenchPayloadBurst is TestBenchBurst with 1 KiB requests and 16 KiB answers, for our gateways, the
// previous version's, and no proxy. 1,000 clients connect at once over the 66 ms link, with early data and
// the host's congestion control; each is timed from its connect() to the last byte of its answer. The cold
// burst meets a spare region that has had no traffic; the warm one follows a second after the cold one has left.
func TestBenchPayloadBurst(t *testing.T) {
	all := newBursts()
	clients := load{exchange: exchange{request: 1 << 10, answer: 16 << 10}, clients: *burst, timeout: burstPatience}
	freshTurns(t, append(versions(), noProxy), func(t *testing.T, c contender) {
		w := newFarWorld(t)
		w.endpoint = w.looping(clients.serve)
		p := w.direct()
		if c != noProxy {
			p = w.spare(c)
		}
		all.measure(w, p, func() burstResult {
			r := w.offer(p.address, clients)
			return burstResult{p50: min(r.percentile(50), clients.timeout), p99: min(r.percentile(99), clients.timeout), failed: r.failed()}
		})
	})
	for _, f := range all {
		name := "burst_16kib_" + f.pool
		f.print(name)
		if f.p99.paired(previous) && slices.Max(f.failed[string(previous)]) == 0 { // its timeouts would flatter ours
			line(name+"_p99_ratio", f.p99.ratio(string(previous)), "ratio")
		}
	}
}
