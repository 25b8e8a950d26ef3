package tunnel

import (
	"errors"
	"io"
	"syscall"
	"time"
)

// ErrHung is wrapped by a dial that got a connection from the peer's host and no
// handshake from its gateway: the process hangs.
var ErrHung = errors.New("its host takes the connection, its gateway says nothing")

// noteHost remembers what the latest sign says of the peer's host, as apart from its
// gateway; silence alone says nothing of it. The caller holds the lock.
func (p *Path) noteHost(w witness, err error) {
	if w.state == beatSilent {
		return
	}
	p.refused, p.hung = errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, ErrHung)
}

// unheardMargin is how long after an answer was due the peer's beats must have gone on
// coming for us to say that it does not hear us: more than what is on its way when a
// link breaks both ways at once.
const unheardMargin = 100 * time.Millisecond

// heardSince says whether the peer's own beats have come later than the answer to ours
// was due. The caller holds the lock.
func (p *Path) heardSince() bool {
	last := p.lastSign.Load()
	if last == 0 {
		return false
	}
	due := time.Duration(last) + p.signEvery() + 2*p.RTT() + unheardMargin
	p.listen()
	return p.peerHeard > due || p.peerGaveUp > time.Duration(last)
}

// ended closes a tunnel that can be read no further. A peer that beats fast gives up before its kernel
// repeats anything; but its goodbye says what it has got of ours.
func (t *Tunnel) ended(cause error) {
	if h, _ := t.Peer(); h.Purpose == ForBeats && errors.Is(cause, io.EOF) {
		t.unheard.Store(missed(rawConn(t.conn)))
	}
	t.Close(cause)
}

// arrivals is how many segments with data had come on a connection at some moment of our clock.
type arrivals struct {
	at       time.Duration
	segments uint32
}

// listen brings peerHeard up to date. A peer that gets no acknowledgement soon says nothing new,
// but its kernel sends the same again for a minute, and ours counts that. The caller holds the lock.
func (p *Path) listen() {
	for t, was := range p.peerBeats {
		is := arrivals{p.deps.Now(), segmentsIn(rawConn(t.conn))}
		if is.segments > was.segments {
			p.peerHeard = max(p.peerHeard, was.at)
		}
		p.peerBeats[t], p.peerHeard = is, max(p.peerHeard, time.Duration(t.heard.Load()))
	}
}

// PeerBeats tells of a beat connection that the peer dialled, once or again; PeerBeatsEnd that it has
// ended. They witness whether the peer still speaks, and nothing else: that it has reached
// us is a reason to find out at once whether we reach it.
func (p *Path) PeerBeats(t *Tunnel) {
	p.mu.Lock()
	_, known := p.peerBeats[t]
	if !known && len(p.peerBeats) < maxPeerBeats {
		p.peerBeats[t] = arrivals{}
	}
	p.mu.Unlock()
	if !known {
		p.Retry()
	}
}

// maxPeerBeats bounds how many are remembered: the peer keeps two, and dials the next
// ones while the former are still ending.
const maxPeerBeats = 4 * beatsPerPath

// PeerBeatsEnd forgets a connection, but not when it last heard something: a peer that
// no longer hears us ends its beats about when we notice.
func (p *Path) PeerBeatsEnd(t *Tunnel) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, known := p.peerBeats[t]
	delete(p.peerBeats, t)
	p.peerHeard = max(p.peerHeard, time.Duration(t.heard.Load()))
	if t.unheard.Load() {
		p.peerGaveUp = p.deps.Now()
	}
	if known && len(p.peerBeats) == 0 {
		p.watchSole()
	}
}
