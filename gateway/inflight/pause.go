package inflight

import (
	"time"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

// QuietEnough is how long a connection must be idle before a drain closes it, if its usual pauses are unknown.
const QuietEnough = time.Second

const (
	// restPercent is the percentage of a connection's longest recent pause that a drain waits before closing it. The longest
	// pauses are most likely those between transactions.
	restPercent = 85
	// shortestPause is the minimum idle time for a drain without a deadline. Closing sooner would too often race with the next request.
	shortestPause = 100 * time.Millisecond
	// hurry is the final period before a drain's deadline. halvings is how many times the required idle time is halved during it.
	hurry, halvings = 3 * time.Second, 10
	// A server that has been sending for a long time may be streaming. Its connection counts as idle only after a pause of
	// 1/streamShare of the sending time, or of streamPause if that is shorter.
	streamShare, streamPause = 4, 5 * time.Second
)

// pauses reports whether the connection has been idle long enough to be closed under the drain schedule t.
func (p *Placement) pauses(t term, now time.Time) bool {
	if p.Session == nil {
		if !now.Before(p.ending.busyUntil) { // each look is a system call
			p.ending.busyUntil = now.Add(QuietEnough - p.Conn.Quiet())
		}
		return !now.Before(p.ending.busyUntil)
	}
	conn := p.Session.Conn
	pauses := conn.Pauses()
	if pauses.Current <= t.needed(pauses, now) {
		return false
	}
	u, err := trafficOf(conn)
	return err == nil && !u.undelivered && pauses.Current >= min(u.lastTurn/streamShare, streamPause) && !hasUnread(conn)
}

// needed returns how long a connection must be idle before it is closed. To avoid cutting a response, the result covers the
// recent gaps within responses, up to streamPause, even near the deadline.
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
