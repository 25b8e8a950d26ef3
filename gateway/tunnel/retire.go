package tunnel

import (
	"context"
	"errors"
	"slices"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

// Retire asks for no more than that the streams under way may end: nothing is dialled
// ahead any more, and Run ends with the last of them. Called once the peer gateway has
// left the table.
func (p *Path) Retire() { p.retire.Do(func() { close(p.retired) }) }

func (p *Path) isRetired() bool {
	select {
	case <-p.retired:
		return true
	default:
		return false
	}
}

// Finish retires all paths, and is Finish for their tunnels.
func (s *Set) Finish(ctx context.Context) {
	for _, p := range s.list() {
		p.pool.Retire()
	}
	Finish(ctx, s.tunnels())
}

// Renew retires tunnels of ours that are worn, so that no stream begins on one that has to end soon.
// Called again and again, it replaces all of them little by little.
func (s *Set) Renew(worn func(*Tunnel) bool) {
	for _, p := range s.list() {
		p.renew(worn)
	}
}

// renew ends one beat, for the other one has to vouch for the path meanwhile, and some data tunnels.
func (p *Path) renew(worn func(*Tunnel) bool) {
	all := p.dialled.appendTo(nil)
	if i := slices.IndexFunc(all, func(t *Tunnel) bool { return t.cfg.Purpose == ForBeats && worn(t) }); i >= 0 {
		all[i].retire(ErrOld)
	}
	for _, t := range p.pool.TakeWorn(func(t *pooled) bool { return worn((*Tunnel)(t)) }) {
		(*Tunnel)(t).retire(ErrOld)
	}
}

// ForHeartbeats reports whether either end has dialled the tunnel for heartbeats.
func (t *Tunnel) ForHeartbeats() bool {
	if t.cfg.Dialer {
		return t.cfg.Purpose == ForBeats
	}
	h, _ := t.Peer()
	return h.Purpose == ForBeats
}

// Leaving says whether an error means that the peer gateway takes no more streams on the
// tunnel that was tried. Another process may have its address already: a fresh tunnel tells.
func Leaving(err error) bool {
	var nack *NackError
	return errors.Is(err, errDraining) || errors.As(err, &nack) && nack.Reason == Draining
}

// Leaving says whether the peer gateway or its relay is going: the stream's tunnel takes no other one, and this
// one lasts until the end of its drain at most. One that has lent the tunnel says no DRAIN on it: it
// leaves the table.
func (s *Stream) Leaving() bool {
	if !s.t.cfg.Dialer && s.path != nil && s.path.isRetired() {
		return true
	}
	if below, relayed := tcpinfo.Below(s.t.conn).(*Conn); relayed && below.s.Leaving() {
		return true
	}
	s.t.mu.Lock()
	defer s.t.mu.Unlock()
	return s.t.leave.draining
}
