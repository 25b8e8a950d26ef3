package mux

import "fmt"

const (
	// maxReserve bounds a tunnel's reserve.
	maxReserve = 2 * MaxExpected
	// MaxExpected is the largest message for which a stream gets credit before the message begins.
	MaxExpected = 4 << 20
)

// Reserve is the receiving end's account of the credit that it has granted to a tunnel's future streams. A
// stream that claims some in its OPEN can send a large message without waiting a round trip for credit.
type Reserve struct{ credit int64 }

// Refill adds credit for one more message of that size, and returns what the caller must grant to the peer.
func (r *Reserve) Refill(b *Budget, expected int64) int64 {
	n := b.lend(min(Excess(expected), maxReserve-r.credit), aheadEighths)
	r.credit += n
	return n
}

// Claim moves credit to the window of a new stream.
func (r *Reserve) Claim(w *Window, n int64) error {
	if err := r.take(n); err != nil {
		return err
	}
	w.size, w.credit = w.size+n, w.credit+n
	return nil
}

// Release takes back credit that the peer does not need.
func (r *Reserve) Release(b *Budget, n int64) error {
	if err := r.take(n); err != nil {
		return err
	}
	b.Return(n)
	return nil
}

// Close gives the reserve's memory back.
func (r *Reserve) Close(b *Budget) {
	b.Return(r.credit)
	r.credit = 0
}

func (r *Reserve) take(n int64) error {
	if n > r.credit {
		return fmt.Errorf("%w: it takes %d bytes from a reserve of %d", ErrProtocol, n, r.credit)
	}
	r.credit -= n
	return nil
}

// Excess is the credit beyond BaseWindow for a message of about that size, with a margin for its framing.
func Excess(expected int64) int64 {
	if expected <= BaseWindow {
		return 0
	}
	return max(minLoan, min(expected, MaxExpected)/8*9-BaseWindow)
}
