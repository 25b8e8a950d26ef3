package tunnel

import (
	"context"
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/federation/routing"
)

// upAfter is how many PONGs on a fresh connection prove a path.
const upAfter = 2

// beat keeps one beat connection: dials it, pings on it, and reports what it shows.
func (p *Path) beat(ctx context.Context, i int) {
	failures := 0
	for ctx.Err() == nil {
		pongs := p.beatOnce(ctx, i)
		switch {
		case ctx.Err() != nil:
			return
		case pongs > upAfter:
			failures = 0 // it lived: find out at once whether the peer does
		default:
			if !p.rest(ctx, i, p.backoff(failures)) {
				return
			}
			failures++
		}
	}
}

// rest waits before a beat's next dial, until there is reason to believe that it will do.
func (p *Path) rest(ctx context.Context, i int, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-p.again[i]:
	case <-timer.C:
	}
	return true
}

// Retry dials a path that is not up at once, in the place of after a back-off: something
// says that the way is back. A dial that is under way goes on, and is repeated at once if
// it fails.
func (p *Path) Retry() {
	if p.State() == routing.PathUp {
		return
	}
	for _, c := range p.again {
		select {
		case c <- struct{}{}:
		default:
		}
	}
}

// beatOnce is the life of one beat connection, which is read here; it returns how many
// PONGs came.
func (p *Path) beatOnce(ctx context.Context, i int) (pongs int) {
	w := &watch{path: p, i: i}
	t, err := p.connect(ctx, ForBeats, nil, Hooks{
		OnOpen:  func(in *Incoming) { _ = in.Nack(Refused) },
		OnPong:  w.answered,
		OnDrain: func(*Tunnel) { w.drained.Store(true); p.noteDraining() },
	})
	if err != nil {
		p.note(i, witness{beatFailed, "dialing: " + err.Error()}, err)
		return 0
	}
	w.begin(t)
	_ = t.Run(ctx)
	w.end()
	p.forget(t, ForBeats)
	pongs = int(w.pongs.Load())
	if ctx.Err() == nil && !errors.Is(t.Err(), errSilent) {
		p.noteEnd(i, t, pongs)
	}
	return pongs
}

// maxAsked bounds how many data tunnels are asked when beats are silent.
const maxAsked = 8

// askAll asks the data tunnels too: each is a connection of its own, and may get
// through while the beats wait for a lost segment to be sent again.
func (p *Path) askAll() {
	p.mu.Lock()
	p.listen() // what the peer sends from now on has outlived its answers
	p.mu.Unlock()
	asked := 0
	for _, t := range p.tunnels(nil) {
		if t.cfg.Purpose == ForData && asked < maxAsked {
			t.Ping()
			asked++
		}
	}
}

// noteEnd records that a beat connection has ended by itself. One that never
// answered is a failed dial: in TLS 1.3 the peer's refusal comes only after ours.
func (p *Path) noteEnd(i int, t *Tunnel, pongs int) {
	err := t.Err()
	if errors.Is(err, ErrPathDown) || errors.Is(err, ErrOld) {
		return // the verdict is already out, or it was our own will
	}
	w := witness{beatLost, "connection lost: " + err.Error()}
	if pongs == 0 {
		w = witness{beatFailed, "dialing: " + err.Error()}
	}
	p.note(i, w, err)
}

func (p *Path) noteDraining() { p.setDraining(true) }

// noteStaying is told of a beat connection, since born, whose peer takes new streams.
func (p *Path) noteStaying(born time.Duration) {
	p.mu.Lock()
	p.stays = max(p.stays, born)
	p.mu.Unlock()
	p.setDraining(false)
}

func (p *Path) setDraining(draining bool) {
	p.mu.Lock()
	changed := p.draining != draining
	p.draining = draining
	state, cause := p.state, p.cause
	p.mu.Unlock()
	if !changed {
		return
	}
	if !draining {
		p.ask() // it is worth being warm again
	}
	if p.deps.OnChange != nil {
		p.deps.OnChange(p.key, state, cause)
	}
}
