package tunnel

import (
	"context"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/routing"
	"github.com/causeway-mesh/causeway/gateway/worker"
)

const (
	// maxDialing bounds the full handshakes with one peer gateway that are under way at once.
	// Handshakes share the processors of both ends: more of them would end later, not
	// sooner, and the peer refuses whoever begins too many.
	maxDialing = 64
	// minDialing is what that bound sinks to at a peer that is slow; see pace.
	minDialing = 4
	// maxStretch is how many times DialTimeout a dial may take at a peer that lives.
	maxStretch = 4
	// maxAhead bounds those among them that nobody waits for.
	maxAhead = 4
	// maxWarm bounds how many idle tunnels are dialled ahead of demand. Those that
	// demand has left behind may be more.
	maxWarm = 64
)

// waiter is a client connection that waits for a tunnel. Dials are for all who wait: the
// first tunnel that is ready, or free again, goes to who has waited longest.
type waiter struct {
	since time.Duration // our clock
	got   chan claim    // sent to once, by whoever takes the waiter out of the list; buffer 1
}

// claim is what a waiter is given: a tunnel, or the reason why there is none.
type claim struct {
	tunnel *Tunnel
	warm   bool // it was not dialled for the waiter: if it has ended, another one may live
	err    error
}

// acquire takes an idle tunnel (warm), or waits for one.
func (p *Path) acquire(ctx context.Context) (t *Tunnel, warm bool, err error) {
	p.mu.Lock()
	if t := p.take(); t != nil {
		p.mu.Unlock()
		return t, true, nil
	}
	w, err := p.enqueue()
	p.mu.Unlock()
	if err != nil {
		return nil, false, err
	}
	select {
	case c := <-w.got:
		if c.err != nil {
			if t := p.borrow(ctx, c.err); t != nil {
				return t, true, nil
			}
		}
		return c.tunnel, c.warm, c.err
	case <-ctx.Done():
		p.leave(w)
		return nil, false, context.Cause(ctx)
	}
}

// enqueue adds a waiter and dials for it. The caller holds the lock.
func (p *Path) enqueue() (*waiter, error) {
	switch {
	case p.ctx == nil:
		return nil, ErrClosed
	case p.dialled-p.dialing+len(p.waiting) >= p.cfg.MaxTunnels:
		return nil, ErrFull
	}
	w := &waiter{since: p.deps.Now(), got: make(chan claim, 1)}
	p.waiting = append(p.waiting, w)
	p.target = max(p.target, min(len(p.waiting), maxWarm, p.cfg.MaxIdle))
	p.dialMore()
	p.ask() // the filler has something to look after again
	return w, nil
}

// leave takes a waiter out that waits no longer, and what it has been given meanwhile.
func (p *Path) leave(w *waiter) {
	p.mu.Lock()
	if i := slices.Index(p.waiting, w); i >= 0 {
		p.waiting = slices.Delete(p.waiting, i, i+1)
		p.mu.Unlock()
		return
	}
	p.mu.Unlock()
	if c := <-w.got; c.tunnel != nil {
		p.giveBack(c.tunnel)
	}
}

// giveBack returns a tunnel that was acquired and not used.
func (p *Path) giveBack(t *Tunnel) {
	if t.cfg.Dialer {
		p.putBack(t)
		return
	}
	p.Adopt(t)
}

// give ends the wait of the waiter at i. The caller holds the lock.
func (p *Path) give(i int, c claim) {
	p.waiting[i].got <- c
	p.waiting = slices.Delete(p.waiting, i, i+1)
}

// giveUp ends the wait of all who have waited since before the moment given. The caller
// holds the lock.
func (p *Path) giveUp(before time.Duration, err error) {
	for len(p.waiting) > 0 && p.waiting[0].since <= before {
		p.give(0, claim{err: err})
	}
}

// dialMore dials for all who wait, and a few ahead of demand. The caller holds the lock.
func (p *Path) dialMore() {
	if p.ctx == nil {
		return
	}
	want := len(p.waiting)
	if now := p.deps.Now(); p.state != routing.PathDown && !p.draining && !p.isRetired() && now >= p.notAhead {
		p.target = max(p.target, p.warm(now))
		want += min(maxAhead, max(0, p.target-len(p.idle)))
	}
	if origin := p.resumable(); origin != nil {
		p.dialUpTo(min(want, minDialing), nil)
		p.dialUpTo(min(len(p.waiting), maxResuming), origin)
		return
	}
	p.dialUpTo(min(want, p.most), nil)
}

// dialUpTo begins dials until n are under way; they resume the session of origin, unless that is nil.
// The caller holds the lock.
func (p *Path) dialUpTo(n int, origin *Tunnel) {
	for p.dialing < n && p.dialled < p.cfg.MaxTunnels {
		p.dialing++
		p.dialled++
		ctx := p.ctx
		p.work.Go(func() { worker.Deepen(); p.dialOne(ctx, origin) })
	}
}

