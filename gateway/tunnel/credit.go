package tunnel

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/mux"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

const (
	// creditLen is the payload of CREDIT and RELEASE: a number of bytes, big-endian.
	creditLen = 4
	// maxCredit is far more than any window. A peer that grants more has lost count.
	maxCredit = 1 << 30
	// maxUnsentLocal is how much of a stream's bulk waits in the kernel for a local end that does not
	// read. Without it the kernel would take megabytes, and the stream's window would grow for them.
	maxUnsentLocal = 256 << 10
)

// appendCredit appends a CREDIT frame, unless n is 0.
func appendCredit(b []byte, id uint32, n int64) []byte { return appendCount(b, TypeCredit, id, n) }

func appendCount(b []byte, t Type, id uint32, n int64) []byte {
	if n == 0 {
		return b
	}
	var payload [creditLen]byte
	binary.BigEndian.PutUint32(payload[:], uint32(n)) //nolint:gosec // at most maxCredit
	return AppendFrame(b, t, id, payload[:])
}

// openWindow gives a new stream its first credit. The caller is the only one who knows the stream.
func (s *Stream) openWindow() {
	s.window.Open(s.t.cfg.Budget)
	s.inbox.Budget = s.t.cfg.Budget
}

// grant gives the peer credit. The caller holds the stream's lock, which it gives up.
func (s *Stream) grant(n int64) {
	s.mu.Unlock()
	if n > 0 {
		var room [HeaderLen + creditLen]byte
		s.t.queue(appendCredit(room[:0], s.id, n))
	}
}

// onCredit takes CREDIT, BLOCKED or RELEASE.
func (t *Tunnel) onCredit(h Header, payload []byte) error {
	var n int64
	if h.Type != TypeBlocked {
		d := decoder{rest: payload}
		if n = int64(d.uint32()); d.bad {
			return fmt.Errorf("frame type %d: %w", h.Type, ErrBadFrame)
		}
		if h.Stream == 0 {
			return t.onReserve(h.Type, n)
		}
	}
	t.mu.Lock()
	s, err := t.streams.find(h)
	t.mu.Unlock()
	if s == nil {
		return err
	}
	s.mu.Lock()
	switch h.Type {
	case TypeCredit:
		if s.credit.Add(n) > maxCredit {
			err = fmt.Errorf("%w: more than %d bytes of credit", errProtocol, maxCredit)
		}
		s.complained = false
		s.changed.Broadcast()
	case TypeRelease:
		err = s.window.Release(n)
	default:
		if s.socket != nil && !s.bulk {
			s.bulk = true
			tcpinfo.LimitUnsent(s.socket, maxUnsentLocal)
		}
		s.grant(s.window.Blocked())
		return nil
	}
	s.mu.Unlock()
	return err
}

// takeCredit waits until the stream may send, and takes credit for up to n bytes. With n = 0 it only waits.
func (s *Stream) takeCredit(n int) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.credit.Load() <= 0 && !s.ended {
		if s.complained {
			s.changed.Wait()
			continue
		}
		s.complained = true
		s.mu.Unlock()
		s.t.queue(AppendFrame(nil, TypeBlocked, s.id, nil))
		s.mu.Lock()
	}
	if s.ended {
		return 0, s.failure()
	}
	n = int(min(int64(n), s.credit.Load()))
	s.credit.Add(-int64(n))
	return n, nil
}

// releaseSurplus gives back the credit that the stream has had no use for since the last call.
func (s *Stream) releaseSurplus() {
	s.mu.Lock()
	sent := s.sent.Load()
	surplus := int64(0)
	if s.swept && !s.ended { // a new stream has not had the time to use any
		surplus = mux.Surplus(s.credit.Load(), sent-s.sentAtSweep)
	}
	s.swept, s.sentAtSweep = true, sent
	if surplus == 0 {
		s.mu.Unlock()
		return
	}
	s.credit.Add(-surplus)
	backlog := s.t.out.Queue(appendCount(nil, TypeRelease, s.id, surplus)) // before any DATA on the credit that is left
	s.mu.Unlock()
	s.t.flushSoon(backlog)
}

// paceSteps is in how many pieces a second's bytes of a paced stream are sent at least.
const paceSteps = 50

// SetPace bounds what the stream sends, in bytes per second. math.MaxInt64 is no bound.
func (s *Stream) SetPace(bytesPerSecond int64) {
	if bytesPerSecond == math.MaxInt64 {
		s.pace.Store(nil)
		return
	}
	bytesPerSecond = max(bytesPerSecond, 1)
	s.pace.Store(rate.NewLimiter(rate.Limit(bytesPerSecond), int(min(max(bytesPerSecond/paceSteps, 1), 4*MaxData))))
}

// awaitPace waits until up to n bytes may be sent, and returns how many.
func (s *Stream) awaitPace(n int) int {
	limiter := s.pace.Load()
	if limiter == nil {
		return n
	}
	n = min(n, limiter.Burst())
	if wait := limiter.ReserveN(time.Now(), n).Delay(); wait > 0 {
		timer := time.NewTimer(wait)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-s.done:
		}
	}
	return n
}
