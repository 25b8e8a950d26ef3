package tunnel

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/mux"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

func (t *Tunnel) read() error {
	_ = t.conn.SetReadDeadline(time.Now().Add(helloTimeout))
	for {
		if _, err := io.ReadFull(t.in, t.head[:]); err != nil {
			return t.readFailed(err)
		}
		if err := t.readFrame(); err != nil {
			return err
		}
	}
}

func (t *Tunnel) readFailed(err error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if errors.Is(err, io.EOF) && len(t.streams.byID) == 0 {
		return io.EOF
	}
	return fmt.Errorf("reading from the tunnel: %w", noEOF(err))
}

// readFrame reads what follows a header.
func (t *Tunnel) readFrame() error {
	h, err := ParseHeader(t.head)
	if err != nil {
		return err
	}
	if t.greeted == (h.Type == TypeHello) {
		return fmt.Errorf("%w: HELLO comes first and once", errProtocol)
	}
	payload := t.brief[:]
	if h.Length > len(payload) {
		payload = getBuffer(h.Length)
		defer putBuffer(payload)
	}
	payload = payload[:h.Length] // whoever takes it keeps nothing of it
	if _, err := io.ReadFull(t.in, payload); err != nil {
		return fmt.Errorf("reading from the tunnel: %w", noEOF(err))
	}
	switch h.Type {
	case TypeData:
		return t.onData(h, payload)
	case TypeHello:
		return t.onHello(t.now(), payload)
	case TypePing:
		return t.onPing(t.now(), payload)
	case TypePong:
		return t.onPong(t.now(), payload)
	case TypeDrain:
		t.onDrain(payload)
		return nil
	case TypeOpen:
		return t.onOpen(t.now(), h, payload)
	case TypeOpened, TypeNack:
		return t.onAnswer(h, payload)
	case TypeFin:
		return t.onFin(h)
	case TypeReset:
		return t.onReset(h, payload)
	}
	return t.onOther(h, payload)
}

// onOther takes the frames of data tunnels, and skips what this version does not know.
func (t *Tunnel) onOther(h Header, payload []byte) error {
	switch shared := t.shared.Load(); {
	case shared && h.Type == TypeGoAway:
		t.onGoAway()
	case shared && (h.Type == TypeCredit || h.Type == TypeBlocked || h.Type == TypeRelease):
		return t.onCredit(h, payload)
	case shared && h.Type == TypeCaller:
		return t.onCaller(h, payload)
	case shared && h.Type == TypeUndelivered:
		t.onUndelivered(h)
	case t.hooks.OnUnknown != nil:
		t.hooks.OnUnknown(h.Type)
	}
	return nil
}

// maxUnsent is how much of a shared tunnel's bulk waits in the kernel before a small frame.
const maxUnsent = 128 << 10

func (t *Tunnel) onHello(now time.Duration, payload []byte) error {
	hello, err := DecodeHello(payload)
	if err != nil {
		return err
	}
	if hello.Version != Version || hello.Cluster != t.cfg.Peer {
		return fmt.Errorf("%w: version %d, cluster %q instead of %q", ErrHello, hello.Version, hello.Cluster, t.cfg.Peer)
	}
	if hello.Level < federation.MinLevel {
		return ErrOutdated
	}
	t.greeted = true
	_ = t.conn.SetReadDeadline(time.Time{})
	shared := hello.Purpose == ForData && t.cfg.Purpose == ForData
	t.mu.Lock()
	t.floor.sample(now, hello.Sent)
	t.floor.doubt = t.cfg.Handshake + now - t.born
	t.shared.Store(shared)
	t.peer.Store(&hello)
	t.mu.Unlock()
	if shared {
		tcpinfo.LimitUnsent(t.conn, maxUnsent)
	}
	close(t.hello)
	if t.hooks.OnHello != nil {
		t.hooks.OnHello(t, hello)
	}
	return nil
}

func (t *Tunnel) sample(now, sent time.Duration) {
	t.mu.Lock()
	t.floor.sample(now, sent)
	t.mu.Unlock()
}

