package tunnel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/process/bulk"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/mux"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

// NackError is the peer's refusal of a stream, which may always be tried elsewhere.
type NackError struct {
	Reason Reason
	// Dial and PodPort say how and where the dial behind NoEndpoint has failed, if the peer tells.
	Dial    table.ErrorKind
	PodPort uint16
}

func (e *NackError) Error() string { return "refused by the peer gateway: " + e.Reason.String() }

// Is makes a refusal with the reason Denied match ErrDenied.
func (e *NackError) Is(target error) bool { return e.Reason == Denied && target == ErrDenied }

// Local is the near end of a stream: a client's connection or an endpoint's.
type Local interface {
	io.Reader
	io.Writer
	CloseWrite() error
	Close() error
}

// Stream is one client connection on a tunnel.
type Stream struct {
	// Set before the tunnel knows the stream.
	t        *Tunnel
	id       uint32
	port     federation.ServicePort // what OPEN asked for
	incoming bool                   // the peer has opened it
	request  bool                   // it carries one HTTP request
	complete bool                   // see HTTPRequest.Complete
	expected int64                  // bytes from the peer
	claimed  atomic.Int64           // of our budget, until the peer answers
	path     *Path                  // that counts it; nil is none
	budget   time.Duration          // what our OPEN has said
	// silenceTimeout is what either end's OPEN has said. client may be asked while mobility is movable.
	silenceTimeout time.Duration
	client         Movable
	mobility       atomic.Uint32
	sessionPod     uint32 // set before opened is closed

	// Guarded by the tunnel's lock.
	caller   access.Caller
	onCaller func(*Stream)

	undelivered func() // see OnUndelivered; guarded by the tunnel's lock, and nil from the first DATA on

	conn Conn // see Stream.Conn

	state  mux.State     // guarded by the tunnel's lock
	opened chan struct{} // closed by the tunnel's reader at OPENED, or by Accept
	done   chan struct{} // closed once, when the stream has ended
	err    error         // set before done is closed

	received, sent atomic.Int64
	in, out        bulk.Transfer // see send.go
	meter          Meter         // nil unless the opener counts them
	credit         atomic.Int64  // bytes that we may send; changed under mu
	pace           atomic.Pointer[rate.Limiter]
	asked          atomic.Int64 // our clock at Ask; 0 is never
	answered       atomic.Bool  // it no longer counts as opening
	corked         atomic.Bool  // see Conn.WriteMore
	broke          atomic.Bool  // the local end has failed, and before the stream had ended

	// sending is held from the check that DATA may go until it has its place on the wire, so that FIN
	// cannot overtake it. It comes before the tunnel's lock.
	sending sync.Mutex

	mu      sync.Mutex
	changed sync.Cond // for who waits for credit, for bytes in the inbox or for room there
	ended   bool
	inbound
	outbound
}

// inbound is a stream's direction from the peer; see inbox.go.
type inbound struct {
	window     mux.Window
	inbox      mux.Buffer
	local      Local        // nil before Relay
	socket     *socket.Conn // is local; nil where that is none
	read       bool         // a Conn reads the inbox instead
	unwanted   bool         // that Conn has been closed
	delivering bool         // a goroutine writes to local
	paced      bool         // the inbox waits for its turn; see send.go
	bulk       bool         // the peer has run out of credit once
	gotFin     bool
	finPassed  bool  // the local end has got all bytes, and their end
	doom       error // what the stream ends with once the inbox is empty
	watched    watched
	notify     func(error) // see Conn.Notify
}

// outbound is a stream's direction to the peer; see send.go.
type outbound struct {
	finSent     bool
	complained  bool // BLOCKED has been sent since the last CREDIT
	swept       bool
	sentAtSweep int64
}

func newStream(t *Tunnel) *Stream { return new(Stream).init(t) }

// init prepares an unused stream, and returns it.
func (s *Stream) init(t *Tunnel) *Stream {
	s.t, s.opened, s.done = t, make(chan struct{}), make(chan struct{})
	s.conn.s, s.changed.L = s, &s.mu
	s.credit.Store(mux.BaseWindow)
	return s
}

// Port is the service port that the stream leads to.
func (s *Stream) Port() federation.ServicePort { return s.port }

func (s *Stream) accepted() bool {
	select {
	case <-s.opened:
		return true
	default:
		return false
	}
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
	if s.accepted() {
		return nil
	}
	return s.failure()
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

// Received is how many of the peer's payload bytes have been passed on so far.
func (s *Stream) Received() int64 { return s.received.Load() }

// end gives the stream its outcome, unless it has one. Anything but a clean end resets the local
// connection, so that its client learns of it at once.
func (s *Stream) end(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return
	}
	if err != nil {
		err = cmp.Or(s.doom, err)
	}
	s.ended, s.err = true, err
	s.window.Close()
	s.returnClaim()
	if !s.delivering {
		s.inbox.Discard(s.inbox.Len())
	}
	s.decided()
	if s.path != nil {
		s.path.usage.streams.Add(-1)
	}
	close(s.done)
	s.changed.Broadcast()
	if err != nil && s.local != nil {
		Reset(s.local)
	}
	if err != nil && s.notify != nil {
		go s.notify(err)
	}
}

// Reset closes a connection so that its peer sees a reset, not an end.
func Reset(c io.Closer) {
	if l, ok := c.(interface{ SetLinger(int) error }); ok {
		_ = l.SetLinger(0)
	}
	_ = c.Close()
}

