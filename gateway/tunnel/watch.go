package tunnel

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// countEvery is after how many PINGs a beat's segments are counted: each second while it beats fast.
const countEvery = 5

// errSilent ends a beat connection whose silence has been noted.
var errSilent = errors.New("beat connection is silent")

// watch pings on one beat connection until that ends, or has been silent for too long. It
// lives in a timer and in the connection's reader, for hundreds of goroutines that only
// wait would cost megabytes.
type watch struct {
	path  *Path
	i     int // which of the path's beats
	pongs atomic.Int64
	hurry atomic.Bool // the interval may have become shorter
	// drained is set when the peer has said on this connection that it is going. One that
	// takes a new connection and does not say so has come back, or another process has its
	// address.
	drained atomic.Bool
	called  atomic.Bool // the other beat has gone unanswered, or has ended

	mu        sync.Mutex // held by begin, end and tick
	over      bool
	t         *Tunnel
	timer     *time.Timer
	patience  patience
	nextPing  time.Duration // this and the following on our clock
	turn      turn
	due       time.Duration // the timer's
	pings     int           // since its segments were counted
	countedAt time.Duration
	counted   segments
	asked     time.Duration // the silence, by its beginning, in which data tunnels were asked
}

// begin sends the first PING, on a tunnel that is not read yet.
func (w *watch) begin(t *Tunnel) {
	w.mu.Lock()
	defer w.mu.Unlock()
	born := w.path.deps.Now()
	w.t, w.patience.since = t, born
	w.nextPing, w.countedAt = w.path.nextBeat(born), born
	w.due = w.nextPing
	t.Ping()
	w.timer = time.AfterFunc(w.due-born, w.tick)
	w.path.watches[w.i].Store(w)
}

// end returns when nothing will be noted any more.
func (w *watch) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.over = true
	w.timer.Stop()
	w.path.watches[w.i].CompareAndSwap(w, nil)
	w.path.callOther(w.i)
}

// hasten makes the watch look at its interval anew. It never waits.
func (w *watch) hasten() {
	w.hurry.Store(true)
	w.timer.Reset(0)
}

// answered takes a PONG; the connection's reader calls it.
func (w *watch) answered(t *Tunnel, rtt time.Duration) {
	w.path.noteRTT(rtt)
	w.path.sign(t.LastPong())
	switch n := w.pongs.Add(1); {
	case n < upAfter:
		t.Ping() // prove the path without waiting for the next beat
	case n == upAfter:
		if !w.drained.Load() {
			w.path.noteStaying(t.born)
		}
		w.path.note(w.i, witness{state: beatFresh}, nil)
	}
}

// tick is called by the timer.
func (w *watch) tick() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.over {
		return
	}
	p, now := w.path, w.path.deps.Now()
	if w.hurry.Swap(false) {
		// Slow beats say nothing of the last second: silence counts from here.
		w.due, w.patience.since, w.nextPing, w.turn = now, now, now, turn{}
	}
	if w.called.Swap(false) && w.turn.resting {
		w.nextPing = now
	}
	w.patience.woke(now, w.due, w.heard())
	if now >= w.patience.ends(p.timeout()) {
		w.over = true
		p.note(w.i, witness{state: beatSilent}, nil)
		w.t.Close(errSilent)
		return
	}
	if quiet := now - p.silence(); now-quiet >= max(p.timeout()/2, p.signEvery()+punctual) && w.asked != quiet {
		w.asked = quiet
		p.askAll()
	}
	if now >= w.nextPing {
		w.ping(now)
	} else if w.turn.over(now) {
		w.rest(now)
	}
	if w.pings >= countEvery {
		w.counted, w.countedAt, w.pings = p.noteSegments(w.t.conn, w.counted, now-w.countedAt), now, 0
	}
	if w.due = w.turn.next(w.nextPing); !w.turn.resting { // who rests is called if need be
		w.due = min(w.due, w.patience.ends(p.timeout()))
	}
	w.due = max(w.due, now+time.Millisecond)
	w.timer.Reset(w.due - now)
	if w.hurry.Load() || w.called.Load() { // or their own Reset comes after ours
		w.timer.Reset(0)
	}
}
