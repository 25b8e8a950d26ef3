package prober

import (
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

// ownStall is the delay of this process from which a late probe says nothing of the path.
const ownStall = 100 * time.Millisecond

// sampler picks the probes of one connection that count for the path's grade. Times are on Deps.Now.
type sampler struct {
	// from is when the latest late answer came. Probes that were sent before have waited for the same segment.
	from atomic.Int64
	// due is when the watch's timer fires next. lateAt is when it last fired late, and lateBy by how much.
	due, lateAt, lateBy atomic.Int64
}

// woke notes that the watch's timer has fired.
func (s *sampler) woke(now time.Duration) {
	if late := int64(now) - s.due.Load(); late > int64(punctual) {
		s.lateBy.Store(late)
		s.lateAt.Store(int64(now))
	}
}

// ownDelay is for how long the timer has shown this process not to run since sent, at least.
func (s *sampler) ownDelay(sent, now time.Duration) time.Duration {
	delay := max(0, int64(now)-s.due.Load())
	if s.lateAt.Load() > int64(sent) {
		delay = max(delay, s.lateBy.Load())
	}
	return time.Duration(delay)
}

// sample grades the path by a PONG; the connection's reader calls it.
func (w *watch) sample(rtt time.Duration) {
	p, now := w.prober, w.conn.LastPong()
	if int64(now-rtt) < w.sampler.from.Load() {
		return
	}
	p.regrade(func(g *grade) {
		late := g.isLate(now, rtt)
		if late {
			w.sampler.from.Store(int64(now))
			own := max(w.sampler.ownDelay(now-rtt, now), tcpinfo.SinceData(w.conn.Socket()))
			if own >= ownStall || rtt-max(own, p.deps.Lag()) <= g.limit() || g.bulkExplains(rtt) && p.deps.Bulk() {
				return
			}
		}
		g.probe(now, rtt, late)
	})
}

// sampleSilence counts a connection that is given up as one late probe.
func (w *watch) sampleSilence(now time.Duration) {
	p := w.prober
	p.noteSegments(w.conn.Socket(), w.counted, now-w.countedAt)
	p.regrade(func(g *grade) {
		if waited := p.Timeout(); !g.bulkExplains(waited) || !p.deps.Bulk() {
			g.probe(now, waited, true)
		}
	})
}
