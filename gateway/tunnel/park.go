package tunnel

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/table"
)

// A link that has become much slower looks like a dead one at first, and new connections over it take several of its
// round trips. So a silent tunnel is kept for a while, and used again if it answers.

// park keeps new streams off a silent tunnel until its next PONG, and postpones its end. It returns false for a tunnel
// that cannot be kept.
func (t *Tunnel) park() bool {
	if t.cfg.KeepSilent == 0 || !t.Shared() {
		return false
	}
	if t.parkedUntil.CompareAndSwap(0, int64(t.now()+t.cfg.KeepSilent)) {
		t.Ping()
	}
	return true
}

func (t *Tunnel) parked() bool { return t.parkedUntil.Load() != 0 }

// unpark returns a tunnel to the pool if it was parked. Its reader calls that after a PONG.
func (p *Path) unpark(t *Tunnel) {
	if t.parkedUntil.Swap(0) != 0 {
		p.pool.Greeted((*pooled)(t))
		p.pool.Release((*pooled)(t))
	}
}

// Awaited is how much of a silence timeout is left in which the peer may yet answer on a tunnel that stands. It is 0 for
// a path that answers, and for one whose tunnels have been reset.
func (p *Path) Awaited(timeout time.Duration) time.Duration {
	if p.State() != table.PathDown && !p.Suspect() || !slices.ContainsFunc(p.dialled.appendTo(nil), (*Tunnel).Shared) {
		return 0
	}
	return max(0, timeout-(p.deps.Now()-time.Duration(p.suspicion.heard.Load())))
}
