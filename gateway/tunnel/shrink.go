package tunnel

import (
	"slices"
	"time"
)

// shrinkEvery bounds how often all paths are gone through for those who are refused.
const shrinkEvery = 100 * time.Millisecond

// Shrink closes the idle tunnels that demand has left behind, for a process that is short of descriptors
// or memory: by themselves they go within minutes, and keep clients out meanwhile. The warm ones
// of paths that the table wants stay, and all that may be a peer's only way to us.
func (s *Set) Shrink() {
	now, next := s.deps.Now(), s.nextShrink.Load()
	if int64(now) < next || !s.nextShrink.CompareAndSwap(next, int64(now+shrinkEvery)) {
		return
	}
	for _, p := range s.list() {
		p.shrink(now)
	}
}

func (p *Path) shrink(now time.Duration) {
	p.mu.Lock()
	if p.sole(now) {
		p.mu.Unlock()
		return
	}
	if p.target = p.cfg.Warm; Heat(p.heat.Load()) == Cold {
		p.target = 0
		p.lastOpen.Store(0) // that clients have strayed here is no reason to be warm
		p.wanted = 0
	}
	p.closeOldest(len(p.idle) - p.target)
}

// closeOldest closes the n idle tunnels that were used least lately. The caller holds the lock, which
// it gives up.
func (p *Path) closeOldest(n int) {
	extra := slices.Clone(p.idle[:max(n, 0)])
	p.idle = slices.Delete(p.idle, 0, len(extra))
	p.mu.Unlock()
	for _, t := range extra {
		t.closeFree(ErrClosed)
	}
}
