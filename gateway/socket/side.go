package socket

import (
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// side is one direction of a connection, as the one who reads or writes it waits for it.
type side struct {
	mu     sync.Mutex
	told   bool // something has happened since somebody last waited
	odd    bool // there may be more than a short read shows: an end, an error, urgent data
	late   bool // the deadline is over
	closed bool
	held   atomic.Bool // see Conn.Hold; written under mu
	change sync.Cond
	direct *direct         // where the reader waits instead; it sets that itself, and nil is here
	bell   chan<- struct{} // see Conn.Notify
	timer  *time.Timer     // of the deadline; nil is none
}

func (s *side) init() { s.change.L = &s.mu }

// wait returns once there may be something to do; at once if there is more.
func (s *side) wait(more bool) (odd bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch {
		case s.closed:
			return false, net.ErrClosed
		case s.late:
			return false, os.ErrDeadlineExceeded
		case (s.told || more) && !s.held.Load():
			s.told = false
			return s.odd, nil
		}
		s.change.Wait()
	}
}

// tell notes what the kernel says.
func (s *side) tell(odd bool) {
	s.mu.Lock()
	s.told, s.odd = true, s.odd || odd
	s.ring()
	s.mu.Unlock()
	s.change.Signal()
}

func (s *side) ring() {
	select {
	case s.bell <- struct{}{}:
	default:
	}
}

func (s *side) close() {
	s.mu.Lock()
	s.closed = true
	s.ring()
	if s.timer != nil {
		s.timer.Stop()
	}
	s.mu.Unlock()
	s.change.Signal()
}

func (s *side) expire() {
	s.late = true
	s.change.Signal()
	s.direct.interrupt()
}

// until sets the deadline; zero is none.
func (s *side) until(t time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer != nil {
		s.timer.Stop()
		s.timer = nil
	}
	rest := time.Until(t)
	s.late = !t.IsZero() && rest <= 0
	if s.late {
		s.expire()
	}
	if t.IsZero() || s.late || s.closed {
		return
	}
	var timer *time.Timer // guarded by mu
	timer = time.AfterFunc(rest, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.timer == timer {
			s.expire()
		}
	})
	s.timer = timer
}
