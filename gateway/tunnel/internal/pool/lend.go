package pool

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// A gateway that peers cannot dial lends them the tunnels that it has dialled itself. This file has
// both ends of that: Lent at the one, Adopt and borrow at the other.

// Lent notes that the peer has opened a stream on a tunnel of ours, and sees to the next tunnels: the
// peer may have no other way to us. If the last one that would take a stream is gone, twice as many
// are wanted.
func (p *Pool[T]) Lent(t T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !t.Idle() { // the stream may have ended already
		p.own.empty = without(p.own.empty, t)
	}
	if len(p.own.empty)+len(p.own.shared) == 0 {
		p.size.target = min(max(1, 2*p.size.target), maxWarm, p.cfg.MaxIdle)
	}
	p.dialMore()
}

// Adopt offers a tunnel that the peer has dialled, when it is new and each time that it becomes empty.
// Streams that wait get it first: on a path that is down a dial may take its whole time to fail.
func (p *Pool[T]) Adopt(t T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	shared, idle := p.lent.addShared(t), t.Idle()
	for shared || idle {
		switch {
		case len(p.borrowers) > 0:
			p.borrowers[0] <- t
			p.borrowers = slices.Delete(p.borrowers, 0, 1)
		case len(p.waiting) > 0 && p.state == table.PathDown:
			p.give(claim[T]{tunnel: t, warm: true, lent: true})
		default:
			if idle && len(p.lent.empty) < p.cfg.MaxIdle {
				p.lent.addEmpty(t)
			}
			return
		}
		idle, p.lent.empty = false, without(p.lent.empty, t)
	}
}

// borrow takes a tunnel that the peer has dialled, or waits for its next one, after our own dial has
// failed with err. A peer that reaches us dials more as they are used.
func (p *Pool[T]) borrow(ctx context.Context, err error) (t T, found bool) {
	p.mu.Lock()
	if errors.Is(err, ErrDown) || p.ctx == nil || p.state != table.PathDown || !p.deps.Reaches() {
		p.mu.Unlock()
		return t, false
	}
	if t, found := p.take(); found {
		p.mu.Unlock()
		return t, true
	}
	got := make(chan T, 1)
	p.borrowers = append(p.borrowers, got)
	p.mu.Unlock()
	timer := time.NewTimer(p.cfg.BorrowTimeout)
	defer timer.Stop()
	select {
	case t := <-got:
		return t, true
	case <-ctx.Done():
	case <-timer.C:
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.Contains(p.borrowers, got) {
		p.borrowers = without(p.borrowers, got)
		return t, false
	}
	return <-got, true
}

// Borrows says whether the next stream could get a tunnel that the peer has dialled.
func (p *Pool[T]) Borrows() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state != table.PathUp && len(p.lent.empty)+len(p.lent.shared) > 0
}