func (s *Stream) failure() error {
	if s.err == nil {
		return ErrClosed
	}
	return s.err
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
	from.most = &s.credit
	var err error
	for err == nil {
		if _, err = s.takeCredit(0); err != nil { // a stream that waits for credit holds no buffer
			return noEOF(err)
		}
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

// Conn gives the stream to the caller, instead of Relay. With early data it may be
// written to before the peer has accepted.
func (s *Stream) Conn() (*Conn, error) {
	s.mu.Lock()
	if s.ended {
		s.mu.Unlock()
		return nil, s.failure()
	}
	s.read = true
	s.deliver()
	return &s.conn, nil
}

// SyscallConn implements syscall.Conn: the socket under the stream's tunnel, for its
// options, which hold for all streams on it. It must not be read or written.
func (s *Stream) SyscallConn() (syscall.RawConn, error) {
	c, ok := tcpinfo.Below(s.t.conn).(syscall.Conn)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return c.SyscallConn()
}

// leadsNowhere says whether the stream's near end has died without a word.
func (s *Stream) leadsNowhere() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	local, ok := s.local.(net.Conn)
	if !ok {
		return false
	}
	w, now := &s.watched, s.t.now()
	if n := s.received.Load(); n != w.received || s.delivering {
		w.received, w.moved = n, now
	}
	// Thousands are idle: nothing of theirs waits for an acknowledgement, and a look is a system call.
	if w.acks.missed == 0 && now-w.moved > deadAfter {
		return false
	}
	return w.acks.Dead(local, now)
}

// Leaving says whether the peer gateway or its relay is going: the stream's tunnel takes no other one, and this
// one lasts until the end of its drain at most. One that has lent the tunnel says no DRAIN on it: it
// leaves the table.
func (s *Stream) Leaving() bool {
	if !s.t.cfg.Dialer && s.path != nil && s.path.isRetired() {
		return true
	}
	if below, relayed := tcpinfo.Below(s.t.conn).(*Conn); relayed && below.s.Leaving() {
		return true
	}
	s.t.mu.Lock()
	defer s.t.mu.Unlock()
	return s.t.leave.draining
}

// SessionPod is the pod that the peer has named with its acceptance, which must have come; 0 is none.
func (s *Stream) SessionPod() uint32 { return s.sessionPod }

// Complete says whether the stream ends with the acceptor's FIN alone; see HTTPRequest.Complete.
func (s *Stream) Complete() bool { return s.complete }

// alone says whether a stream writes its frames itself. A request leaves that to the tunnel's goroutine in any
// case: its frames follow each other at once, and then take one write. The caller holds the tunnel's lock.
func (s *Stream) alone() bool { return !s.request && len(s.t.streams.byID) == 1 }

func (s *Stream) countSent(n int) {
	s.out.Add(n)
	if s.sent.Add(int64(n)); s.meter != nil {
		s.meter.Sent(n)
	}
}

func (s *Stream) countReceived(n int) {
	s.in.Add(n)
	if s.received.Add(int64(n)); s.meter != nil {
		s.meter.Received(n)
	}
}

// PeerDeadline returns the earliest time at which the peer gateway or a relay will cut the stream, or zero if neither has announced one.
func (s *Stream) PeerDeadline() time.Time {
	s.t.mu.Lock()
	deadline := s.t.leave.deadline
	s.t.mu.Unlock()
	if below, relayed := tcpinfo.Below(s.t.conn).(*Conn); relayed {
		if relays := below.s.PeerDeadline(); deadline.IsZero() || !relays.IsZero() && relays.Before(deadline) {
			return relays
		}
	}
	return deadline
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

func appendCaller(b []byte, c access.Caller) []byte {
	return appendText(appendText(b, c.Namespace), c.ServiceAccount)
}

// PeerCluster is the cluster that the certificate at the other end names.
func (s *Stream) PeerCluster() federation.ClusterName { return s.t.cfg.Peer }

// Caller is the client's identity, as the stream's opener has last stated it.
func (s *Stream) Caller() access.Caller {
	s.t.mu.Lock()
	defer s.t.mu.Unlock()
	return s.caller
}

// SetCaller tells the peer that the caller of a stream of ours has changed. A peer on a tunnel that is
// not shared is not told: it knows no callers.
func (s *Stream) SetCaller(c access.Caller) {
	t := s.t
	t.mu.Lock()
	if s.caller == c || !t.shared.Load() || !t.streams.holds(s) {
		t.mu.Unlock()
		return
	}
	s.caller = c
	backlog := t.out.Queue(AppendFrame(nil, TypeCaller, s.id, appendCaller(nil, c)))
	t.mu.Unlock()
	t.flushSoon(backlog)
}

// Stay says that the stream's client can no longer go elsewhere. It returns false if the stream has just
// been ended for that, or is about to be.
func (s *Stream) Stay() bool {
	s.mobility.CompareAndSwap(movable, fixed)
	return s.mobility.Load() == fixed
}

// move ends a stream that is still movable.
func (s *Stream) move(cause error) {
	if s.mobility.CompareAndSwap(movable, moved) {
		s.Reset(cause)
	}
}

// ReportUndelivered tells the peer gateway that the client had disconnected before the response began. Call it on a stream
// that this side opened, even after the stream has ended. It does nothing unless the tunnel is shared.
func (s *Stream) ReportUndelivered() {
	if t := s.t; t.shared.Load() && t.Err() == nil {
		t.flushSoon(t.out.Queue(AppendFrame(nil, TypeUndelivered, s.id, nil)))
	}
}

// Meter counts the payload bytes of streams. No method blocks.
type Meter interface {
	Sent(bytes int)
	Received(bytes int)
}
