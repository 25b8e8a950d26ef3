package tunnel

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/mux"
)

// Open asks the peer for a stream. It does not wait for the answer; Stream.Await does.
func (t *Tunnel) Open(o Open) (*Stream, error) { return t.open(o, nil, nil) }

// open sends as much of early along with OPEN as needs no waiting.
func (t *Tunnel) open(o Open, early []byte, p *Path) (*Stream, error) {
	if o.HTTP.Version == 0 {
		o.HTTP.Complete, o.Upload = false, 0
	}
	s := newStream(t)
	s.complete, s.expected, s.meter = o.HTTP.Complete, o.Download, o.Meter
	s.path, s.port, s.budget, s.request, s.caller = p, o.Port, o.Budget, o.HTTP.Version != 0, o.Caller
	if s.silenceTimeout, s.client = o.SilenceTimeout, o.Movable; o.Movable != nil {
		s.mobility.Store(movable)
	}
	if early = early[:min(len(early), mux.BaseWindow)]; len(early) > 0 && t.out.Backlog() > maxQueuedData {
		early = nil
	}
	buf := getBuffer(3*HeaderLen + MaxControl + len(early))
	defer putBuffer(buf)

	t.mu.Lock()
	if err := t.refusal(); err != nil {
		t.mu.Unlock()
		return nil, err
	}
	s.id, o.Sent, o.claim = t.streams.ids.Next(), t.now(), t.claim(s, o.Upload)
	frames := o.appendFrame(buf[:0], s.id)
	s.credit.Add(-int64(len(early)))
	s.openWindow() // nobody else knows s yet
	frames = appendCredit(frames, s.id, s.window.First(s.expectedSoon()))
	if len(early) > 0 {
		frames = AppendFrame(frames, TypeData, s.id, early)
		s.countSent(len(early))
	}
	t.streams.add(s)
	backlog, alone := t.out.Queue(frames), s.alone()
	t.mu.Unlock()
	if s.complete && o.EarlyData && len(early) == 0 { // the request follows
		t.flushLater(backlog)
	} else {
		_ = t.flush(s, backlog, alone) // the stream is registered: its end tells the caller
	}
	return s, nil
}

func (t *Tunnel) onOpen(now time.Duration, h Header, payload []byte) error {
	if !t.shared.Load() {
		return fmt.Errorf("%w: OPEN on a heartbeat connection", errProtocol)
	}
	req, err := decodeOpen(payload, &t.names)
	if err != nil {
		return err
	}
	both := new(struct { // in one allocation
		in     Incoming
		stream Stream
	})
	in, s := &both.in, both.stream.init(t)
	s.id, s.port, s.incoming, s.state.Phase = h.Stream, req.Port, true, mux.Offered
	s.request, s.caller, s.silenceTimeout = req.HTTP.Version != 0, req.Caller, req.SilenceTimeout
	s.complete, s.expected = req.HTTP.Complete, req.Upload

	t.mu.Lock()
	if err = cmp.Or(t.err, t.streams.admit(h.Stream)); err != nil {
		t.mu.Unlock()
		return err
	}
	s.openWindow()
	t.streams.add(s)
	if err := t.reserves.granted.Claim(&s.window, req.claim); err != nil {
		t.mu.Unlock()
		return err
	}
	t.streams.unanswered++
	*in = Incoming{Stream: s, Request: req, Lateness: t.floor.late(now, req.Sent), received: now}
	t.mu.Unlock()
	t.work.Add(1)
	if cpu := t.cfg.CPU; cpu != nil && !cpu.TryStart(in) {
		cpu.Enqueue(in, func(start bool) { t.dispatch(in, start) })
	} else {
		t.dispatch(in, true)
	}
	return nil
}

// dispatch has a worker serve a stream, or refuse one that there is no CPU time for.
func (t *Tunnel) dispatch(in *Incoming, start bool) {
	t.cfg.Workers.Go(func() { t.serve(in, start); t.work.Done() })
}

