package tunnel

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/routing"
)

// A gateway that peers cannot dial lends them tunnels that it has dialled itself. This file has
// both ends of that: lend at the one, Adopt and borrow at the other.

// lend serves a stream that the peer opens on a tunnel of ours, and sees to the next tunnels: it
// may have no other way to us. If it was the last idle one, twice as many are wanted.
func (p *Path) lend(in *Incoming) {
	p.mu.Lock()
	p.idle = without(p.idle, in.Tunnel())
	if len(p.idle) == 0 {
		p.target = min(max(1, 2*p.target), maxWarm, p.cfg.MaxIdle)
	}
	p.mu.Unlock()
	p.ask()
	p.deps.OnOpen(in)
}

// Adopt offers a tunnel that the peer dialled, for streams of ours while we cannot
// dial it ourselves. OnIdle of that tunnel offers it again. Whoever waits gets it first: on a path
// that is down a dial may take its whole time to fail.
func (p *Path) Adopt(t *Tunnel) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at := slices.Index(p.adopted, t)
	switch {
	case len(p.borrowers) > 0:
		p.borrowers[0] <- t
		p.borrowers = slices.Delete(p.borrowers, 0, 1)
	case len(p.waiting) > 0 && p.state == routing.PathDown:
		p.give(0, claim{tunnel: t, warm: true})
	case at < 0 && len(p.adopted) < p.cfg.MaxIdle:
		p.adopted = append(p.adopted, t)
		return
	default:
		return
	}
	if at >= 0 { // it is taken now
		p.adopted = slices.Delete(p.adopted, at, at+1)
	}
}

// Release takes an adopted tunnel out that has ended.
func (p *Path) Release(t *Tunnel) {
	p.mu.Lock()
	p.adopted = without(p.adopted, t)
	p.mu.Unlock()
}

// borrow takes a tunnel that the peer has dialled meanwhile, or waits for the next one, after our own
// dial has failed with err: if it reaches us and we have long not reached it, it sees to more as they
// are used. Nil is none.
func (p *Path) borrow(ctx context.Context, err error) *Tunnel {
	p.mu.Lock()
	if errors.Is(err, ErrPathDown) || p.ctx == nil || p.state != routing.PathDown || len(p.peerBeats) == 0 {
		p.mu.Unlock()
		return nil
	}
	if t := p.take(); t != nil {
		p.mu.Unlock()
		return t
	}
	got := make(chan *Tunnel, 1) // sent to once, by who takes it out of the list
	p.borrowers = append(p.borrowers, got)
	p.mu.Unlock()
	timer := time.NewTimer(p.cfg.DialTimeout)
	defer timer.Stop()
	select {
	case t := <-got:
		return t
	case <-ctx.Done():
	case <-timer.C:
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.borrowers, got); i >= 0 {
		p.borrowers = slices.Delete(p.borrowers, i, i+1)
		return nil
	}
	return <-got
}

// Lends says whether the next stream would get a tunnel that the peer has dialled, and the peer
// has lately been heard on one of its beats.
func (p *Path) Lends() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state == routing.PathUp || len(p.adopted) == 0 {
		return false
	}
	for beat := range p.peerBeats {
		if p.deps.Now()-time.Duration(beat.heard.Load()) < 3*p.cfg.IdleBeat {
			return true
		}
	}
	return false
}
