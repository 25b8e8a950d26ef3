package tunnel

import "github.com/causeway-mesh/causeway/gateway/internal/bulk"

// While the gateway is short of CPU, a stream that has moved many bytes waits before it sends more, or passes on more
// of its inbox. To its peer it is then a slow reader: the tunnel's reader never waits, and the window shrinks.

// pacer is nil unless the tunnel's CPU slows transfers down.
func (s *Stream) pacer() bulk.Pacer {
	p, _ := s.t.cfg.CPU.(bulk.Pacer)
	return p
}

func (s *Stream) flow() bulk.Flow { return bulk.Flow{Port: s.port, Inbound: s.incoming} }

// awaitInboxTurn returns when more of the inbox may be passed on. The caller holds the lock, which it gives up meanwhile.
// The bytes before a reset do not wait again, and their resetGrace begins only when this wait is over.
func (s *Stream) awaitInboxTurn() {
	if s.inbox.Len() == 0 || s.doom != nil || s.in.Ready(s.pacer(), s.flow()) {
		return
	}
	s.paced = true
	s.mu.Unlock()
	s.in.Wait(s.pacer(), s.flow())
	s.mu.Lock()
	if s.paced = false; s.doom != nil {
		s.beginResetGrace()
	}
}

// expectedSoon is the size of the message from the peer for which credit is granted ahead. It is 0 while the port's
// transfers wait: the tunnel's reader would take such messages in at full speed.
func (s *Stream) expectedSoon() int64 {
	if p := s.pacer(); p != nil && s.expected > bulk.PieceSize && !p.TryMove(s.flow(), 0) {
		return 0
	}
	return s.expected
}
