package prober

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

const (
	// UpAfter is how many PONGs on a fresh connection prove a path.
	UpAfter = 2
	// countEvery is after how many PINGs a connection's segments are counted: each second at the fast pace.
	countEvery = 5
)

// errSilent ends a connection whose silence has been noted.
var errSilent = errors.New("heartbeat connection is silent")

// watch pings on one connection until that ends, or has been silent for too long. It lives in a timer
// and in the connection's reader, because hundreds of goroutines that only wait would cost megabytes.
//
// At an idle pace the two connections take turns: each pings once in two intervals. One that goes
// unanswered, or ends, calls the other, and both ping in every interval until they are answered again.
// So a dead path is found as soon as if both had done that all the time.
type watch struct {
	prober *Prober
	i      int
	born   time.Duration
	pongs  atomic.Int64
	hurry  atomic.Bool // the interval may have become shorter
	called atomic.Bool // the other connection has gone unanswered, or has ended
	// drained is set when the peer has said here that it is going. One that takes a new connection and
	// does not say so has come back, or another process has its address.
	drained atomic.Bool
	sampler sampler

	mu        sync.Mutex // held by begin, end and tick
	over      bool
	conn      Conn
	timer     *time.Timer
	deadline  deadline
	nextPing  time.Duration
	turn      turn
	due       time.Duration // the timer's
	pings     int           // since its segments were counted
	countedAt time.Duration
	counted   tcpinfo.Segments
	asked     time.Duration // the beginning of the silence in which data tunnels were asked
}

// turn is where a connection stands in taking turns. The zero value pings in every interval.
type turn struct {
	sent    time.Duration // of the latest PING, in whole microseconds as on the wire
	until   time.Duration // when its answer is late; 0 is that nobody looks
	resting bool          // the next interval is the other's
}

// begin sends the first PING, on a connection that is not read yet.
func (w *watch) begin(conn Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.conn, w.born = conn, w.prober.deps.Now()
	w.deadline.since, w.countedAt, w.nextPing = w.born, w.born, w.prober.NextPing(w.born)
	w.due = w.nextPing
	w.sampler.due.Store(int64(w.due))
	conn.Ping()
	w.timer = time.AfterFunc(w.due-w.born, w.tick)
	w.prober.watches[w.i].Store(w)
}

// end returns when nothing will be noted any more.
func (w *watch) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.over = true
	w.timer.Stop()
	w.prober.watches[w.i].CompareAndSwap(w, nil)
	w.callOther()
}

// hasten makes the watch look at its interval anew. It never waits.
func (w *watch) hasten() {
	w.hurry.Store(true)
	w.timer.Reset(0)
}

func (w *watch) other() *watch { return w.prober.watches[heartbeats-1-w.i].Load() }

// callOther makes the other connection ping at once if it rests. It never waits.
func (w *watch) callOther() {
	if other := w.other(); other != nil {
		other.called.Store(true)
		other.timer.Reset(0)
	}
}

// answered takes a PONG; the connection's reader calls it.
func (w *watch) answered(rtt time.Duration) {
	p := w.prober
	p.noteRTT(rtt)
	p.Heard(w.conn.LastPong())
	w.sample(rtt)
	switch n := w.pongs.Add(1); {
	case n < UpAfter:
		w.conn.Ping() // prove the path without waiting for the next interval
	case n == UpAfter:
		if !w.drained.Load() {
			p.staying(w.born)
		}
		p.note(w.i, witness{evidence: fresh}, nil)
	}
}

// tick is called by the timer.
func (w *watch) tick() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.over {
		return
	}
	p, now := w.prober, w.prober.deps.Now()
	w.sampler.woke(now)
	if w.hurry.Swap(false) {
		// Slow heartbeats say nothing of the last second: silence counts from here.
		w.due, w.deadline.since, w.nextPing, w.turn = now, now, now, turn{}
	}
	if w.called.Swap(false) && w.turn.resting {
		w.nextPing = now
	}
	w.deadline.woke(now, w.due, w.heard())
	if now >= w.deadline.ends(p.Timeout()) {
		w.over = true
		p.note(w.i, witness{evidence: silent}, nil)
		w.sampleSilence(now)
		w.conn.Close(errSilent)
		return
	}
	if quiet := now - p.silence(); now-quiet >= max(p.Timeout()/2, p.heardEvery()+punctual) && w.asked != quiet {
		w.asked = quiet
		p.askOthers()
	}
	if now >= w.nextPing {
		w.ping(now)
	} else if w.turn.until != 0 && now >= w.turn.until {
		w.rest(now)
	}
	w.schedule(now)
}

func (w *watch) schedule(now time.Duration) {
	if w.due = w.nextPing; w.turn.until != 0 {
		w.due = min(w.due, w.turn.until)
	}
	if !w.turn.resting { // one that rests is called if need be
		w.due = min(w.due, w.deadline.ends(w.prober.Timeout()))
	}
	w.due = max(w.due, now+time.Millisecond)
	w.sampler.due.Store(int64(w.due))
	w.timer.Reset(w.due - now)
	if w.hurry.Load() || w.called.Load() { // else their own Reset comes after ours
		w.timer.Reset(0)
	}
}

// heard is what the connection's silence counts from. One that rests is not asked, and goes by what the
// path has last heard.
func (w *watch) heard() time.Duration {
	if w.turn.resting {
		return w.prober.lastHeard()
	}
	return w.conn.LastPong()
}

func (w *watch) ping(now time.Duration) {
	p := w.prober
	w.turn = turn{sent: now.Truncate(time.Microsecond)}
	w.conn.Ping()
	w.nextPing = p.NextPing(now)
	if late := now + p.lateAfter(); p.takesTurns() && late < w.nextPing {
		w.turn.until = late
	}
	if w.pings++; w.pings >= countEvery {
		w.counted, w.countedAt, w.pings = p.noteSegments(w.conn.Socket(), w.counted, now-w.countedAt), now, 0
	}
}

// rest leaves the next interval to the other connection if the latest PING has been answered, and
// calls that one if not.
func (w *watch) rest(now time.Duration) {
	w.turn.until = 0
	switch p := w.prober; {
	case w.conn.Echoed() < w.turn.sent:
		w.callOther()
	case p.takesTurns() && w.other() != nil:
		w.turn.resting = true
		w.nextPing = p.nextTurn(now, w.i)
	}
}
