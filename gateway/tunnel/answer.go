package tunnel

import (
	"cmp"
	"errors"
	"sync/atomic"
	"time"
)

// answers is how the peer gateway has answered OPENs lately.
type answers struct {
	opening atomic.Int64 // clients that wait for a tunnel, or for the answer to their OPEN
	took    atomic.Int64 // ns; see Answered
	fullAt  atomic.Int64 // our clock when it last said Full; 0 is never
}

// Answered tells the path what one OPEN took to be answered, or for how long its answer
// was awaited in vain while the path lived. An answer is the peer gateway's own word, and
// as good a sign of life as a PONG that a busy peer comes to later.
func (p *Path) Answered(took time.Duration, inVain bool) {
	if inVain {
		took *= 2
	} else {
		p.prober.Heard(p.deps.Now())
	}
	for {
		old := p.answers.took.Load()
		next := max(int64(took), old-old/8)
		if next == old || p.answers.took.CompareAndSwap(old, next) {
			return
		}
	}
}

// AnswerTime is the longest that an OPEN took lately to be answered; each answer since
// takes an eighth off. 0 is not known. Who waits less than that on a path that lives gives
// a busy peer its work twice.
func (p *Path) AnswerTime() time.Duration { return time.Duration(p.answers.took.Load()) }

const (
	// usualOpening is how many clients may wait for their answers at once without that being a burst.
	usualOpening = 64
	// perOpening is granted for each one beyond: several times what it takes a slow machine.
	perOpening = 2 * time.Millisecond
	// maxBacklogWait bounds the sum.
	maxBacklogWait = 2 * time.Second
)

// backlog is how much longer an answer may take for the others that wait. A burst has sent all its
// OPENs before AnswerTime can learn from one, and whoever gave up would make it longer. A way that
// is dead ends the wait by its beats.
func (a *answers) backlog() time.Duration {
	return min(time.Duration(max(0, a.opening.Load()-usualOpening))*perOpening, maxBacklogWait)
}

// Budget is how long the peer was told that the answer to our OPEN is waited for.
func (s *Stream) Budget() time.Duration { return s.budget }

// decided notes that nobody waits for the answer to OPEN any more.
func (s *Stream) decided() {
	if s.path != nil && !s.answered.Swap(true) {
		s.path.answers.opening.Add(-1)
	}
}

// Ask sends a PING behind a stream's OPEN, whose answer Arrived looks for.
func (s *Stream) Ask() {
	s.asked.Store(int64(max(s.t.now().Truncate(time.Microsecond), time.Microsecond))) // as on the wire
	s.t.Ping()
}

// Arrived says whether the peer gateway is known to have read the stream's OPEN: it has
// answered Ask, on the same connection. Beats on others do not prove that.
func (s *Stream) Arrived() bool {
	asked := s.asked.Load()
	return asked != 0 && s.t.echoed.Load() >= asked
}

// Cut is why the stream has been cut off, nil while it and its tunnel live. A stream that the peer has
// reset has ErrReset; after anything else the peer's service may know nothing of the end.
func (s *Stream) Cut() error {
	s.mu.Lock()
	cause := cmp.Or(s.err, s.doom)
	s.mu.Unlock()
	if _, refused := errors.AsType[*NackError](cause); cause == nil || refused {
		return s.t.Err()
	}
	return cause
}

// fullFor is how long a gateway that has said Full is spared, if another one can do.
const fullFor = time.Second

// Full tells the path that its gateway has refused an OPEN because it has no room itself.
func (p *Path) Full() { p.answers.fullAt.Store(int64(max(p.deps.Now(), 1))) }

func (a *answers) full(now func() time.Duration) bool {
	at := time.Duration(a.fullAt.Load())
	return at != 0 && now()-at < fullFor
}
