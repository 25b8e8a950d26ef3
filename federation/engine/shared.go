package engine

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/join"
)

// shared is what all parts of an engine use. None of it needs a lock.
type shared struct {
	cfg     Config
	deps    Deps
	start   time.Time // zero of the monotonic clock
	metrics *metrics
	role    atomic.Pointer[role]           // never nil
	view    atomic.Pointer[reconcile.View] // never nil
	dirty   chan struct{}                  // any goroutine sends, Run drains; one pending round is enough

	admissions *admissionSet               // has a lock of its own
	joins      atomic.Pointer[join.Server] // nil until ServeJoins

	statement atomic.Pointer[trustStatement] // nil until SetTrustStatement
}

func (s *shared) now() time.Duration { return time.Since(s.start) }

// View returns what the engine knows now; never nil.
func (s *shared) View() *reconcile.View { return s.view.Load() }

// touch asks for a round.
func (s *shared) touch() { signal(s.dirty) }

// signal sends on a channel with a buffer of one, unless a signal is pending.
func signal(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// subscribers are told of each material change of the View. The zero value has none.
type subscribers struct {
	mu  sync.Mutex
	all map[chan struct{}]struct{}
}

func (s *subscribers) add() (changed <-chan struct{}, remove func()) {
	ch := make(chan struct{}, 1)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[chan struct{}]struct{}{}
	}
	s.all[ch] = struct{}{}
	return ch, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.all, ch)
	}
}

func (s *subscribers) notify() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ch := range s.all {
		signal(ch)
	}
}
