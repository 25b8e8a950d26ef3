package socket

import (
	"sync"
	"time"
)

// The longest pauses are kept for each of periods, which add up to a minute.
const period, periods = 15 * time.Second, 4

// Pauses are the silences that have followed a server's bytes.
type Pauses struct {
	// Current is the one that lasts now. It is zero while the client waits for an answer.
	Current time.Duration
	// Rest is the longest of the last minute that the client has ended, and Gap the longest that the server has.
	Rest, Gap time.Duration
}

// pauseLog measures Pauses. Its times count from began.
type pauseLog struct {
	began        time.Time
	peerIsServer bool

	mu       sync.Mutex
	last     time.Duration // of the latest byte
	answered bool          // that was not the client's
	longest  [periods]struct{ rest, gap time.Duration }
}

// MeasurePauses begins what Pauses returns.
func (c *Conn) MeasurePauses(peerIsServer bool) {
	c.pauses.Store(&pauseLog{began: time.Now(), peerIsServer: peerIsServer, answered: c.PeerSpokeLast() == peerIsServer})
}

// Pauses are zero before MeasurePauses.
func (c *Conn) Pauses() (p Pauses) {
	l := c.pauses.Load()
	if l == nil {
		return p
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Since(l.began)
	if l.answered {
		p.Current = now - l.last
	}
	for i := max(now/period-periods+1, 0); i <= l.last/period; i++ {
		p.Rest, p.Gap = max(p.Rest, l.longest[i%periods].rest), max(p.Gap, l.longest[i%periods].gap)
	}
	return p
}

// spoke notes bytes from the peer, or to it.
func (c *Conn) spoke(peer bool) {
	c.peerSpokeLast.Store(peer)
	if l := c.pauses.Load(); l != nil {
		l.note(peer == l.peerIsServer)
	}
}

func (l *pauseLog) note(server bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Since(l.began)
	for i := max(l.last/period, now/period-periods) + 1; i <= now/period; i++ {
		l.longest[i%periods].rest, l.longest[i%periods].gap = 0, 0
	}
	switch longest := &l.longest[now/period%periods]; {
	case !l.answered || l.last == 0:
	case server:
		longest.gap = max(longest.gap, now-l.last)
	default:
		longest.rest = max(longest.rest, now-l.last)
	}
	l.last, l.answered = now, server
}
