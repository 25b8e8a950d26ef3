package tunnel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// resetPatience bounds how long saying RESET may take; the close that follows says
// the same less politely.
const resetPatience = 50 * time.Millisecond

// NackError is the peer's refusal of a stream. The tunnel can be used again, and
// the stream may always be tried elsewhere.
type NackError struct{ Reason Reason }

func (e *NackError) Error() string { return "refused by the peer gateway: " + e.Reason.String() }

// Local is the near end of a stream: a client's connection or an endpoint's.
type Local interface {
	io.Reader
	io.Writer
	CloseWrite() error
	Close() error
}

// Stream is one client connection on a tunnel.
type Stream struct {
	t      *Tunnel
	id     uint32
	port   federation.ServicePort // what OPEN asked for; set before the tunnel knows the stream
	once   sync.Once
	err    error         // set before done is closed
	keeps  bool          // it is the peer's, and may bring early data; set before the tunnel knows the stream
	path   *Path         // that counts it; nil is none
	budget time.Duration // what our OPEN has said

	opened   chan struct{} // closed by the tunnel's reader at OPENED, or by Accept
	attached chan struct{} // closed when local is set
	done     chan struct{} // closed once, when the stream has ended

	lmu      sync.Mutex
	local    Local
	kept     []byte // what has come of a peer's stream before local, at most maxKept
	watched  watched
	received atomic.Int64
	sent     atomic.Int64
	asked    atomic.Int64 // our clock at Ask; 0 is never
	answered atomic.Bool  // it no longer counts as opening
	broke    atomic.Bool  // the local end has failed, and before the stream had ended
}

func newStream(t *Tunnel) *Stream {
	return &Stream{t: t, opened: make(chan struct{}), attached: make(chan struct{}), done: make(chan struct{})}
}

// Opened is closed when the peer has accepted.
func (s *Stream) Opened() <-chan struct{} { return s.opened }

// Done is closed when the stream has ended; Err says how.
func (s *Stream) Done() <-chan struct{} { return s.done }

// Err is nil after a clean end. It may be called once Done is closed.
func (s *Stream) Err() error { return s.err }

// Refusal is why a stream has ended without the peer's acceptance: never nil then. It
// is nil where the peer had accepted before the end, however soon that came: such a
// stream must not be tried elsewhere. It may be called once Done is closed.
func (s *Stream) Refusal() error {
	select {
	case <-s.opened:
		return nil
	default:
		return s.failure()
	}
}

