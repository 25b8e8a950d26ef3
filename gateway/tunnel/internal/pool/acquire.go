package pool

import (
	"context"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// waiter is a stream that waits for a tunnel. Dials are for all who wait: the first tunnel that is
// ready, or free again, goes to the one that has waited longest.
type waiter[T Tunnel] struct {
	since time.Duration
	got   chan claim[T] // sent to once, by whoever takes the waiter out of the line; buffer 1
}

// claim is what a waiter is given: a tunnel, or the reason why there is none.
type claim[T Tunnel] struct {
	tunnel T
	warm   bool
	lent   bool // the peer has dialled it
	err    error
}

// Acquire returns a tunnel for one stream, and waits if there is none. warm says that the tunnel was
// not dialled for this stream: if it has ended, another one may live.
func (p *Pool[T]) Acquire(ctx context.Context) (t T, warm bool, err error) {
	p.mu.Lock()
	if t, found := p.take(); found {
		p.mu.Unlock()
		return t, true, nil
	}
	got, err := p.enqueue()
	p.mu.Unlock()
	if err != nil {
		return t, false, err
	}
	select {
	case c := <-got:
		if c.err != nil {
			if t, found := p.borrow(ctx, c.err); found {
				return t, true, nil
			}
		}
		return c.tunnel, c.warm, c.err
	case <-ctx.Done():
		p.leave(got)
		return t, false, context.Cause(ctx)
	}
}

// take picks a tunnel, and has the pool grow behind it. The caller holds the lock.
func (p *Pool[T]) take() (T, bool) {
	if len(p.own.empty) == 0 && p.deps.Now() >= p.size.noGrowth && !p.sparesCPU() {
		p.size.peak = max(p.size.peak, min(p.deps.Streams(), p.cfg.MaxShared))
	}
	t, found := p.own.take()
	if !found && p.state != table.PathUp {
		t, found = p.lent.take()
	}
	if found && len(p.own.empty) < max(1, p.size.target) {
		p.dialMore()
	}
	return t, found
}

// enqueue adds a waiter and dials for it. The caller holds the lock.
func (p *Pool[T]) enqueue() (chan claim[T], error) {
	switch {
	case p.ctx == nil:
		return nil, ErrClosed
	case p.size.dialled-p.size.dialing+len(p.waiting) >= p.cfg.MaxTunnels:
		return nil, ErrFull
	}
	got := make(chan claim[T], 1)
	p.waiting = append(p.waiting, waiter[T]{since: p.deps.Now(), got: got})
	p.dialMore()
	return got, nil
}

// leave takes a waiter out of the line, and takes back what it has been given meanwhile.
func (p *Pool[T]) leave(got chan claim[T]) {
	p.mu.Lock()
	if i := slices.IndexFunc(p.waiting, func(w waiter[T]) bool { return w.got == got }); i >= 0 {
		p.waiting = slices.Delete(p.waiting, i, i+1)
		p.mu.Unlock()
		return
	}
	p.mu.Unlock()
	switch c := <-got; {
	case c.lent:
		p.Adopt(c.tunnel)
	case c.err == nil:
		p.Release(c.tunnel)
	}
}

// give ends the wait of the first waiter. The caller holds the lock.
func (p *Pool[T]) give(c claim[T]) {
	p.waiting[0].got <- c
	p.waiting[0] = waiter[T]{}
	p.waiting = p.waiting[1:]
}

// giveUp ends the wait of all who have waited since a moment or longer. The caller holds the lock.
func (p *Pool[T]) giveUp(since time.Duration, err error) {
	for len(p.waiting) > 0 && p.waiting[0].since <= since {
		p.give(claim[T]{err: err})
	}
}
