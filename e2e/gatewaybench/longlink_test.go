//go:build bench

package gatewaybench

import (
	"flag"
	"slices"
	"testing"
	"time"
)

const longRoundTrip = 146 * time.Millisecond

var (
	longRamp = flag.Duration("long-ramp", 5*time.Second, "how long TestBenchLongLink lets a stream ramp up")
	longFor  = flag.Duration("long-for", 3*time.Second, "how long TestBenchLongLink measures a stream")
)

// TestBenchLongLink: one download on a clean 146 ms link without a bandwidth limit, through our gateways and
// on a direct connection, with cubic and with BBR. The rate is read for 3 s, after 5 s (34 round trips) of
// ramp-up. The kernel's largest send buffer (tcp_wmem) bounds the direct connection. long_link_rate_ratio is
// ours over the direct one's, with the congestion control that makes it lower; its goal is at least 0.9.
//
// The growth lines are the rate in the second half of the 3 s over that in the first. Well above 1, the stream was still
// ramping up, as cubic does for long once it has left slow start early: repeat with a longer -long-ramp.
func TestBenchLongLink(t *testing.T) {
	var ratios []float64
	eachCongestion(t, func(t *testing.T, cc congestion) {
		ramp, rate, growth := costs{}, costs{}, costs{}
		freshTurns(t, []contender{current, noProxy}, func(t *testing.T, c contender) {
			w, _ := newLinkedWorld(t, longRoundTrip)
			w.control(cc)
			p := w.direct()
			if c != noProxy {
				p = w.gateways(c, eastOnly, w.export("bulk", w.endpoint))
			}
			stream := w.newDownloads(p.address, 1)
			early := stream.rate(func() { time.Sleep(*longRamp) })
			half := func() { time.Sleep(*longFor / 2) }
			first, second := stream.rate(half), stream.rate(half)
			if stream.broken.Load() > 0 || first == 0 || second == 0 {
				w.explain(p)
				t.Fatalf("the stream has broken or stalled after %d bytes", stream.bytes.Load())
			}
			ramp.add(p, early)
			rate.add(p, (first+second)/2)
			growth.add(p, second/first)
		})
		name := "long_link_" + string(cc)
		ramp.print(name+"_ramp_rate", "Mbit/s")
		growth.print(name+"_growth", "ratio")
		rate.print(name+"_rate", "Mbit/s")
		if rate.paired(noProxy) {
			ratio := rate.ratio(string(noProxy))
			line(name+"_rate_ratio", ratio, "ratio")
			ratios = append(ratios, ratio)
		}
	})
	if len(ratios) > 0 && !t.Failed() {
		line("long_link_rate_ratio", slices.Min(ratios), "ratio")
	}
}
