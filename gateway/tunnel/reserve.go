package tunnel

import (
	"fmt"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/mux"
)

// reserveSweeps is for how many sweeps a part of the reserve may lie unclaimed before the peer gets it back.
const reserveSweeps = 3

// reserves is the credit for streams that are not open yet, in both directions. The tunnel's lock guards it.
type reserves struct {
	granted mux.Reserve // to the peer
	held    int64       // from the peer
	lowest  int64       // of held, in this period
	sweeps  int         // of this period
}

// claim gives a new stream of ours a part of the peer's reserve, and returns how much. The opener keeps what
// it sends before OPENED, so its own budget pays too. The caller holds the tunnel's lock.
func (t *Tunnel) claim(s *Stream, expected int64) int64 {
	if expected <= mux.BaseWindow || t.reserves.held == 0 {
		return 0
	}
	n := t.cfg.Budget.Borrow(min(mux.Excess(expected), t.reserves.held))
	s.claimed.Store(n)
	s.credit.Add(n)
	t.reserves.held -= n
	t.reserves.lowest = min(t.reserves.lowest, t.reserves.held)
	return n
}

// returnClaim gives our budget back what claim has borrowed: the peer has answered, or the stream has ended.
func (s *Stream) returnClaim() {
	if n := s.claimed.Swap(0); n > 0 {
		s.t.cfg.Budget.Return(n)
	}
}

// onReserve takes CREDIT or RELEASE for the tunnel itself.
func (t *Tunnel) onReserve(typ Type, n int64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if typ == TypeRelease {
		return t.reserves.granted.Release(t.cfg.Budget, n)
	}
	t.reserves.held += n
	if t.reserves.held > maxCredit {
		return fmt.Errorf("%w: a reserve of more than %d bytes", errProtocol, maxCredit)
	}
	return nil
}

// releaseReserve gives back the part of the reserve that no stream has needed for a whole period.
func (t *Tunnel) releaseReserve() {
	t.mu.Lock()
	r, unused := &t.reserves, int64(0)
	if r.sweeps++; r.sweeps == reserveSweeps {
		unused = r.lowest
		r.held -= unused
		r.lowest, r.sweeps = r.held, 0
	}
	if unused == 0 {
		t.mu.Unlock()
		return
	}
	backlog := t.out.Queue(appendCount(nil, TypeRelease, 0, unused))
	t.mu.Unlock()
	t.flushSoon(backlog)
}
