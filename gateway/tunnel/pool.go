package tunnel

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/routing"
	"github.com/causeway-mesh/causeway/gateway/tunnel/record"
)

// Open takes a warm tunnel, or waits for one, and sends OPEN on it. warm says which. The stream's
// Budget is that of o, and more in a burst.
func (p *Path) Open(ctx context.Context, o Open) (s *Stream, warm bool, err error) {
	return p.OpenEarly(ctx, o, func() []byte { return nil })
}

// OpenEarly is Open with early data in the same segment: what early returns once there is a tunnel,
// MaxData bytes at most. Stream.Sent says how many they were. An OPEN that names a pod waits for the
// peer's HELLO on its tunnel, and fails with ErrPodsUnsupported unless that has Pods.
func (p *Path) OpenEarly(ctx context.Context, o Open, early func() []byte) (s *Stream, warm bool, err error) {
	p.use()
	p.opening.Add(1) // until the stream is answered
	for {
		t, warm, err := p.acquire(ctx)
		if err != nil {
			p.opening.Add(-1)
			return nil, false, err
		}
		if o.needsHello() {
			if err := t.awaitSupport(ctx, o); unsupported(err) || err != nil && ctx.Err() != nil {
				p.giveBack(t)
				p.opening.Add(-1)
				return nil, false, err
			}
		}
		s, err := p.openOn(t, o, early())
		if err == nil {
			return s, warm, nil
		}
		if !warm && !errors.Is(err, errBusy) && !WrongTunnel(err) {
			p.opening.Add(-1)
			return nil, false, err
		}
		// It has ended, or the peer opened first: the next one.
	}
}

// openOn counts the stream while it lasts.
func (p *Path) openOn(t *Tunnel, o Open, early []byte) (*Stream, error) {
	p.inUse.Add(1)
	o.Budget += p.backlog()
	s, err := t.open(o, early, p)
	if err != nil {
		p.inUse.Add(-1)
	}
	return s, err
}

// take gives the idle tunnel that was used last, so that the others can age out.
// What the peer dialled comes first while we cannot dial ourselves. The caller holds the
// lock.
func (p *Path) take() *Tunnel {
	lists := [...]*[]*Tunnel{&p.idle, &p.adopted}
	for _, l := range lists {
		if l == &p.adopted && p.state == routing.PathUp {
			continue
		}
		if n := len(*l); n > 0 {
			t := (*l)[n-1]
			*l = (*l)[:n-1]
			if len(p.idle) < p.target {
				p.ask()
			}
			return t
		}
	}
	return nil
}

// dial connects, and runs the tunnel until it ends.
func (p *Path) dial(ctx context.Context, purpose Purpose, origin *Tunnel, hooks Hooks) (*Tunnel, error) {
	t, err := p.connect(ctx, purpose, origin, hooks)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	run := p.ctx
	if run == nil {
		delete(p.all, t)
		t.Close(ErrClosed)
		return nil, ErrClosed
	}
	over := ending(origin)
	p.work.Go(func() {
		err := t.Run(run)
		if _, greeted := t.Peer(); !greeted && run.Err() == nil && !errors.Is(err, ErrPathDown) && !p.noteResumption(err, over) {
			p.turnedAway()
		}
		p.forget(t, purpose)
	})
	return t, nil
}

// connect dials a tunnel that the caller runs, and then forgets.
func (p *Path) connect(ctx context.Context, purpose Purpose, origin *Tunnel, hooks Hooks) (*Tunnel, error) {
	dctx, cancel := p.dialTimeout(ctx, purpose)
	defer cancel()
	began := p.deps.Now()
	conn, err := p.reach(dctx, origin)
	if err == nil && purpose == ForData && p.deps.Reserved != nil && p.deps.Reserved(rawConn(conn)) {
		_ = rawConn(conn).Close()
		err = errReserved
	}
	p.deps.Metrics.dialled(p.key, purpose, origin != nil, p.deps.Now()-began, err)
	if origin == nil || err != nil && !errors.Is(err, record.ErrNotResumed) { // who resumes has heard nothing of the peer yet
		p.noteDial(ctx, err)
	}
	if err != nil {
		if cause := context.Cause(dctx); cause != nil && errors.Is(err, dctx.Err()) {
			if errors.Is(err, ErrHung) {
				cause = fmt.Errorf("%w: %w", ErrHung, cause)
			}
			err = cause
		}
		return nil, err
	}
	hooks.OnUnknown = p.deps.Metrics.UnknownFrame
	t := New(conn, Config{Dialer: true, Instance: p.cfg.Instance, Cluster: p.cfg.Cluster,
		Purpose: purpose, Peer: p.key.Cluster, Origin: origin, Pods: p.deps.Pods, UDP: p.deps.UDP}, hooks, p.deps.Now)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx == nil {
		_ = rawConn(conn).Close()
		return nil, ErrClosed
	}
	p.all[t] = struct{}{}
	return t, nil
}

