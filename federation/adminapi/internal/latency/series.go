package latency

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// A pair is slow at slowFactor times its usual round trip, if that is at least slowMarginMS more.
const (
	slowFactor   = 1.5
	slowMarginMS = 10
	lossyFrom    = 0.01
)

// point is the round trips (ms) and loss of one sample or one step. The zero value is a gap.
type point struct {
	p50, p99, loss float32
	down           bool
}

// series is the past of one pair.
type series struct {
	// recent has one point for each Interval of the Window, and hour one for each Step.
	recent, hour ring
	// latest has the figures of the last sample that had any, and the counts of the last one.
	latest explain.RegionPair
}

func newSeries(p pair) *series {
	return &series{
		recent: ring{size: int64(Window / Interval)}, hour: ring{size: int64(Retention / Step)},
		latest: explain.RegionPair{From: string(p.from), To: string(p.to)},
	}
}

func (s *series) add(in *sample, now time.Duration) {
	p := point{p50: percentile(in.measured, 50), p99: percentile(in.measured, 99), down: in.isDown()}
	l := &s.latest
	if n := float64(len(in.measured)); n > 0 {
		p.loss = float32(in.loss / n)
		l.RTTMS, l.JitterMS, l.Loss = rounded(p.p50), rounded(in.jitter/n), rounded(p.loss)
	} else if in.current > 0 {
		l.RTTMS, l.JitterMS, l.Loss = rounded(percentile(in.estimated, 50)), 0, 0
	}
	s.recent.put(int64(now/Interval), p)
	s.hour.put(int64(now/Step), summary(s.recent.last(int(now%Step/Interval)+1)))

	window := summary(s.recent.points)
	l.P50MS, l.P99MS, l.UsualMS = rounded(window.p50), rounded(window.p99), rounded(usual(s.hour.points))
	l.Links, l.LinksDown, l.AgeMS = in.links, in.down, in.age.Milliseconds()
	if l.State = state(in, l); l.State == explain.PairEstimated {
		l.P50MS, l.P99MS = l.RTTMS, 0
	}
}

func state(in *sample, l *explain.RegionPair) explain.PairState {
	switch {
	case in.current == 0:
		return explain.PairStale
	case in.isDown():
		return explain.PairDown
	case len(in.measured) > 0 && slow(l.RTTMS, l.UsualMS):
		return explain.PairSlow
	case l.Loss >= lossyFrom:
		return explain.PairLossy
	case in.down > 0:
		return explain.PairPartial
	case l.RTTMS == 0:
		return explain.PairUnknown
	case len(in.measured) == 0:
		return explain.PairEstimated
	}
	return explain.PairOK
}

func slow(rttMS, usualMS float64) bool { return rttMS >= max(usualMS*slowFactor, usualMS+slowMarginMS) }

// MarkSlow gives the links that make their pair of regions slow its usual round trip.
func MarkSlow(links []explain.Leg, pairs []explain.RegionPair) {
	usual := map[[2]string]float64{}
	for i := range pairs {
		if p := &pairs[i]; p.State == explain.PairSlow {
			usual[[2]string{p.From, p.To}] = p.UsualMS
		}
	}
	for i := 0; len(usual) > 0 && i < len(links); i++ {
		l := &links[i]
		if ms := usual[[2]string{l.FromRegion, l.ToRegion}]; l.State == string(table.PathUp) && !l.Estimated && slow(l.RTTMS, ms) {
			l.UsualMS = ms
		}
	}
}

// summary merges points: the percentiles of theirs, and the highest loss.
func summary(points []point) (out point) {
	var p50s, p99s [Window / Interval]float32
	n := 0
	for _, p := range points {
		out.down, out.loss = out.down || p.down, max(out.loss, p.loss)
		if p.p50 > 0 {
			p50s[n], p99s[n] = p.p50, p.p99
			n++
		}
	}
	out.p50, out.p99 = percentile(p50s[:n], 50), percentile(p99s[:n], 99)
	return out
}

// usual is a low percentile, so that a pair stays slow for most of an hour before that becomes usual.
func usual(hour []point) float32 {
	var buffer [Retention / Step]float32
	values := buffer[:0]
	for _, p := range hour {
		if p.p50 > 0 {
			values = append(values, p.p50)
		}
	}
	return percentile(values, 10)
}

// ring holds the points of the last size consecutive slots, the oldest first.
type ring struct {
	size, newest int64
	points       []point
}

// put sets the point of a slot, which is not before the newest. Slots in between become gaps.
func (r *ring) put(slot int64, p point) {
	missing := min(slot-r.newest, r.size)
	if len(r.points) == 0 {
		missing = 1
	}
	if excess := int64(len(r.points)) + missing - r.size; excess > 0 {
		r.points = r.points[:copy(r.points, r.points[excess:])]
	}
	r.points = append(r.points, make([]point, missing)...)
	r.newest, r.points[len(r.points)-1] = slot, p
}

func (r *ring) last(n int) []point { return r.points[max(0, len(r.points)-n):] }
