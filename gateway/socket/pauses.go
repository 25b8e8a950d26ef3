package socket

import (
	"sync"
	"time"
)

// The longest pauses are tracked over a sliding minute. period is the length of one bucket, and periods is the number of buckets.
const period, periods = 15 * time.Second, 4

// Pauses describes how long a connection stays idle after the server has sent data.
type Pauses struct {
	// Current is the time since the server last sent data. It is zero while the client waits for a response.
	Current time.Duration
	// Rest is the longest pause between server data and the client's next request. Gap is the longest pause between two
	// parts of the server's data. Both cover the last minute.
	Rest, Gap time.Duration
}

// pauseLog records a connection's idle periods. Its timestamps are offsets from began.
type pauseLog struct {
	began        time.Time
	peerIsServer bool

	mu       sync.Mutex
	last     time.Duration // of the latest byte
	answered bool          // that was not the client's
	longest  [periods]struct{ rest, gap time.Duration }
	// asked is when the client began to speak after the server's latest byte; 0 is not yet.
	asked  time.Duration
	leaves func(awaited time.Duration)
}

// MeasurePauses starts recording the connection's idle periods. peerIsServer says whether the remote end is the server.
func (c *Conn) MeasurePauses(peerIsServer bool) {
	c.pauses.Store(&pauseLog{began: time.Now(), peerIsServer: peerIsServer, answered: c.PeerSpokeLast() == peerIsServer})
}

// Pauses returns the connection's current and longest recent idle periods. All are zero until MeasurePauses is called.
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

// LastByte says how long ago the latest byte has passed, and whether it was the client's. spoken is false if none has since MeasurePauses.
func (c *Conn) LastByte() (ago time.Duration, client, spoken bool) {
	l := c.pauses.Load()
	if l == nil {
		return 0, false, false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.began) - l.last, !l.answered, l.last > 0
}

// OnUnansweredEnd has f called, once, if the client ends the connection while it awaits an answer other than the first.
// It follows MeasurePauses of a client's connection. f must not block.
func (c *Conn) OnUnansweredEnd(f func(awaited time.Duration)) {
	l := c.pauses.Load()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leaves = f
}

// peerEnded records that the peer has closed or reset the connection.
func (l *pauseLog) peerEnded() {
	l.mu.Lock()
	leaves, asked := l.leaves, l.asked
	l.leaves = nil
	l.mu.Unlock()
	if leaves != nil && asked != 0 {
		leaves(time.Since(l.began) - asked)
	}
}

// spoke records that data was received (peer is true) or sent (peer is false).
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
		longest.rest, l.asked = max(longest.rest, now-l.last), now
	}
	if server {
		l.asked = 0
	}
	l.last, l.answered = now, server
}
