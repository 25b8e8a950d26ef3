package mux

import "fmt"

const (
	// BaseWindow is the credit that each direction of a stream starts with, and never loses.
	BaseWindow = 16 << 10
	// firstWindow is what a new stream gets while the budget allows: most answers fit into it.
	firstWindow = 64 << 10
	// maxWindow carries 100 MB/s at a round trip of 160 ms.
	maxWindow = 16 << 20
	// steadyWindow is how far a window shrinks for a slow reader, and the largest step in which credit
	// is returned: a larger one would go over the link as one burst.
	steadyWindow = 256 << 10
	// quickGrowth is the size up to which a window quadruples; beyond it, it doubles.
	quickGrowth = 4 << 20
	// Growth and first windows may each use this many eighths of the budget, which leaves some to the other.
	growthEighths, firstEighths = 6, 4
	// Credit for messages that are only expected may use this many.
	aheadEighths = 3
)

// Window is the receiving end's account of one stream's credit. Methods that return a number return
// credit that the caller must grant to the peer; 0 is none.
//
// It grows when the sender has run out of credit while the reader keeps up, which stops at about the
// path's bandwidth-delay product: from there on the sender waits for TCP, not for credit.
//
// The zero value is closed: it accepts everything and grants nothing, because frames may outlive their stream.
type Window struct {
	budget *Budget
	// size is credit, held and consumed together.
	size     int64
	first    int64 // the part of size that is from Budget.lendFirst
	credit   int64 // the peer may still send
	held     int64 // received, and not yet consumed
	consumed int64 // and not yet granted again
	behind   int64 // consumed since the reader last caught up
	// unproven is how much the peer must still send before it has used the last growth. Until then
	// its complaints are about the smaller window.
	unproven int64
	starved  bool // the peer has complained, and the reader has not caught up yet
	ended    bool // the peer sends nothing more
}

// Open gives the window BaseWindow, which the peer knows without being told.
func (w *Window) Open(b *Budget) {
	*w = Window{budget: b, size: BaseWindow, credit: BaseWindow}
	b.streams.Add(1)
}

// Close gives the window's memory back.
func (w *Window) Close() {
	if w.budget != nil {
		w.budget.streams.Add(-1)
		w.shrink(w.size - BaseWindow)
		*w = Window{}
	}
}

// First widens a new stream's window, for a message of the expected size if that is a large one.
func (w *Window) First(expected int64) int64 {
	if w.budget == nil {
		return 0
	}
	n := w.budget.lendFirst(firstWindow - w.size)
	w.first += n
	n += w.budget.lend(BaseWindow+Excess(expected)-w.size-n, aheadEighths)
	w.size, w.credit = w.size+n, w.credit+n
	return n
}

// Receive accounts for n bytes from the peer.
func (w *Window) Receive(n int64) error {
	if w.budget == nil {
		return nil
	}
	if n > w.credit {
		return fmt.Errorf("%w: %d bytes with credit for %d", ErrProtocol, n, w.credit)
	}
	w.credit, w.held, w.unproven = w.credit-n, w.held+n, max(0, w.unproven-n)
	return nil
}

// Consume accounts for n bytes that the reader has taken.
func (w *Window) Consume(n int64) int64 {
	if w.budget == nil {
		return 0
	}
	if w.held, w.behind = w.held-n, w.behind+n; w.held == 0 {
		w.behind = 0
	}
	if w.ended {
		w.End()
		return 0
	}
	if w.behind > w.size && w.held > w.size/2 && w.size > steadyWindow { // the reader is the bottleneck, and not for a moment only
		surplus := min(n, w.size-steadyWindow)
		w.shrink(surplus)
		n -= surplus
	}
	w.consumed += n
	return w.grant()
}

// Blocked takes the peer's word that it has no credit left.
func (w *Window) Blocked() int64 {
	if w.budget == nil || w.ended || w.unproven > 0 {
		return 0
	}
	w.starved = true
	return w.grant()
}

// End takes the peer's word that it sends nothing more: the window keeps only what it still holds.
func (w *Window) End() {
	if w.budget != nil {
		w.ended, w.credit, w.consumed = true, 0, 0
		w.shrink(w.size - max(BaseWindow, w.held))
	}
}

// Release takes back credit that the peer does not need, and with it what has not been granted again.
func (w *Window) Release(n int64) error {
	if w.budget == nil || w.ended {
		return nil
	}
	if n > w.credit-BaseWindow {
		return fmt.Errorf("%w: it gives back %d bytes of credit, and has %d", ErrProtocol, n, w.credit)
	}
	w.credit, w.unproven = w.credit-n, max(0, w.unproven-n)
	w.shrink(n + w.consumed)
	w.consumed = 0
	return nil
}

func (w *Window) shrink(n int64) {
	w.size -= n
	w.budget.lent.Add(-n)
	if returned := w.first - (w.size - BaseWindow); returned > 0 {
		w.first -= returned
		w.budget.first.Add(-returned)
	}
}

func (w *Window) grant() int64 {
	var growth int64
	if w.starved && w.held == 0 {
		want := w.size
		if w.size < quickGrowth {
			want *= 3
		}
		growth, w.starved = w.budget.lend(min(want, maxWindow-w.size), growthEighths), false
	}
	if growth == 0 && w.consumed < min(w.size/2, steadyWindow) {
		return 0
	}
	n := w.consumed + growth
	w.size, w.credit, w.consumed = w.size+growth, w.credit+n, 0
	if growth > 0 {
		w.unproven = w.credit
	}
	return n
}

// Surplus is how much of its credit a sender gives back that has sent so many bytes in the last few
// seconds. Without that, idle streams would keep the budget from busy ones for ever.
func Surplus(credit, sentLately int64) int64 {
	if surplus := credit - max(BaseWindow, 2*sentLately); surplus >= BaseWindow {
		return surplus
	}
	return 0
}
