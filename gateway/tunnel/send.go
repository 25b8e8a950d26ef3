package tunnel

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"time"

	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/gateway/process/bulk"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/mux"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

const (
	// smallFrame is up to what size DATA joins the queue of a tunnel that has other streams, and so goes
	// before their bulk.
	smallFrame = 4 << 10
	// maxQueuedData is from how long a queue on DATA waits for its turn instead.
	maxQueuedData = 64 << 10
	// resetTimeout bounds how long saying RESET may take on a tunnel that is not shared; the close that
	// follows says the same less politely.
	resetTimeout = 50 * time.Millisecond
)

// Early sends client bytes, before OPENED or after it. It waits for credit beyond the first 16 KiB.
func (s *Stream) Early(payload []byte) error {
	_, err := s.write(payload)
	return err
}

// write sends p, and returns how much of it has gone.
func (s *Stream) write(p []byte) (int, error) {
	done := 0
	for done < len(p) {
		if s.credit.Load() <= 0 { // a stream that waits holds no buffer
			if _, err := s.takeCredit(0); err != nil {
				return done, err
			}
		}
		n := int(min(int64(len(p)-done), mostRead, max(s.credit.Load(), 1)))
		buf := getBuffer(HeaderLen + n)
		copy(buf[HeaderLen:], p[done:done+n])
		err := s.sendData(buf[:HeaderLen+n])
		putBuffer(buf)
		if err != nil {
			return done, err
		}
		done += n
	}
	return done, nil
}

// sendData sends what follows HeaderLen bytes of room, in as many frames as credit and pace make necessary.
func (s *Stream) sendData(frame []byte) error {
	s.out.Wait(s.pacer(), s.flow())
	for len(frame) > HeaderLen {
		n, err := s.takeCredit(s.awaitPace(len(frame) - HeaderLen))
		if err != nil {
			return err
		}
		putHeader(frame, TypeData, s.id, n)
		if err := s.sendFrame(frame[:HeaderLen+n]); err != nil {
			return err
		}
		s.countSent(n)
		frame = frame[n:] // the next header goes over bytes that have been sent
	}
	return nil
}

func (s *Stream) sendFrame(frame []byte) error {
	s.sending.Lock()
	carried, err := s.placeFrame(frame)
	s.sending.Unlock()
	if err == nil && !carried {
		return s.awaitEnd()
	}
	return err
}

// placeFrame queues or writes DATA. carried says that the tunnel still had the stream.
func (s *Stream) placeFrame(frame []byte) (carried bool, err error) {
	t := s.t
	t.mu.Lock()
	state, holds, alone, others := s.state, t.streams.holds(s), s.alone(), len(t.streams.byID) > 1
	if s.undelivered != nil {
		t.answerBegins(s)
	}
	t.mu.Unlock()
	if !state.MaySend() {
		return false, ErrClosed
	}
	if !holds {
		return false, nil
	}
	t.noteData(len(frame))
	if !alone && len(frame) <= smallFrame && t.out.Backlog() <= maxQueuedData {
		if backlog := t.out.Queue(frame); s.corked.Load() {
			t.flushLater(backlog)
		} else {
			t.flushSoon(backlog)
		}
		return true, nil
	}
	if others {
		t.sharesBulk()
	}
	return t.out.Write(frame, s.done) == nil, nil
}

// awaitEnd returns why a stream has ended that its tunnel no longer carries. That may take resetGrace:
// a sender that failed sooner would reset the local end before it has got the peer's last bytes.
func (s *Stream) awaitEnd() error {
	<-s.done
	return s.failure()
}