// dialOne dials a data tunnel for whoever needs it next. A dial that fails speaks for all
// who have waited since it began, unless another one has succeeded meanwhile.
func (p *Path) dialOne(ctx context.Context, origin *Tunnel) {
	began := p.deps.Now()
	t, err := p.dialData(ctx, origin)
	again := p.noteResumption(err, ending(origin)) // by a full handshake
	p.mu.Lock()
	now := p.deps.Now()
	p.dialing--
	if origin == nil {
		p.pace(now-began, err)
	}
	if err == nil {
		p.lastDialled = now
		if len(p.waiting) > 0 { // whatever the peer says on it already: it is the answer
			p.give(0, claim{tunnel: t})
			t = nil
		}
	} else {
		p.dialled--
		if p.lastDialled <= began && !again {
			p.giveUp(began, err)
		}
		pause := p.backoff(1) // the beats say when the path is back
		p.notAhead = now + pause
		time.AfterFunc(pause, p.ask)
	}
	p.mu.Unlock()
	if t != nil {
		p.putBack(t)
	}
	p.mu.Lock()
	p.dialMore()
	p.mu.Unlock()
}

// pace learns from a dial how many the peer bears at once: one more after each that was
// fast, fewer after one that was slow or timed out. The caller holds the lock.
func (p *Path) pace(took time.Duration, err error) {
	switch {
	case took > p.cfg.DialTimeout/2:
		p.most = max(minDialing, p.most-p.most/8)
	case err == nil:
		p.most = min(maxDialing, p.most+1)
	}
}

// dialTimeout ends ctx once a dial has taken too long: DialTimeout, or up to maxStretch of
// them while beats say that the peer lives. It is busy then, and whoever gave up would give
// it the same work again. Beats themselves are dialled to learn whether it lives: they
// do not wait.
func (p *Path) dialTimeout(ctx context.Context, purpose Purpose) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	began := p.deps.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	var timer *time.Timer // guarded by mu
	timer = time.AfterFunc(p.cfg.DialTimeout, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		took := p.deps.Now() - began
		lives := p.state == routing.PathUp && p.silence() < p.timeout()
		if purpose == ForData && lives && took < maxStretch*p.cfg.DialTimeout {
			timer.Reset(p.cfg.DialTimeout / 2)
			return
		}
		cancel(&noAnswerError{took})
	})
	return ctx, func() { timer.Stop(); cancel(nil) }
}

// noAnswerError is a dial that has timed out.
type noAnswerError struct{ after time.Duration }

func (e *noAnswerError) Error() string {
	return "no answer within " + e.after.Round(time.Millisecond).String()
}

// dialData dials a data tunnel; going down calls it off.
func (p *Path) dialData(ctx context.Context, origin *Tunnel) (*Tunnel, error) {
	p.mu.Lock()
	up := p.up
	if p.state == routing.PathDown {
		up = context.Background() // fail static: when all else is exhausted it is tried
	}
	p.mu.Unlock()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := context.AfterFunc(up, func() { cancel(ErrPathDown) })
	defer stop()
	return p.dial(ctx, ForData, origin, Hooks{OnHello: p.greeted, OnOpen: p.lend, OnIdle: p.putBack, OnDrain: p.onDrain,
		OnPong: func(t *Tunnel, _ time.Duration) { p.sign(t.LastPong()) }})
}

// fill keeps enough idle tunnels until ctx ends.
func (p *Path) fill(ctx context.Context) {
	keepalive := time.NewTicker(p.cfg.Keepalive)
	defer keepalive.Stop()
	decay := time.NewTicker(p.cfg.IdleDecay)
	defer decay.Stop()
	p.ask()
	for {
		probe, sink := keepalive.C, decay.C
		if p.quiet() {
			probe, sink = nil, nil // hundreds of cold paths do not wake up for nothing
		}
		select {
		case <-ctx.Done():
			return
		case <-p.retired:
			p.finish(ctx, keepalive.C)
			return
		case <-probe:
			p.probeAll(ctx)
		case <-sink:
			p.decay()
		case <-p.need:
			p.mu.Lock()
			p.dialMore()
			p.mu.Unlock()
		}
	}
}

// decay forgets old demand, and that a path was wanted, and closes the idle tunnels that
// were used least lately: one, or a sixteenth of what is too many.
func (p *Path) decay() {
	p.mu.Lock()
	if over := p.target - p.warm(p.deps.Now()); over > 0 {
		p.target -= (over + 15) / 16
	}
	p.closeOldest((len(p.idle) - p.target + 15) / 16)
}
