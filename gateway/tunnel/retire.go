package tunnel

import (
	"context"
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/record"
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

// finish waits for the data tunnels to end, each after its stream. Beats go on, so that
// a peer that dies meanwhile costs its clients no more than it would have before.
func (p *Path) finish(ctx context.Context, keepalive <-chan time.Time) {
	for p.closeIdle() {
		select {
		case <-ctx.Done():
			return
		case <-keepalive:
			p.probeAll(ctx)
		case <-p.need:
		}
	}
}

// closeIdle closes the tunnels that nobody uses, and says whether there are others.
func (p *Path) closeIdle() bool {
	p.mu.Lock()
	idle := p.idle
	p.idle = nil
	p.mu.Unlock()
	for _, t := range idle {
		t.closeFree(ErrClosed)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dialled > 0
}

// Leaving says whether an error means that the peer gateway takes no more streams on the
// tunnel that was tried. Another process may have its address already: a fresh tunnel tells.
func Leaving(err error) bool {
	var nack *NackError
	return errors.Is(err, errDraining) || errors.As(err, &nack) && nack.Reason == Draining
}

// Leaving says whether the peer gateway is going: the stream's tunnel takes no other one, and this
// one lasts until the end of its drain at most. One that has lent the tunnel says no DRAIN on it: it
// leaves the table.
func (s *Stream) Leaving() bool {
	if !s.t.cfg.Dialer && s.path != nil && s.path.isRetired() {
		return true
	}
	s.t.mu.Lock()
	defer s.t.mu.Unlock()
	return s.t.slot.draining
}

// WrongTunnel says whether an error speaks against one tunnel alone, so that another one to the same
// gateway takes the stream: the peer has opened its own on it at the same moment, which goes first,
// or has not resumed its session.
func WrongTunnel(err error) bool {
	var nack *NackError
	return errors.As(err, &nack) && nack.Reason == Busy || errors.Is(err, record.ErrNotResumed)
}
