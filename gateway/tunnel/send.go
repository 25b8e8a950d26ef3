package tunnel

import (
	"cmp"
	"errors"
	"time"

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
		if _, err := s.takeCredit(0); err != nil { // a stream that waits holds no buffer
			return done, err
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