func (t *Tunnel) onPing(now time.Duration, payload []byte) error {
	sent, err := decodePing(payload)
	if err != nil {
		return err
	}
	t.sample(now, sent)
	var room [HeaderLen + pongLen + lagLen]byte
	frame := appendLag(pong{echo: sent, sent: now}.append(room[:HeaderLen]), t.cfg.CPU)
	putHeader(frame, TypePong, 0, len(frame)-HeaderLen)
	t.queue(frame)
	return nil
}

func (t *Tunnel) onPong(now time.Duration, payload []byte) error {
	p, err := decodePong(payload)
	if err != nil {
		return err
	}
	t.sample(now, p.sent)
	if path := t.witness.Load(); path != nil {
		path.peerLag.note(now, decodeLag(payload))
	}
	if t.lastPong.Swap(int64(max(now, 1))) == 0 {
		close(t.ponged)
	}
	t.echoed.Store(max(t.echoed.Load(), int64(p.echo))) // PINGs of several streams may overtake each other
	t.answered(p.echo)
	if t.hooks.OnPong != nil {
		t.hooks.OnPong(t, max(0, now-p.echo))
	}
	return nil
}

func (t *Tunnel) onDrain(payload []byte) {
	t.mu.Lock()
	t.leave.draining, t.leave.deadline = true, decodeDeadline(payload)
	t.mu.Unlock()
	if t.hooks.OnDrain != nil {
		t.hooks.OnDrain(t)
	}
}

func outOfTurn(h Header) error {
	return fmt.Errorf("%w: frame type %d on stream %d", errProtocol, h.Type, h.Stream)
}

// onAnswer takes OPENED or NACK.
func (t *Tunnel) onAnswer(h Header, payload []byte) error {
	t.mu.Lock()
	s, err := t.streams.find(h)
	if s != nil && s.state.Phase != mux.Opening {
		err = outOfTurn(h)
	}
	if s == nil || err != nil {
		t.mu.Unlock()
		return err
	}
	if h.Type == TypeOpened {
		if s.state.Phase = mux.Open; len(payload) >= podIDLen {
			s.sessionPod = binary.BigEndian.Uint32(payload)
		}
		close(s.opened) // under the lock: who has seen the stream end knows whether it was accepted
		t.mu.Unlock()
		s.returnClaim()
		s.decided()
		return nil
	}
	empty := t.streams.remove(s)
	t.mu.Unlock()
	s.end(decodeNack(payload))
	if empty {
		t.emptied()
	}
	return nil
}

// receiver is the stream that DATA or FIN is for; nil if it has ended. The caller holds the lock.
func (t *Tunnel) receiver(h Header) (*Stream, error) {
	s, err := t.streams.find(h)
	if s != nil && !s.state.MayReceive() {
		return nil, outOfTurn(h)
	}
	return s, err
}

func (t *Tunnel) onData(h Header, payload []byte) error {
	t.mu.Lock()
	s, err := t.receiver(h)
	t.mu.Unlock()
	if s == nil {
		return err
	}
	t.noteData(len(payload))
	return s.receive(payload)
}

func (t *Tunnel) onFin(h Header) error {
	t.mu.Lock()
	s, err := t.receiver(h)
	if s == nil {
		t.mu.Unlock()
		return err
	}
	both := s.complete && !s.incoming
	s.state.GotFin, s.state.SentFin = true, s.state.SentFin || both
	empty := s.state.Finished() && t.streams.finish(s)
	t.mu.Unlock()
	s.receiveFin(both)
	if empty {
		t.emptied()
	}
	return nil
}

// onReset ends one stream.
func (t *Tunnel) onReset(h Header, payload []byte) error {
	cause := ErrReset
	if len(payload) > 0 && Reason(payload[0]) == Denied {
		cause = ErrDenied
	}
	t.mu.Lock()
	s, err := t.streams.find(h)
	if s == nil {
		t.mu.Unlock()
		return err
	}
	empty := t.streams.remove(s)
	t.mu.Unlock()
	s.fail(cause)
	if empty {
		t.emptied()
	}
	return nil
}

func (t *Tunnel) streamCount() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.streams.byID)
}