// Await waits for the answer to OPEN: nil is OPENED, a *NackError a refusal,
// anything else silence or the end of the tunnel.
func (s *Stream) Await(ctx context.Context) error {
	select {
	case <-s.opened:
		return nil
	case <-s.done:
		return s.Refusal()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Sent is how many payload bytes have gone to the peer so far.
func (s *Stream) Sent() int64 { return s.sent.Load() }

// Early sends client bytes before OPENED, MaxData at most.
func (s *Stream) Early(payload []byte) error {
	frame := make([]byte, HeaderLen+len(payload))
	copy(frame[HeaderLen:], payload)
	return s.sendData(frame)
}

// sendData sends a frame whose first HeaderLen bytes are still to be filled.
func (s *Stream) sendData(frame []byte) error {
	n := len(frame) - HeaderLen
	putHeader(frame, TypeData, s.id, n)
	err := s.t.send(frame, func() error {
		if !s.t.slot.canSend(s.id) {
			return ErrClosed
		}
		s.t.probe.data = true
		return nil
	})
	if err == nil {
		s.sent.Add(int64(n))
	}
	return err
}

func (s *Stream) sendFin() error {
	done := false
	err := s.t.send(AppendFrame(nil, TypeFin, s.id, nil), func() error {
		if err := s.t.slot.finish(s.id); err != nil {
			return err
		}
		if done = s.t.slot.phase == idle; done {
			s.t.stream = nil
		}
		return nil
	})
	if done { // the slot is free, written or not: nobody else ends the stream now
		s.end(err)
	}
	if done && err == nil {
		s.t.settled()
	}
	return err
}

// Abort resets the stream, and closes the tunnel: what the peer has already got is
// not known, so neither can be used again. The peer cannot serve it later.
func (s *Stream) Abort() {
	t := s.t
	t.mu.Lock()
	holds := t.stream == s && t.err == nil
	if holds {
		t.slot.phase, t.fate = broken, ErrAborted // the peer may hang up before we do
	}
	t.mu.Unlock()
	if !holds {
		return
	}
	_ = rawConn(t.conn).SetWriteDeadline(time.Now().Add(resetPatience))
	if t.wmu.TryLock() {
		_, _ = t.conn.Write(AppendFrame(nil, TypeReset, s.id, nil))
		t.wmu.Unlock()
	}
	t.Close(ErrAborted)
}

// end is called once with the outcome; anything but a clean end resets the local
// connection, so that its client learns of it within a beat.
func (s *Stream) end(err error) {
	s.once.Do(func() {
		s.err = err
		close(s.done)
		s.decided()
		if s.path != nil {
			s.path.inUse.Add(-1)
		}
		s.lmu.Lock()
		defer s.lmu.Unlock()
		if err != nil && s.local != nil {
			Reset(s.local)
		}
	})
}

// Reset closes a connection so that its peer sees a reset, not an end.
func Reset(c io.Closer) {
	if l, ok := c.(interface{ SetLinger(int) error }); ok {
		_ = l.SetLinger(0)
	}
	_ = c.Close()
}

// attach makes local the near end, and gives it what has come so far.
func (s *Stream) attach(local Local) error {
	s.lmu.Lock()
	select {
	case <-s.done:
		s.lmu.Unlock()
		return s.failure()
	default:
	}
	s.local = local
	kept := s.kept
	s.kept = nil
	s.lmu.Unlock()
	if len(kept) > 0 {
		if _, err := local.Write(kept); err != nil {
			s.localFailed()
			s.Abort()
			return fmt.Errorf("%w: writing to the local end: %w", ErrAborted, err)
		}
	}
	close(s.attached)
	return nil
}

// maxKept bounds what is kept of a peer's stream until an endpoint has taken it: as much as its
// egress sends at most (MaxEarly there).
const maxKept = 16 << 10

// lobby takes early data while the endpoint is still being dialled, so that the tunnel's reader goes
// on: a PING is answered, and the RESET of an opener who has given up is seen.
type lobby struct{ s *Stream }

// Write implements io.Writer.
func (l lobby) Write(p []byte) (int, error) {
	s := l.s
	s.lmu.Lock()
	if s.local == nil {
		s.kept = append(s.kept, p...)
		s.lmu.Unlock()
		return len(p), nil
	}
	s.lmu.Unlock()
	local := s.waitLocal()
	if local == nil {
		return 0, s.failure()
	}
	return local.Write(p)
}

// receiver is who takes the next n bytes from the peer: the local end, if need be once it is there.
// Nil means that the stream has ended.
func (s *Stream) receiver(n int) io.Writer {
	if s.keeps {
		s.lmu.Lock()
		room := s.local == nil && len(s.kept)+n <= maxKept
		s.lmu.Unlock()
		if room {
			return lobby{s}
		}
	}
	if local := s.waitLocal(); local != nil {
		return local
	}
	return nil
}

func (s *Stream) failure() error {
	if s.err == nil {
		return ErrClosed
	}
	return s.err
}

// waitLocal waits for the local end; nil means that the stream has ended.
func (s *Stream) waitLocal() Local {
	select {
	case <-s.attached:
		return s.local
	case <-s.done:
		return nil
	}
}

// Result is what a stream has carried.
type Result struct {
	Sent, Received int64 // payload bytes towards the peer gateway and from it
	// LocalFailed is set when the local end failed first: it has reset the connection.
	LocalFailed bool
}

// Relay carries bytes between local and the peer until both ends have finished or
// one has failed. It closes local, with a reset unless the end was clean.
func (s *Stream) Relay(local Local) (Result, error) {
	if err := s.attach(local); err != nil {
		Reset(local)
		return s.result(), err
	}
	return s.finish(local, s.copyOut(local))
}

// finish ends our direction, which err has broken if it is not nil, and waits for the
// other one.
func (s *Stream) finish(local Local, err error) (Result, error) {
	if err == nil {
		err = s.sendFin()
	}
	if err != nil {
		s.Abort()
	}
	<-s.done
	if s.err == nil {
		_ = local.Close()
		return s.result(), nil
	}
	Reset(local)
	if err != nil && errors.Is(s.err, ErrAborted) {
		return s.result(), fmt.Errorf("%w: %w", ErrAborted, err)
	}
	return s.result(), s.err
}

func (s *Stream) result() Result {
	return Result{Sent: s.sent.Load(), Received: s.received.Load(), LocalFailed: s.broke.Load()}
}

// localFailed notes a failure of the local end. After the end of the stream it is our
// own reset that is seen there.
func (s *Stream) localFailed() {
	select {
	case <-s.done:
	default:
		s.broke.Store(true)
	}
}

// copyOut sends what local gives until its end of input. It waits here for as long as the
// connection is idle, with little on its stack.
func (s *Stream) copyOut(local Local) error {
	from := newSource(local)
	var err error
	for err == nil {
		from.next()
		err = s.forward(from)
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// forward sends what has been read. io.EOF is the clean end of it.
func (s *Stream) forward(from *source) error {
	defer from.free()
	if from.n > 0 {
		if err := s.sendData(from.buf[:HeaderLen+from.n]); err != nil {
			return fmt.Errorf("sending: %w", noEOF(err))
		}
	}
	if from.err != nil && !errors.Is(from.err, io.EOF) {
		s.localFailed()
		return fmt.Errorf("reading the local end: %w", from.err)
	}
	return from.err
}

// noEOF keeps the end of a tunnel from being taken for the end of what is read.
func noEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// Incoming is a stream that the peer has opened and that waits for our answer.
type Incoming struct {
	*Stream
	Request Open
	// Lateness is how much longer OPEN took than the fastest frame lately.
	Lateness time.Duration
	received time.Duration
}

// Tunnel is the tunnel that the stream came on.
func (in *Incoming) Tunnel() *Tunnel { return in.t }

// Expired says whether the opener has given up by now, as far as can be told
// without comparing clocks.
func (in *Incoming) Expired() bool {
	return in.Lateness+in.t.now()-in.received > in.Request.Budget
}

// Accept tells the opener that an endpoint has taken the connection.
func (in *Incoming) Accept() error {
	return in.t.send(AppendFrame(nil, TypeOpened, in.id, nil), func() error {
		if err := in.t.slot.answer(in.id, true); err != nil {
			return err
		}
		close(in.opened)
		return nil
	})
}

// Nack refuses the stream; the tunnel stays usable.
func (in *Incoming) Nack(r Reason) error {
	done := false
	err := in.t.send(nackFrame(in.id, r), func() error {
		if err := in.t.slot.answer(in.id, false); err != nil {
			return err
		}
		in.t.stream, done = nil, true
		return nil
	})
	if done { // as in sendFin
		in.end(cmp.Or(err, error(&NackError{Reason: r})))
	}
	if done && err == nil {
		in.t.settled()
	}
	return err
}
