package tunnel

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/prober"
)

// Quality is how a path carries.
type Quality = prober.Quality

// LastLate is a path's latest late probe.
type LastLate = prober.LastLate

const (
	// Large frames are a bulk transfer if bulkBytes of them pass within a second. Its queue is gone after bulkLasts.
	bulkBytes, bulkLasts = 256 << 10, 2 * time.Second
	// compareFor is how long paths are probed fast after one of them was last in doubt.
	compareFor = 5 * time.Second
)

// bulkMeter notices bulk transfers to and from one cluster. Times are on our clock; 0 is never.
type bulkMeter struct{ bytes, marked, until atomic.Int64 }

// noteData counts a frame with n bytes of either direction.
func (t *Tunnel) noteData(n int) {
	t.traffic.Add(int64(n))
	if n <= smallFrame {
		return
	}
	if m := t.bulk.Load(); m != nil && m.bytes.Add(int64(n))%bulkBytes < int64(n) {
		if now := int64(t.now()); now-m.marked.Swap(now) < int64(time.Second) {
			m.until.Store(now + int64(bulkLasts))
		}
	}
}

func (p *Path) carriesBulk() bool { return int64(p.deps.Now()) < p.bulk.until.Load() }

// inDoubt has the path probed fast, and its alternatives too if traffic goes here: slow heartbeats could
// not show in time whether they are better.
func (p *Path) inDoubt() {
	if p.probeFast(); p.heat() == Hot && p.set != nil {
		p.set.compare()
	}
}

func (p *Path) probeFast() {
	was := p.pace()
	if p.usage.comparedUntil.Store(int64(p.deps.Now() + compareFor)); p.pace() != was {
		p.prober.Hasten()
	}
}

func (p *Path) compared() bool { return int64(p.deps.Now()) < p.usage.comparedUntil.Load() }

// compare has all paths probed fast that are not Cold.
func (s *Set) compare() {
	now, next := s.deps.Now(), s.nextCompare.Load()
	if int64(now) < next || !s.nextCompare.CompareAndSwap(next, int64(now+time.Second)) {
		return
	}
	for _, p := range s.list() {
		p.probeFast()
	}
}

func (p *Path) degraded(evidence federation.Degradation) {
	if p.deps.OnDegraded != nil {
		p.deps.OnDegraded(p.key, evidence)
	}
}

// sweep probes the path's tunnels, and tells the prober how many of those in use have stalled.
func (p *Path) sweep(ctx context.Context) {
	all := p.dialled.appendTo(nil)
	used := slices.DeleteFunc(slices.Clone(all), func(t *Tunnel) bool {
		return t.cfg.Purpose != ForData || t.givenUp() || t.traffic.Load() == 0 && !(*pooled)(t).Busy()
	})
	Sweep(ctx, all, p.cfg.Keepalive, p.prober.Timeout())
	stalled := 0
	for _, t := range used {
		if t.givenUp() {
			stalled++
		}
	}
	p.prober.Progress(len(used), stalled, p.cfg.Keepalive)
}
