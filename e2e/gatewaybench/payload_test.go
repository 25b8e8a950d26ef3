//go:build bench

package gatewaybench

import (
	"slices"
	"testing"
	"time"
)

// TestBenchPayloadBurst is TestBenchBurst with 1 KiB requests and 16 KiB answers, for our gateways, the
// previous version's, and no proxy. 1,000 clients connect at once over the 66 ms link, with early data and
// the host's congestion control; each is timed from its connect() to the last byte of its answer. The cold
// burst meets a spare region that has had no traffic; the warm one follows a second after the cold one has left.
func TestBenchPayloadBurst(t *testing.T) {
	type figures struct{ p50, p99, cpu, failed costs }
	pools, all := []string{"cold", "warm"}, map[string]figures{}
	for _, pool := range pools {
		all[pool] = figures{costs{}, costs{}, costs{}, costs{}}
	}
	clients := load{exchange: exchange{request: 1 << 10, answer: 16 << 10}, clients: *burst, timeout: burstPatience}
	freshTurns(t, []contender{current, released, noProxy}, func(t *testing.T, c contender) {
		w := newFarWorld(t)
		w.endpoint = w.looping(clients.serve)
		p := w.direct()
		if c != noProxy {
			p = w.spare(c)
		}
		for _, pool := range pools {
			time.Sleep(time.Second) // of rest
			if pool == "cold" && p.failOver != nil {
				p.failOver()
			}
			before, f := p.cpu(), all[pool]
			r := w.offer(p.address, clients)
			f.cpu.add(p, float64((p.cpu()-before).Microseconds())/float64(*burst))
			f.p50.add(p, rtts(min(r.percentile(50), clients.timeout)))
			f.p99.add(p, rtts(min(r.percentile(99), clients.timeout)))
			f.failed.add(p, float64(r.failed()))
			if r.failed() > 0 && c == current {
				t.Errorf("%d clients of a %s pool have failed", r.failed(), pool)
				w.explain(p)
			}
		}
	})
	for _, pool := range pools {
		f, name := all[pool], "burst_16kib_"+pool
		f.failed.print(name+"_failed", "connections")
		f.cpu.print(name+"_cpu", "us")
		f.p50.print(name+"_p50", "RTT")
		f.p99.print(name+"_p99", "RTT")
		if f.p99.paired(released) && slices.Max(f.failed[string(released)]) == 0 { // its timeouts would flatter ours
			line(name+"_p99_ratio", f.p99.ratio(string(released)), "ratio")
		}
	}
}
