package tunnel

import (
	"slices"
	"time"
)

// shrinkEvery bounds how often all paths are gone through for those who are refused.
const shrinkEvery = 100 * time.Millisecond

// shrinkPause is for how long nothing is dialled ahead of demand then, only to be closed again.
const shrinkPause = time.Second

// Shrink closes the idle tunnels that demand has left behind, for a process that is short of descriptors
// or memory: by themselves they go within minutes, and keep clients out meanwhile. The warm ones
// of paths that are wanted stay, and as many as a peer may need that has no other way to us.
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
		p.closeOldest(len(p.idle) - maxWarm)
		return
	}
	p.wanted = 0 // neither what the table once said, nor that clients have strayed here, is a reason to be warm
	if Heat(p.heat.Load()) == Cold && p.inUse.Load() == 0 {
		p.lastOpen.Store(0)
	}
	if p.target = p.warm(now); len(p.idle) > p.target {
		p.notAhead = max(p.notAhead, now+shrinkPause)
		time.AfterFunc(shrinkPause, p.ask)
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
