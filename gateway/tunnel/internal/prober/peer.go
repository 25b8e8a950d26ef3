package prober

import (
	"net"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

// PeerConn is a connection for heartbeats that the peer has dialled. It shows whether the peer still
// speaks, and nothing else.
type PeerConn interface {
	Socket() net.Conn
	// Heard is when its last byte came.
	Heard() time.Duration
	// Unheard says that the peer has ended it without having got our last answers.
	Unheard() bool
}

const (
	// maxPeerConns bounds how many are remembered: the peer keeps two, and dials the next ones while
	// the former are still ending.
	maxPeerConns = 4 * heartbeats
	// unheardMargin is how long after an answer was due the peer's heartbeats must go on coming for us
	// to say that it does not hear us: more than what is in flight when a link breaks both ways at once.
	unheardMargin = 100 * time.Millisecond
	// SoleGrace is how long a peer may send no heartbeats on a path that is up before our tunnels count
	// as its only way to us. It is longer than the peer waits between dials.
	SoleGrace = 3 * time.Second
)

// peerSide is what the peer's heartbeats have shown.
type peerSide struct {
	conns  map[PeerConn]arrivals
	heard  time.Duration // no later than something last came on one of them
	gaveUp time.Duration // when the peer last ended one for want of our answers
	lostAt time.Duration // when our own heartbeats last found the path down
	// absentSince is when the path came up or, if later, the last of them ended.
	absentSince time.Duration
}

// arrivals is how many segments with data had come on a connection at some moment.
type arrivals struct {
	at       time.Duration
	segments uint32
}

// listen brings heard up to date. A peer that gets no acknowledgement soon says nothing new, but its
// kernel sends the same again for a minute, and ours counts that.
func (s *peerSide) listen(now time.Duration) {
	for c, was := range s.conns {
		counted, _ := tcpinfo.Count(c.Socket())
		if counted.Received > was.segments {
			s.heard = max(s.heard, was.at)
		}
		s.conns[c], s.heard = arrivals{now, counted.Received}, max(s.heard, c.Heard())
	}
}

// peerOutlivesItsAnswers says whether the peer's heartbeats have come later than the answer to ours
// was due: it lives, and does not hear us. The caller holds mu.
func (p *Prober) peerOutlivesItsAnswers() bool {
	last := p.lastHeard()
	if last == 0 {
		return false
	}
	p.peer.listen(p.deps.Now())
	return p.peer.heard > last+p.heardEvery()+2*p.RTT()+unheardMargin || p.peer.gaveUp > last
}

// AddPeer takes a connection, once or again. That the peer has reached us is a reason to find out at
// once whether we reach it.
func (p *Prober) AddPeer(c PeerConn) {
	p.mu.Lock()
	_, known := p.peer.conns[c]
	if p.peer.conns == nil {
		p.peer.conns = map[PeerConn]arrivals{}
	}
	if !known && len(p.peer.conns) < maxPeerConns {
		p.peer.conns[c] = arrivals{}
	}
	p.mu.Unlock()
	if !known {
		p.Retry()
	}
}

// RemovePeer forgets a connection, but not when it was last heard: a peer that no longer hears us
// ends its heartbeats about when we notice.
func (p *Prober) RemovePeer(c PeerConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, known := p.peer.conns[c]
	delete(p.peer.conns, c)
	p.peer.heard = max(p.peer.heard, c.Heard())
	if c.Unheard() {
		p.peer.gaveUp = p.deps.Now()
	}
	if known && len(p.peer.conns) == 0 {
		p.watchSole()
	}
}

// PeerConnected says whether the peer has a heartbeat connection to us.
func (p *Prober) PeerConnected() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.peer.conns) > 0
}

// PeerSpeaks says whether one of them has been heard within three idle intervals.
func (p *Prober) PeerSpeaks() bool {
	_, speaks := p.PeerSilence()
	return speaks
}

// PeerOutlivesPath says whether one of them has been heard since our own heartbeats found the path down. After a cut none is.
func (p *Prober) PeerOutlivesPath() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.peer.conns {
		if c.Heard() > p.peer.lostAt {
			return true
		}
	}
	return false
}

// PeerSilence is how long ago one of them was last heard; it is valid if PeerSpeaks.
func (p *Prober) PeerSilence() (silence time.Duration, speaks bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	limit := 3 * p.cfg.IdleInterval
	silence = limit
	for c := range p.peer.conns {
		silence = min(silence, p.deps.Now()-c.Heard())
	}
	return max(silence, 0), silence < limit
}

// PeerAnswer is UsualAnswer by the peer's heartbeat connections; 0 without any. It is their shortest round trip
// and half of it for jitter: the kernel's average includes the peer's delayed acknowledgements.
func (p *Prober) PeerAnswer() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.peer.conns {
		if rtt := tcpinfo.MinRoundTrip(c.Socket()); rtt > 0 {
			return rtt + min(rtt/2, p.cfg.JitterMax)
		}
	}
	return 0
}

// Sole says whether our tunnels may be the peer's only way to us: it sends no heartbeats, so it
// probably cannot dial us.
func (p *Prober) Sole() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.status.State == table.PathUp && len(p.peer.conns) == 0 && p.deps.Now()-p.peer.absentSince >= SoleGrace
}

// watchSole starts the grace of Sole. The caller holds mu.
func (p *Prober) watchSole() {
	p.peer.absentSince = p.deps.Now()
	time.AfterFunc(SoleGrace, p.deps.Wake)
}
