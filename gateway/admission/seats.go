package admission

import (
	"io"
	"sync"
	"time"
)

// Seats bounds the strangers for whom a TLS handshake is kept, which takes four times the memory of
// waiting for a seat. Whoever has had one for longer than a handshake needs loses it when somebody
// waits, and the latest to come is the next: those who linger keep no peer out.
type Seats struct {
	turns *Turns
	grace time.Duration
}

// NewSeats has n seats, each of which is safe for grace.
func NewSeats(n int, grace time.Duration) *Seats { return &Seats{NewTurns(n), grace} }

// Take waits for a seat, at most patience; nil is that none has come. conn is closed if it has to
// make way before leave is called, which has to be done once in either case. Who is modest goes
// before all others: a source that asks for many would hand each seat on to itself.
func (s *Seats) Take(conn io.Closer, modest bool, patience time.Duration) (leave func()) {
	if !s.turns.Take(modest, patience) {
		return nil
	}
	var mu sync.Mutex
	var look *time.Timer // guarded by mu; nil once it has left
	mu.Lock()
	defer mu.Unlock()
	look = time.AfterFunc(s.grace, func() {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case look == nil:
		case s.Waiting() > 0:
			_ = conn.Close()
		default:
			look.Reset(s.grace / 4)
		}
	})
	return func() {
		mu.Lock()
		look.Stop()
		look = nil
		mu.Unlock()
		s.turns.Give()
	}
}

// Waiting is how many wait for a seat.
func (s *Seats) Waiting() int { return s.turns.Waiting() }
