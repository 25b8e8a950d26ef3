//go:build bench

package gatewaybench

import (
	"flag"
	"net"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/e2e/wan"
	"github.com/causeway-mesh/causeway/e2e/wan/link"
)

const (
	lossShare   = 0.01 // of the packets in each direction
	lossFlows   = 32
	lossRamp    = 2 * time.Second
	lossSettle  = 500 * time.Millisecond // at the full rate, before requests are measured
	lossTimeout = 5 * time.Second
)

var (
	lossRate     = flag.Int("loss-rate", 2000, "requests a second of TestBenchLoss")
	lossFor      = flag.Duration("loss-for", 4*time.Second, "how long TestBenchLoss measures each pair")
	lossBefore   = flag.Duration("loss-before", 0, "how long the link of TestBenchLoss has been lossy, at two requests a second, when the downloads begin")
	lossFlowMbit = flag.Int("loss-flow-mbit", 4, "what each bulk flow of TestBenchLoss offers, in Mbit/s")
)

// TestBenchLoss: 2,000 requests a second beside 32 bulk downloads, on a 66 ms link that loses 1 % of the
// packets in each direction, independently. Our gateways and the previous version's take turns, newly started
// each time, with cubic and with BBR.
//
// Each request is a new connection without early data: 128 bytes there, 1 KiB back. The loop is open: a request
// is timed from when it was due, and one that fails counts as slower than all others. The rate rises evenly for
// 2 s, so that a pool of tunnels can grow without a storm of handshakes. The first 2.5 s are left out of the
// times, not of the failures.
//
// The endpoint paces each download to 4 Mbit/s. That is about twice what one cubic connection
// carries on this link; unpaced, BBR would fill the processors and these would be measured.
//
// loss_p99_ratio is our p99 over the previous version's, with the congestion control that makes it higher; its
// goal is at most 1.25. Read the bulk rates beside it: a pair can buy a short tail by starving the downloads.
// Those of bulk_rate are the first clients that the path has. For busy_bulk_rate they are then replaced by new ones,
// and the requests are made again.
func TestBenchLoss(t *testing.T) {
	var ratios []float64
	eachCongestion(t, func(t *testing.T, cc congestion) {
		f := lossFigures{costs{}, costs{}, costs{}, costs{}, costs{}, costs{}, costs{}}
		freshTurns(t, versions(), func(t *testing.T, c contender) { f.measure(t, c, cc) })
		name := "loss_" + string(cc)
		f.dropped.print(name+"_dropped", "%")
		f.cpu.print(name+"_cpu", "cores")
		f.bulk.print(name+"_bulk_rate", "Mbit/s")
		f.busyBulk.print(name+"_busy_bulk_rate", "Mbit/s")
		f.failed.print(name+"_failed", "connections")
		f.p50.print(name+"_p50", "ms")
		f.p99.print(name+"_p99", "ms")
		if f.p99.paired(previous) && !t.Failed() {
			ratio := f.p99.ratio(string(previous))
			line(name+"_p99_ratio", ratio, "ratio")
			line(name+"_bulk_rate_ratio", f.bulk.ratio(string(previous)), "ratio")
			line(name+"_busy_bulk_rate_ratio", f.busyBulk.ratio(string(previous)), "ratio")
			ratios = append(ratios, ratio)
		}
	})
	if len(ratios) > 0 && !t.Failed() {
		line("loss_p99_ratio", slices.Max(ratios), "ratio")
	}
}

type lossFigures struct{ p50, p99, failed, bulk, busyBulk, cpu, dropped costs }

// measure is one turn.
func (f lossFigures) measure(t *testing.T, c contender, cc congestion) {
	w, network := newLinkedWorld(t, roundTrip)
	w.control(cc)
	small := exchange{request: 128, answer: 1 << 10}
	requests, bulk := w.export("small", w.looping(small.serve)), w.export("bulk", w.pacedEndpoint(*lossFlowMbit))
	p := w.gateways(c, eastOnly, requests, bulk)
	if lose(t, network); *lossBefore > 0 {
		const every = 500 * time.Millisecond
		w.offer(requests.egress, load{exchange: small, clients: int(*lossBefore / every), every: every, timeout: lossTimeout})
	}
	flows := w.newDownloads(bulk.egress, lossFlows)

	every := time.Second / time.Duration(*lossRate)
	unmeasured := int((lossRamp/2 + lossSettle) / every)
	clients := load{exchange: small, clients: unmeasured + int(*lossFor/every), every: every, ramp: lossRamp, timeout: lossTimeout}
	var all result
	before, began := p.cpu(), time.Now()
	f.bulk.add(p, flows.rate(func() { all = w.offer(requests.egress, clients) }))
	f.cpu.add(p, (p.cpu()-before).Seconds()/time.Since(began).Seconds())
	measured := result{took: all.took[unmeasured:]}
	f.p50.add(p, 1000*min(measured.percentile(50), lossTimeout+*lossFor).Seconds())
	f.p99.add(p, 1000*min(measured.percentile(99), lossTimeout+*lossFor).Seconds())
	f.failed.add(p, float64(all.failed()))
	f.dropped.add(p, droppedPercent(network))

	if planned := clients.due(clients.clients); planned.Seconds() < 0.95*all.offered.Seconds() {
		t.Errorf("invalid: the requests of %v took %v to begin; run it on an idle machine", planned, all.offered)
	}
	if broken := flows.broken.Load(); broken > 0 || measured.percentile(99) == never {
		t.Errorf("invalid: %d of %d downloads have broken, and %d of %d requests failed", broken, lossFlows, all.failed(), len(all.took))
	}
	if all.failed() > 0 && c == current || t.Failed() {
		w.explain(p)
	}

	flows.stop()
	flows = w.newDownloads(bulk.egress, lossFlows)
	f.busyBulk.add(p, flows.rate(func() { w.offer(requests.egress, clients) }))
	if broken := flows.broken.Load(); broken > 0 {
		t.Errorf("invalid: %d of %d downloads on the busy path have broken", broken, lossFlows)
	}
}

func lose(t *testing.T, network *wan.WAN) {
	t.Helper()
	for _, s := range network.Status() {
		if err := network.Set(s.From, s.To, link.Settings{Delay: s.Settings.Delay, Loss: lossShare}); err != nil {
			t.Fatal(err)
		}
	}
}

// droppedPercent is the share of all packets that the link has dropped.
func droppedPercent(network *wan.WAN) float64 {
	var dropped, entered uint64
	for _, s := range network.Status() {
		dropped, entered = dropped+s.Counters.Dropped(), entered+s.Counters.Entered
	}
	return 100 * float64(dropped) / float64(entered)
}

// pacedEndpoint gives the address of an endpoint whose kernel sends at most mbit Mbit/s on each connection.
func (w *world) pacedEndpoint(mbit int) string {
	w.t.Helper()
	l, err := w.east.listen()
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = l.Close() })
	err = withSocket(l.(*net.TCPListener), func(fd int) error { // accepted sockets inherit it
		return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_MAX_PACING_RATE, mbit*1e6/8)
	})
	if err != nil {
		w.t.Fatal(err)
	}
	w.work.Go(func() { serve(l) })
	return l.Addr().String()
}
