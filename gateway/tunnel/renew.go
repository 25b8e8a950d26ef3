package tunnel

import (
	"errors"
	"slices"
	"time"
)

// ErrOld ends a tunnel whose certificates come to their end, or have. A stream on it goes on:
// whoever closes for this reason waits for the tunnel to be free.
var ErrOld = errors.New("tunnel is replaced: its certificates grow old")

// Age is how long ago the full handshake was that the tunnel rests on.
func (t *Tunnel) Age() time.Duration { return t.now() - t.born }

// Renew closes tunnels of ours that are worn and that nobody uses, so that no stream begins on
// one that has to end soon. Called again and again, it replaces all of them little by little.
func (s *Set) Renew(worn func(*Tunnel) bool) {
	for _, p := range s.list() {
		p.renew(worn)
	}
}

// renew closes one beat, for the other one has to vouch for the path meanwhile, and a
// sixteenth of the idle tunnels, or a few.
func (p *Path) renew(worn func(*Tunnel) bool) {
	var old []*Tunnel
	p.mu.Lock()
	for t := range p.all {
		if t.cfg.Purpose == ForBeats && worn(t) {
			old = append(old, t)
			break
		}
	}
	left := max(maxAhead, len(p.idle)/16)
	p.idle = slices.DeleteFunc(p.idle, func(t *Tunnel) bool {
		if left == 0 || !worn(t) {
			return false
		}
		left--
		old = append(old, t)
		return true
	})
	p.mu.Unlock()
	for _, t := range old {
		t.closeFree(ErrOld)
	}
}
