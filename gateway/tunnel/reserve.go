package tunnel

import (
	"fmt"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/mux"
)

// reserveSweeps is after how many sweeps without a claim the peer gets its reserve back.
const reserveSweeps = 3

// reserves is the credit for streams that are not open yet, in both directions. The tunnel's lock guards it.
type reserves struct {
	granted mux.Reserve // to the peer
	held    int64       // from the peer
	unused  int         // sweeps since held last changed
}

// claim gives a new stream of ours a part of the peer's reserve, and returns how much. The opener keeps what
// it sends before OPENED, so its own budget pays too. The caller holds the tunnel's lock.
func (t *Tunnel) claim(s *Stream, expected int64) int64 {
	if expected <= mux.BaseWindow || t.reserves.held == 0 {
		return 0
	}
	s.claimed = t.cfg.Budget.Borrow(min(mux.Excess(expected), t.reserves.held))
	s.credit.Add(s.claimed)
	t.reserves.held -= s.claimed
	t.reserves.unused = 0
	return s.claimed
}

// onReserve takes CREDIT or RELEASE for the tunnel itself.
func (t *Tunnel) onReserve(typ Type, n int64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if typ == TypeRelease {
		return t.reserves.granted.Release(t.cfg.Budget, n)
	}
	t.reserves.held += n
	t.reserves.unused = 0
	if t.reserves.held > maxCredit {
		return fmt.Errorf("%w: a reserve of more than %d bytes", errProtocol, maxCredit)
	}
	return nil
}

// releaseReserve gives back a reserve that no stream has claimed lately.
func (t *Tunnel) releaseReserve() {
	t.mu.Lock()
	if t.reserves.unused++; t.reserves.held == 0 || t.reserves.unused < reserveSweeps {
		t.mu.Unlock()
		return
	}
	backlog := t.out.Queue(appendCount(nil, TypeRelease, 0, t.reserves.held))
	t.reserves.held = 0
	t.mu.Unlock()
	t.flushSoon(backlog)
}