func (s *Stream) sendFin() error {
	t := s.t
	s.sending.Lock()
	t.mu.Lock()
	s.sending.Unlock() // later DATA waits for the tunnel's lock, and then sees the FIN
	if !s.accepted() || s.state.SentFin {
		t.mu.Unlock()
		return ErrClosed
	}
	if !t.streams.holds(s) {
		t.mu.Unlock()
		return s.awaitEnd()
	}
	var frame [HeaderLen]byte
	putHeader(frame[:], TypeFin, s.id, 0)
	backlog, alone := t.out.Queue(frame[:]), s.alone()
	both := s.complete && s.incoming
	s.state.SentFin, s.state.GotFin = true, s.state.GotFin || both
	empty := s.state.Finished() && t.streams.finish(s)
	t.mu.Unlock()
	err := t.flush(s, backlog, alone)
	if empty {
		t.emptied()
	}
	if err != nil { // the tunnel's end does not reach a stream that has left it
		s.end(err)
		return s.failure()
	}
	if both {
		s.end(nil)
		return nil
	}
	s.mu.Lock()
	s.finSent = true
	s.settle()
	return nil
}

// Abort resets the stream at both ends; the peer cannot serve it later. A tunnel whose peer
// has not said HELLO ends with it.
func (s *Stream) Abort() { s.Reset(ErrAborted) }

// Reset is Abort with another cause. The peer learns of ErrDenied, and of no other.
func (s *Stream) Reset(cause error) {
	t := s.t
	var frame [HeaderLen]byte
	putHeader(frame[:], TypeReset, s.id, 0)
	t.mu.Lock()
	switch {
	case !t.streams.holds(s):
		t.mu.Unlock()
		s.end(cause)
	case !t.shared.Load():
		t.leave.fate = cmp.Or(t.leave.fate, cause) // the peer may hang up before we do
		t.mu.Unlock()
		_ = tcpinfo.Below(t.conn).SetWriteDeadline(time.Now().Add(resetTimeout))
		_ = t.out.Write(frame[:], t.done)
		t.Close(cause)
		s.end(cause)
	default:
		empty := t.streams.remove(s)
		reset := frame[:]
		if errors.Is(cause, ErrDenied) {
			reset = AppendFrame(nil, TypeReset, s.id, []byte{byte(Denied)})
		}
		backlog := t.out.Queue(reset)
		t.mu.Unlock()
		t.flushSoon(backlog)
		// Nothing at all has come since its PING. If this one connection is dead, it would look the
		// quietest, and fail every stream until a probe finds it.
		if asked := s.asked.Load(); asked != 0 && t.heard.Load() < asked && !t.park() {
			t.retire(ErrSilent)
		}
		s.end(cause)
		if empty {
			t.emptied()
		}
	}
}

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

// While the gateway is short of CPU, a stream that has moved many bytes waits before it sends more, or passes on more
// of its inbox. To its peer it is then a slow reader: the tunnel's reader never waits, and the window shrinks.

// pacer is nil unless the tunnel's CPU slows transfers down.
func (s *Stream) pacer() bulk.Pacer {
	p, _ := s.t.cfg.CPU.(bulk.Pacer)
	return p
}

func (s *Stream) flow() bulk.Flow { return bulk.Flow{Port: s.port, Inbound: s.incoming} }

// awaitInboxTurn returns when more of the inbox may be passed on. The caller holds the lock, which it gives up meanwhile.
// The bytes before a reset do not wait again, and their resetGrace begins only when this wait is over.
func (s *Stream) awaitInboxTurn() {
	if s.inbox.Len() == 0 || s.doom != nil || s.in.Ready(s.pacer(), s.flow()) {
		return
	}
	s.paced = true
	s.mu.Unlock()
	s.in.Wait(s.pacer(), s.flow())
	s.mu.Lock()
	if s.paced = false; s.doom != nil {
		s.beginResetGrace()
	}
}

// expectedSoon is the size of the message from the peer for which credit is granted ahead. It is 0 while the port's
// transfers wait: the tunnel's reader would take such messages in at full speed.
func (s *Stream) expectedSoon() int64 {
	if p := s.pacer(); p != nil && s.expected > bulk.PieceSize && !p.TryMove(s.flow(), 0) {
		return 0
	}
	return s.expected
}

// returnClaim gives our budget back what claim has borrowed: the peer has answered, or the stream has ended.
func (s *Stream) returnClaim() {
	if n := s.claimed.Swap(0); n > 0 {
		s.t.cfg.Budget.Return(n)
	}
}
