package inflight

import (
	"time"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

// QuietEnough is how long a pause must be on a connection whose usual pauses are unknown.
const QuietEnough = time.Second

const (
	// A connection's longest pauses are most likely those between transactions, so it waits for restPercent of the longest.
	restPercent = 85
	// shortestPause holds without a deadline. In a shorter one, the end would too often meet the next request.
	shortestPause = 100 * time.Millisecond
	// Within hurry of a deadline, the pause is halved that many times.
	hurry, halvings = 3 * time.Second, 10
	// A server that has been sending for long may be streaming. Its pause counts only from one part in streamShare of that
	// time, or from streamPause.
	streamShare, streamPause = 4, 5 * time.Second
)

// pauses says whether the connection is in a pause that is long enough for a term.
func (p *Placement) pauses(t term, now time.Time) bool {
	if p.Session == nil {
		return p.Conn.Quiet() >= QuietEnough
	}
	conn := p.Session.Conn
	pauses := conn.Pauses()
	if pauses.Current <= t.needed(pauses, now) {
		return false
	}
	u, err := trafficOf(conn)
	return err == nil && !u.undelivered && pauses.Current >= min(u.lastTurn/streamShare, streamPause) && !hasUnread(conn)
}

// needed is how long a pause must be. It always exceeds the gaps between the parts of an answer.
func (t term) needed(p socket.Pauses, now time.Time) time.Duration {
	rest, gap := QuietEnough, min(p.Gap+p.Gap/4, streamPause)
	if p.Rest > 0 {
		rest = p.Rest / 100 * restPercent
	}
	if p.Rest > p.Gap {
		gap = min(gap, (p.Gap+p.Rest)/2)
	}
	if t.deadline.IsZero() {
		return max(rest, gap, shortestPause)
	}
	span := max(min(hurry, t.deadline.Sub(t.turn)/2), 1)
	if passed := span - max(t.deadline.Sub(now), 0); passed > 0 {
		rest = min(rest, streamPause) >> (halvings * passed / span)
	}
	return max(rest, gap)
}
