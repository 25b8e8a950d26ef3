package tunnel

import "time"

// While nobody uses a path its two beats take turns: each pings once in two intervals, so
// that the path gives a sign in every one, at half the cost. One that goes unanswered, or
// ends, calls the other, and both ping in every interval until they are answered again. A
// dead path is found as soon as if both had done so all the time.

// turn is where a beat stands in that. The zero value pings in every interval.
type turn struct {
	sent    time.Duration // our clock at the latest PING, whole microseconds as on the wire
	until   time.Duration // our clock, when its answer is late; 0 is nobody looks
	resting bool          // the next interval is the other's
}

// over says that it is time to look for the answer.
func (t turn) over(now time.Duration) bool { return t.until != 0 && now >= t.until }

// next is when there is something to do, by when the next PING is due.
func (t turn) next(ping time.Duration) time.Duration {
	if t.until != 0 {
		return min(t.until, ping)
	}
	return ping
}

// ping sends a PING.
func (w *watch) ping(now time.Duration) {
	p := w.path
	w.turn = turn{sent: now.Truncate(time.Microsecond)}
	w.t.Ping()
	w.pings++
	w.nextPing = p.nextBeat(now)
	if late := now + p.lateAfter(); p.restful() && late < w.nextPing {
		w.turn.until = late
	}
}

// heard is what the beat's silence counts from. One that rests is not asked: it goes by what the path
// has last heard.
func (w *watch) heard() time.Duration {
	if w.turn.resting {
		return time.Duration(w.path.lastSign.Load())
	}
	return w.t.LastPong()
}

// rest leaves the next interval to the other beat if the latest PING has been answered, and
// calls it if not.
func (w *watch) rest(now time.Duration) {
	w.turn.until = 0
	switch p := w.path; {
	case time.Duration(w.t.echoed.Load()) < w.turn.sent:
		p.callOther(w.i)
	case p.restful() && p.watches[other(w.i)].Load() != nil:
		w.turn.resting = true
		w.nextPing = p.nextTurn(now, w.i)
	}
}

// call makes a beat that rests ping at once. It never waits.
func (w *watch) call() {
	w.called.Store(true)
	w.timer.Reset(0)
}

func other(i int) int { return beatsPerPath - 1 - i }

// callOther calls the beat that is not i, if it stands.
func (p *Path) callOther(i int) {
	if w := p.watches[other(i)].Load(); w != nil {
		w.call()
	}
}

// restful says whether beats may take turns.
func (p *Path) restful() bool { return p.beatEvery() > p.cfg.Beat }

// lateAfter is how long a PING may go unanswered before the other beat is called: in whole
// slots, for other paths' beats are due then, and we wake up once for all.
func (p *Path) lateAfter() time.Duration {
	slot := p.beatEvery() / beatSlots
	usual := p.RTT() + min(4*time.Duration(p.jitter.Load()), p.cfg.JitterMax)
	return (usual/slot + 1) * slot
}

// nextTurn is when beat i pings next while they take turns.
func (p *Path) nextTurn(now time.Duration, i int) time.Duration {
	every, next := p.beatEvery(), p.nextBeat(now)
	for stride := p.stride(); next/every%(beatsPerPath*stride) != time.Duration(i)*stride; {
		next += every
	}
	return next
}

// stride is in each how many intervals the path gives a sign. Among hundreds of paths beats are most of
// what an idle gateway does, and one interval of the three is enough for both connections to answer.
func (p *Path) stride() time.Duration {
	if p.crowded.Load() && Heat(p.heat.Load()) == Cold && !p.active(p.deps.Now()) {
		return 2
	}
	return 1
}

// signEvery is how long a sound path is silent at most.
func (p *Path) signEvery() time.Duration { return p.stride() * p.beatEvery() }