// serve runs the owner's hook and makes sure that the stream does not outlive it.
func (t *Tunnel) serve(in *Incoming, start bool) {
	if !start {
		_ = in.Nack(Full) // fails if the opener has given up
	} else if t.hooks.OnOpen != nil {
		t.confirmLateness(in)
		t.hooks.OnOpen(in)
	}
	select {
	case <-in.done:
	default:
		if in.Nack(Refused) != nil {
			in.Abort()
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.streams.finishing, in.Stream)
	if in.state.Phase == mux.Offered {
		t.streams.unanswered--
	}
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

// Age is the time since the stream's OPEN was read.
func (in *Incoming) Age() time.Duration { return in.t.now() - in.received }

// Expired says whether the opener has given up by now, as far as can be told
// without comparing clocks.
func (in *Incoming) Expired() bool {
	return in.Lateness+in.Age() > in.Request.Budget
}

// awaitsAnswer returns nil if the stream can still be answered. The caller holds the tunnel's lock.
func (in *Incoming) awaitsAnswer() error {
	if !in.t.streams.holds(in.Stream) || in.state.Phase != mux.Offered {
		return cmp.Or(in.t.err, ErrClosed)
	}
	return nil
}

// podIDLen is the length of OPENED's payload, if it has one.
const podIDLen = 4

// Accept tells the opener that an endpoint has taken the connection. pod names it for the cookie of a user's session; 0 names none.
func (in *Incoming) Accept(pod uint32) error {
	var id [podIDLen]byte
	payload := id[:0]
	if pod != 0 {
		payload = binary.BigEndian.AppendUint32(payload, pod)
	}
	t := in.t
	var grant int64
	expected := in.expectedSoon()
	if !in.complete {
		in.mu.Lock()
		grant = in.window.First(expected)
		in.mu.Unlock()
	}
	var room [3*HeaderLen + 2*creditLen + podIDLen]byte
	frames := appendCredit(AppendFrame(room[:0], TypeOpened, in.id, payload), in.id, grant)
	t.mu.Lock()
	if err := in.awaitsAnswer(); err != nil {
		t.mu.Unlock()
		return err
	}
	if expected > 0 {
		frames = appendCredit(frames, 0, t.reserves.granted.Refill(t.cfg.Budget, expected))
	}
	in.state.Phase = mux.Open
	t.streams.unanswered--
	close(in.opened)
	backlog, alone := t.out.Queue(frames), in.alone()
	t.mu.Unlock()
	if in.complete && in.Request.EarlyData { // the opener needs no answer to go on, and a quick response takes it along
		t.flushLater(backlog)
		return nil
	}
	return t.flush(in.Stream, backlog, alone)
}

// Nack refuses the stream; the tunnel stays usable.
func (in *Incoming) Nack(r Reason) error { return in.Refuse(NackError{Reason: r}) }

// Refuse is Nack with all that a refusal can tell.
func (in *Incoming) Refuse(nack NackError) error {
	t := in.t
	t.mu.Lock()
	if err := in.awaitsAnswer(); err != nil {
		t.mu.Unlock()
		return err
	}
	empty := t.streams.remove(in.Stream)
	backlog := t.out.Queue(AppendFrame(nil, TypeNack, in.id, nack.payload()))
	t.mu.Unlock()
	t.flushSoon(backlog) // a peer that opens and does not read must not make us keep goroutines
	in.end(&nack)
	if empty {
		t.emptied()
	}
	return nil
}

// dialNackLen is the length of a NACK's payload that tells of a dial.
const dialNackLen = 4

func (e *NackError) payload() []byte {
	if e.Dial == table.ErrorUnknown {
		return []byte{byte(e.Reason)}
	}
	return binary.BigEndian.AppendUint16([]byte{byte(e.Reason), byte(e.Dial)}, e.PodPort)
}

func decodeNack(payload []byte) *NackError {
	e := new(NackError)
	if len(payload) > 0 {
		e.Reason = Reason(payload[0])
	}
	if len(payload) >= dialNackLen && e.Reason == NoEndpoint && table.ErrorKind(payload[1]).IsDial() {
		e.Dial, e.PodPort = table.ErrorKind(payload[1]), binary.BigEndian.Uint16(payload[2:])
	}
	return e
}

// reserveSweeps is for how many sweeps a part of the reserve may lie unclaimed before the peer gets it back.
const reserveSweeps = 3

// claim gives a new stream of ours a part of the peer's reserve, and returns how much. The opener keeps what
// it sends before OPENED, so its own budget pays too. The caller holds the tunnel's lock.
func (t *Tunnel) claim(s *Stream, expected int64) int64 {
	if expected <= mux.BaseWindow || t.reserves.held == 0 {
		return 0
	}
	n := t.cfg.Budget.Borrow(min(mux.Excess(expected), t.reserves.held))
	s.claimed.Store(n)
	s.credit.Add(n)
	t.reserves.held -= n
	t.reserves.lowest = min(t.reserves.lowest, t.reserves.held)
	return n
}

// onReserve takes CREDIT or RELEASE for the tunnel itself.
func (t *Tunnel) onReserve(typ Type, n int64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if typ == TypeRelease {
		return t.reserves.granted.Release(t.cfg.Budget, n)
	}
	t.reserves.held += n
	if t.reserves.held > maxCredit {
		return fmt.Errorf("%w: a reserve of more than %d bytes", errProtocol, maxCredit)
	}
	return nil
}

// releaseReserve gives back the part of the reserve that no stream has needed for a whole period.
func (t *Tunnel) releaseReserve() {
	t.mu.Lock()
	r, unused := &t.reserves, int64(0)
	if r.sweeps++; r.sweeps == reserveSweeps {
		unused = r.lowest
		r.held -= unused
		r.lowest, r.sweeps = r.held, 0
	}
	if unused == 0 {
		t.mu.Unlock()
		return
	}
	backlog := t.out.Queue(appendCount(nil, TypeRelease, 0, unused))
	t.mu.Unlock()
	t.flushSoon(backlog)
}

// MaxDrain is the longest grace period that a DRAIN frame announces.
const MaxDrain = 24 * time.Hour

// DrainWithin asks the peer to open no more streams, and announces how long the open ones may continue. A later call
// replaces that deadline.
func (t *Tunnel) DrainWithin(left time.Duration) {
	ms := uint32(min(max(left, 0), MaxDrain).Milliseconds()) //nolint:gosec // bounded
	t.queue(AppendFrame(nil, TypeDrain, 0, binary.BigEndian.AppendUint32(nil, ms)))
}

// deadlineLen is the size of a DRAIN frame's payload, which holds the milliseconds until the deadline.
const deadlineLen = 4

func decodeDeadline(payload []byte) time.Time {
	if len(payload) < deadlineLen {
		return time.Time{}
	}
	return time.Now().Add(time.Duration(binary.BigEndian.Uint32(payload)) * time.Millisecond)
}

// reserves is the credit for streams that are not open yet, in both directions. The tunnel's lock guards it.
type reserves struct {
	granted mux.Reserve // to the peer
	held    int64       // from the peer
	lowest  int64       // of held, in this period
	sweeps  int         // of this period
}