// turnedAway notes a tunnel that ended before the peer had said HELLO: it has as many as it takes,
// or no longer trusts us, which in TLS 1.3 comes after the handshake. It is as good as a dial that
// has failed: nothing is dialled ahead for a while, and longer each time.
func (p *Path) turnedAway() {
	p.mu.Lock()
	if p.unwelcome++; p.unwelcome >= maxUnwelcome {
		p.notResuming = p.deps.Now() + resumePause
	}
	pause := p.backoff(p.unwelcome)
	p.notAhead = max(p.notAhead, p.deps.Now()+pause)
	p.mu.Unlock()
	time.AfterFunc(pause, p.ask)
}

// greeted notes that the peer keeps a data tunnel.
func (p *Path) greeted(*Tunnel, Hello) {
	p.mu.Lock()
	p.unwelcome, p.failed = 0, 0
	p.mu.Unlock()
}

// noDialAfter is how many dials in a row must fail before nothing new is expected.
const noDialAfter = 2

// noteDial takes a full handshake as a sign of life, and counts those that fail one after another;
// one that was called off says nothing.
func (p *Path) noteDial(ctx context.Context, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case err == nil:
		p.failed = 0
		p.sign(p.deps.Now()) // the handshake is the gateway's own, not its host's
	case ctx.Err() == nil:
		p.failed++
	}
}

func (p *Path) forget(t *Tunnel, purpose Purpose) {
	p.mu.Lock()
	delete(p.all, t)
	p.idle = without(p.idle, t)
	if purpose == ForData {
		p.dialled--
	}
	p.mu.Unlock()
	p.ask()
}

func without(ts []*Tunnel, t *Tunnel) []*Tunnel {
	if i := slices.Index(ts, t); i >= 0 {
		return slices.Delete(ts, i, i+1)
	}
	return ts
}

// putBack takes a tunnel that can carry the next stream: for who has waited longest, or
// for later.
func (p *Path) putBack(t *Tunnel) {
	p.mu.Lock()
	_, known := p.all[t]
	free := known && p.ctx != nil && t.Idle()
	if free && len(p.waiting) > 0 {
		p.give(0, claim{tunnel: t})
		p.mu.Unlock()
		return
	}
	keep := free && !p.isRetired() && len(p.idle) < p.cfg.MaxIdle
	if keep && !slices.Contains(p.idle, t) {
		p.idle = append(p.idle, t)
	}
	p.mu.Unlock()
	if known && !keep {
		t.closeFree(ErrClosed)
	}
}

// onDrain takes a tunnel out whose peer wants no more streams on it.
func (p *Path) onDrain(t *Tunnel) {
	p.mu.Lock()
	p.idle = without(p.idle, t)
	past := t.born < p.stays // another process has the address by now
	p.mu.Unlock()
	if !past {
		p.noteDraining()
	}
}

// probeAll finds tunnels that are dead by themselves, while the path lives.
func (p *Path) probeAll(ctx context.Context) {
	p.work.Go(func() { Sweep(ctx, p.tunnels(nil), p.cfg.Keepalive, p.timeout()) })
}

// tunnels appends all that were dialled here and stand, beats included.
func (p *Path) tunnels(to []*Tunnel) []*Tunnel {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.AppendSeq(to, maps.Keys(p.all))
}
