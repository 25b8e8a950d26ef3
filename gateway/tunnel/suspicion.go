package tunnel

import (
	"fmt"
	"sync/atomic"
	"time"
)

// A path is suspect long before it is down. That only sends clients elsewhere which can go there without
// harm, so it may be wrong: one byte of the peer's ends it.

// ErrSuspect ends a stream whose client goes elsewhere because its path is suspect.
var ErrSuspect = fmt.Errorf("%w: it is suspect", ErrPathDown)

const (
	// answerMargin is what an answer may take beyond the round trip and its jitter before it is overdue.
	answerMargin = 10 * time.Millisecond
	// ownDelay is how late a timer may fire before this process, and not the peer, is taken for slow.
	ownDelay = 10 * time.Millisecond
)

// suspicion is what a path's answers have shown lately. Times are on our clock; 0 is never.
type suspicion struct {
	heard    atomic.Int64 // the last byte on a tunnel that witnesses the path
	since    atomic.Int64 // when the probes went out that were not answered in time
	probing  atomic.Bool
	borrowed dialled // the peer's tunnels that witness the path
}

// Suspect says whether the peer has sent nothing since it was probed, and a round trip has passed.
func (p *Path) Suspect() bool { return p.suspicion.since.Load() > p.suspicion.heard.Load() }

// Overdue is how long an answer may take before Question is due: what the path's round trip and its jitter
// explain, but at least floor. Slow answers double that at most, as one retransmission can take seconds.
func (p *Path) Overdue(floor time.Duration) time.Duration {
	usual := max(floor, p.usualAnswer()+answerMargin)
	return min(max(usual, p.AnswerTime()), 2*usual)
}

// usualAnswer is how long a PING takes at most on a sound path; 0 is unmeasured.
func (p *Path) usualAnswer() time.Duration {
	if p.outboundOnly {
		return p.prober.PeerAnswer()
	}
	return p.prober.UsualAnswer()
}

// Question pings the peer on several connections, and makes the path suspect if nothing at all comes
// within Overdue. It does nothing, and returns false, while an earlier question is open.
func (p *Path) Question(floor time.Duration) bool {
	if p.usualAnswer() == 0 || p.Suspect() || p.suspicion.probing.Swap(true) {
		return false
	}
	asked := max(p.deps.Now(), 1)
	p.ping(ForBeats)
	p.ping(ForData)
	p.awaitAnswer(asked, p.Overdue(floor))
	return true
}

// awaitAnswer judges after wait. If this process was not scheduled then, the answer may lie unread, and gets more time.
func (p *Path) awaitAnswer(asked, wait time.Duration) {
	due := p.deps.Now() + wait
	time.AfterFunc(wait, func() {
		answered := p.suspicion.heard.Load() >= int64(asked)
		if late := p.deps.Now() - due; !answered && late > ownDelay {
			p.awaitAnswer(asked, min(late, wait))
			return
		}
		p.suspicion.since.Store(int64(asked))
		if p.suspicion.probing.Store(false); !answered {
			p.moveStreams()
		}
	})
}

// witnessedBy makes a tunnel's bytes count as the path's. Those that the peer has dialled count only while
// we depend on them: its heartbeats on the others also come when it does not hear us.
func (p *Path) witnessedBy(t *Tunnel) {
	if t.witness.Swap(&p.suspicion.heard) != &p.suspicion.heard && !t.cfg.Dialer {
		if p.suspicion.borrowed.add(t); t.Err() != nil { // its end may have been told already
			p.suspicion.borrowed.remove(t)
		}
	}
}

// witnesses are the tunnels that we have dialled, and those of the peer's that we use.
func (p *Path) witnesses() []*Tunnel { return p.suspicion.borrowed.appendTo(p.dialled.appendTo(nil)) }

// maxAsked bounds how many tunnels of one purpose are pinged at once.
const maxAsked = 8

func (p *Path) ping(purpose Purpose) {
	asked := 0
	for _, t := range p.witnesses() {
		if t.ForHeartbeats() == (purpose == ForBeats) && asked < maxAsked {
			t.Ping()
			asked++
		}
	}
}

// Movable is the client of a stream that can be served elsewhere without harm, until Stream.Stay.
type Movable interface {
	// Elsewhere says whether there is a better place for it now. Any goroutine may call it.
	Elsewhere() bool
}

// Stay says that the stream's client can no longer go elsewhere. It returns false if the stream has just
// been ended for that, or is about to be.
func (s *Stream) Stay() bool {
	s.mobility.CompareAndSwap(movable, fixed)
	return s.mobility.Load() == fixed
}

// The values of Stream.mobility.
const (
	fixed uint32 = iota
	movable
	moved
)

// move ends a stream that is still movable.
func (s *Stream) move(cause error) {
	if s.mobility.CompareAndSwap(movable, moved) {
		s.Reset(cause)
	}
}

func (p *Path) moveStreams() {
	for _, t := range p.witnesses() {
		for _, s := range t.Streams() {
			if s.mobility.Load() == movable && s.client.Elsewhere() {
				s.move(ErrSuspect)
			}
		}
	}
}
