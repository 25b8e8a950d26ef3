package mux

import "sync/atomic"

// Budget is the memory that all streams of a gateway may promise their peers beyond BaseWindow.
type Budget struct {
	limit    func() int64
	streams  atomic.Int64 // that have a window
	lent     atomic.Int64 // to windows, beyond BaseWindow each
	first    atomic.Int64 // the part of lent that streams have got just for being new
	buffered atomic.Int64 // in Buffers
}

// NewBudget returns a budget of limit bytes. The limit may change; what has been lent stays so.
func NewBudget(limit func() int64) *Budget { return &Budget{limit: limit} }

// Lent is how many bytes of the budget windows hold now.
func (b *Budget) Lent() int64 { return b.lent.Load() }

// Promised is how many bytes peers may send at any moment that take no memory yet. Admission counts
// them as if they did.
func (b *Budget) Promised() int64 {
	return max(0, b.streams.Load()*BaseWindow+b.lent.Load()-b.buffered.Load())
}

// Borrow gives up to want bytes for a message that is kept at its sender.
func (b *Budget) Borrow(want int64) int64 { return b.lend(want, aheadEighths) }

// Return takes back bytes that no window holds.
func (b *Budget) Return(n int64) {
	if n != 0 {
		b.lent.Add(-n)
	}
}

// lend gives up to want bytes of the first share eighths of the budget. First windows do not count against that share:
// requests that wait for their answers hold them, and would stop all growth.
func (b *Budget) lend(want, eighths int64) int64 {
	if want < minLoan {
		return 0
	}
	limit := b.limit()
	return b.lendBelow(want, min(limit, limit/8*eighths+b.first.Load()))
}

// lendFirst gives up to want bytes for a first window.
func (b *Budget) lendFirst(want int64) int64 {
	limit := b.limit()
	n := b.lendBelow(min(want, limit/8*firstEighths-b.first.Load()), limit)
	b.first.Add(n)
	return n
}

// lendBelow gives at most a quarter of what is left below a ceiling: no stream takes all, and those that come later
// still find some.
func (b *Budget) lendBelow(want, ceiling int64) int64 {
	for want >= minLoan {
		lent := b.lent.Load()
		n := min(want, (ceiling-lent)/4)
		if n < minLoan {
			break
		}
		if b.lent.CompareAndSwap(lent, lent+n) {
			return n
		}
	}
	return 0
}

// minLoan is worth a frame.
const minLoan = 4 << 10
