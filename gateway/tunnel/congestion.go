package tunnel

import (
	"sync/atomic"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

const (
	// A tunnel is lossy once lossyAfter of its segments, and one in lossyOneIn, have been sent again.
	lossyAfter, lossyOneIn = 3, 1000
	// lossCheckEvery is after how many large frames the kernel is asked again.
	lossCheckEvery = 4
	// lossyWarm is how many idle tunnels a lossy path keeps if it has no LossyCongestion.
	lossyWarm = 32
)

// congestion is how far a tunnel has come towards Config.LossyCongestion.
type congestion struct {
	frames  atomic.Uint32
	changed atomic.Bool
}

// CheckCongestion returns why this node does not let a tunnel change to a congestion control, or nil.
func CheckCongestion(name string) error { return tcpinfo.CheckCongestion(name) }

// sharesBulk notes a large frame on a tunnel with several streams. They have one congestion window, which cubic
// keeps small on a lossy link; so such a tunnel changes to a control that ignores random loss.
func (t *Tunnel) sharesBulk() {
	c := &t.congestion
	if t.cfg.LossyCongestion == "" || c.changed.Load() || c.frames.Add(1)%lossCheckEvery != 0 {
		return
	}
	if n, _ := tcpinfo.Count(t.conn); n.Resent >= lossyAfter && n.Resent >= n.Sent/lossyOneIn && !c.changed.Swap(true) {
		tcpinfo.SetCongestion(t.conn, t.cfg.LossyCongestion)
	}
}

// warmAt is how many idle tunnels a wanted path keeps at a rate of loss. Streams never move: where a tunnel cannot
// change its congestion control, those that start together must find one each.
func (p *Path) warmAt(loss float64) int {
	needed := loss*lossyOneIn >= 1 && p.cfg.LossyCongestion == "" && p.heat() == Hot && p.active()
	if !needed || p.usage.crowded.Load() || p.lately(&p.usage.shrunk) || p.key.Via != "" {
		return p.cfg.Warm
	}
	return max(p.cfg.Warm, min(lossyWarm, p.cfg.MaxIdle))
}
