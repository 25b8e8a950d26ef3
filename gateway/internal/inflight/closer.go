package inflight

import (
	"context"
	rand "math/rand/v2"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

const (
	// halvings is how often the pause that a session must have is halved between its turn and the drain's end. It begins at
	// QuietEnough: a long pause is more likely one between transactions.
	halvings = 10
	// A server that has been sending for long may be streaming. Its pause counts only from one part in streamShare of that
	// time, or from streamPause.
	streamShare, streamPause = 4, 5 * time.Second
)

// Session is a TCP connection that is carried unread.
type Session struct {
	// Conn is this gateway's connection to the client or, with ToPod, to the pod.
	Conn  *socket.Conn
	ToPod bool
	// Doomed says whether another gateway on its way is stopping; may be nil.
	Doomed func() bool
	// Close ends it at both ends.
	Close func()

	shard *shard[Session]
	// Only Run uses these. turn is zero until a gateway stops.
	turn, deadline, nextLook time.Time
}

// Remove forgets a session, if it has been added.
func (s *Session) Remove() { s.shard.remove(s) }

// Closer closes the sessions of a stopping gateway one by one, each at a quiet moment. One that never has such a
// moment is left to the drain's end.
type Closer struct {
	// Drain is how long sessions may go on. Each gets its turn at a random time between First and Last.
	Drain, First, Last time.Duration

	open set[Session]
}

// Add keeps a session until its Remove.
func (c *Closer) Add(s *Session) {
	s.shard = c.open.pick()
	s.shard.add(s)
}

// Run works until ctx ends. stopping says whether this gateway's own drain has begun.
func (c *Closer) Run(ctx context.Context, stopping func() bool) {
	if c.Drain == 0 {
		return
	}
	var waiting []*Session
	for review := time.Tick(min(max(c.Drain/30, pollEvery), reviewEvery)); ; {
		var poll <-chan time.Time
		if len(waiting) > 0 {
			poll = time.After(pollEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-review:
			waiting = c.schedule(stopping())
		case <-poll:
		}
		now := time.Now()
		waiting = slices.DeleteFunc(waiting, func(s *Session) bool { return s.closeIfQuiet(now) })
	}
}

// schedule returns the sessions that have to end, and gives a turn to those without one.
func (c *Closer) schedule(all bool) (waiting []*Session) {
	now := time.Now()
	for _, s := range c.open.all() {
		if !all && (s.Doomed == nil || !s.Doomed()) {
			s.turn = time.Time{}
			continue
		}
		if s.turn.IsZero() {
			s.turn, s.deadline = now.Add(c.First+rand.N(c.Last-c.First+1)), now.Add(c.Drain)
		}
		waiting = append(waiting, s)
	}
	return waiting
}

func (s *Session) closeIfQuiet(now time.Time) bool {
	if now.Before(s.turn) || now.Before(s.nextLook) || s.Conn.PeerSpokeLast() != s.ToPod { // the client awaits an answer
		return false
	}
	u, err := trafficOf(s.Conn)
	if err != nil || u.undelivered {
		return false
	}
	passed := min(halvings*now.Sub(s.turn)/max(s.deadline.Sub(s.turn), 1), halvings)
	if needed := max(QuietEnough>>passed, min(u.lastTurn/streamShare, streamPause)); u.quiet < needed {
		s.nextLook = now.Add((needed - u.quiet) / 2)
		return false
	}
	if hasUnread(s.Conn) {
		return false
	}
	if s.shard.remove(s) {
		s.Close()
	}
	return true
}