// A late answer is a response that starts after the gateway that opened the stream has sent FIN. Only that gateway can
// detect whether its client still reads, and the stream has usually ended by the time it knows. The accepting gateway
// therefore remembers such streams for a while, so that it can still handle an UNDELIVERED frame.
const (
	// lateAnswerTTL is how long such a stream is remembered. It covers the longest round trip, plus the time that the
	// opening gateway needs to detect a disconnected client.
	lateAnswerTTL = 5 * time.Second
	// maxLateAnswers limits the streams that one tunnel remembers. Responses beyond the limit count as delivered.
	maxLateAnswers = 1024
)

// answerBegins handles the first DATA frame of a response. If the peer has already sent FIN, it keeps the stream's
// OnUndelivered callback for lateAnswerTTL. The caller holds t.mu.
func (t *Tunnel) answerBegins(s *Stream) {
	r, id, f := &t.streams, s.id, s.undelivered
	s.undelivered = nil
	if !s.state.GotFin || len(r.lateAnswers) >= maxLateAnswers {
		return
	}
	if r.lateAnswers == nil {
		r.lateAnswers = map[uint32]func(){}
	}
	r.lateAnswers[id] = f
	time.AfterFunc(lateAnswerTTL, func() { t.takeLateAnswer(id) })
}

// takeLateAnswer removes and returns the OnUndelivered callback kept for a stream, or nil if there is none.
func (t *Tunnel) takeLateAnswer(id uint32) func() {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.streams.lateAnswers[id]
	delete(t.streams.lateAnswers, id)
	return f
}

func (t *Tunnel) onUndelivered(h Header) {
	if f := t.takeLateAnswer(h.Stream); f != nil {
		f()
	}
}

// decodeCaller reads names that Kubernetes would refuse as an unknown caller: they end up in headers and logs.
func decodeCaller(d *decoder, last *access.Caller) access.Caller {
	if c := (access.Caller{Namespace: d.textLike(&last.Namespace), ServiceAccount: d.textLike(&last.ServiceAccount)}); c.Valid() {
		return c
	}
	return access.Caller{}
}

func (t *Tunnel) onCaller(h Header, payload []byte) error {
	d := decoder{rest: payload}
	c := decodeCaller(&d, &t.names.caller)
	if d.bad {
		return fmt.Errorf("CALLER: %w", ErrBadFrame)
	}
	t.mu.Lock()
	s, err := t.streams.find(h)
	if s != nil && !s.incoming {
		err = outOfTurn(h)
	}
	if s == nil || err != nil {
		t.mu.Unlock()
		return err
	}
	s.caller = c
	changed := s.onCaller
	t.mu.Unlock()
	if changed != nil {
		changed(s)
	}
	return nil
}

const (
	// creditLen is the payload of CREDIT and RELEASE: a number of bytes, big-endian.
	creditLen = 4
	// maxCredit is far more than any window. A peer that grants more has lost count.
	maxCredit = 1 << 30
	// maxUnsentLocal is how much of a stream's bulk waits in the kernel for a local end that does not
	// read. Without it the kernel would take megabytes, and the stream's window would grow for them.
	maxUnsentLocal = 256 << 10
)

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
		if local := socketOf(s.local); local != nil && !s.bulk {
			s.bulk = true
			tcpinfo.LimitUnsent(local, maxUnsentLocal)
		}
		s.grant(s.window.Blocked())
		return nil
	}
	s.mu.Unlock()
	return err
}

// ErrDenied means that access rules have refused a stream, or have ended it. It is not an ErrReset,
// because the service has not failed.
var ErrDenied = errors.New("an access policy does not allow this caller")

// WatchCaller returns Caller, and has changed called whenever the peer states another one. changed runs
// on the tunnel's reader, and must not block.
func (in *Incoming) WatchCaller(changed func(*Stream)) access.Caller {
	in.t.mu.Lock()
	defer in.t.mu.Unlock()
	in.onCaller = changed
	return in.caller
}

// OnUndelivered registers f to be called if the response starts after the peer's FIN, and the peer reports that its client
// had disconnected. f runs at most once, on the tunnel's reader goroutine, and must not block.
func (in *Incoming) OnUndelivered(f func()) {
	in.t.mu.Lock()
	defer in.t.mu.Unlock()
	in.undelivered = f
}
