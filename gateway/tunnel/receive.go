package tunnel

import (
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

func (t *Tunnel) readControl(h Header) error {
	payload := t.brief[:]
	if h.Length > len(payload) {
		payload = getBuffer(h.Length)
		defer putBuffer(payload)
	}
	payload = payload[:h.Length] // whoever decodes it keeps nothing of it
	if err := t.readFull(payload); err != nil {
		return fmt.Errorf("reading from the tunnel: %w", err)
	}
	now := t.now()
	switch h.Type {
	case TypeHello:
		return t.onHello(now, payload)
	case TypePing:
		return t.onPing(now, payload)
	case TypePong:
		return t.onPong(now, payload)
	case TypeDrain:
		t.onDrain()
		return nil
	case TypeOpen:
		return t.onOpen(now, h, payload)
	case TypeOpened, TypeNack, TypeFin, TypeReset:
		return t.onStreamFrame(h, payload)
	default:
		if t.hooks.OnUnknown != nil {
			t.hooks.OnUnknown(h.Type)
		}
		return nil
	}
}

func (t *Tunnel) onHello(now time.Duration, payload []byte) error {
	hello, err := DecodeHello(payload)
	if err != nil {
		return err
	}
	if hello.Version != Version || hello.Cluster != t.cfg.Peer {
		return fmt.Errorf("%w: version %d, cluster %q instead of %q", ErrHello, hello.Version, hello.Cluster, t.cfg.Peer)
	}
	t.sample(now, hello.Sent)
	t.peer.Store(&hello)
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
	var room [HeaderLen + pongLen]byte
	putHeader(room[:], TypePong, 0, pongLen)
	t.queue(pong{echo: sent, sent: now}.append(room[:HeaderLen]))
	return nil
}

func (t *Tunnel) onPong(now time.Duration, payload []byte) error {
	p, err := decodePong(payload)
	if err != nil {
		return err
	}
	t.sample(now, p.sent)
	t.lastPong.Store(int64(max(now, 1)))
	t.echoed.Store(int64(p.echo))
	t.answered(p.echo)
	if t.hooks.OnPong != nil {
		t.hooks.OnPong(t, max(0, now-p.echo))
	}
	return nil
}

func (t *Tunnel) onDrain() {
	t.mu.Lock()
	t.slot.draining = true
	t.mu.Unlock()
	if t.hooks.OnDrain != nil {
		t.hooks.OnDrain(t)
	}
}

func (t *Tunnel) onOpen(now time.Duration, h Header, payload []byte) error {
	req, err := DecodeOpen(payload)
	if err != nil {
		return err
	}
	t.mu.Lock()
	act, err := t.slot.receive(TypeOpen, h.Stream)
	late := t.floor.late(now, req.Sent)
	if err != nil || t.err != nil {
		t.mu.Unlock()
		return errors.Join(err, t.err)
	}
	if act == refuse {
		t.mu.Unlock()
		t.queue(nackFrame(h.Stream, Busy))
		return nil
	}
	loser := t.stream
	s := newStream(t)
	s.id, s.port, s.keeps, t.stream = h.Stream, req.Port, true, s
	t.mu.Unlock()
	if act == takeOver && loser != nil {
		loser.end(&NackError{Reason: Busy})
	}
	in := &Incoming{Stream: s, Request: req, Lateness: late, received: now}
	t.work.Add(1)
	t.cfg.Workers.Go(func() { t.serve(in); t.work.Done() })
	return nil
}

// serve runs the owner's hook and makes sure that the stream does not outlive it.
func (t *Tunnel) serve(in *Incoming) {
	if t.hooks.OnOpen == nil {
		_ = in.Nack(Refused)
		return
	}
	t.hooks.OnOpen(in)
	select {
	case <-in.done:
	default:
		if in.Nack(Refused) != nil {
			in.Abort()
		}
	}
}

func nackFrame(id uint32, r Reason) []byte { return AppendFrame(nil, TypeNack, id, []byte{byte(r)}) }

func (t *Tunnel) onStreamFrame(h Header, payload []byte) error {
	if h.Type == TypeFin {
		return t.onFin(h)
	}
	t.mu.Lock()
	act, err := t.slot.receive(h.Type, h.Stream)
	s := t.stream
	if act == deliver && err == nil && h.Type == TypeNack {
		t.stream = nil
	}
	t.mu.Unlock()
	if err != nil || act != deliver || s == nil {
		return err
	}
	switch h.Type {
	case TypeOpened:
		s.decided()
		close(s.opened)
	case TypeNack:
		r := Reason(0)
		if len(payload) > 0 {
			r = Reason(payload[0])
		}
		s.end(&NackError{Reason: r})
		t.settled()
	case TypeReset:
		return ErrReset
	}
	return nil
}

// onFin passes the half-close on before the slot can become free.
func (t *Tunnel) onFin(h Header) error {
	t.mu.Lock()
	s := t.stream
	holds, last := s != nil && t.slot.holds(h.Stream), t.slot.sentFin
	t.mu.Unlock()
	if holds {
		t.deliver(func() {
			local := s.waitLocal()
			if _, ours := local.(*socket.Conn); ours && last {
				return // Relay closes it next, which says the same
			}
			if local != nil {
				_ = local.CloseWrite() // a client that is gone is noticed when we read it
			}
		})
	}
	t.mu.Lock()
	act, err := t.slot.receive(TypeFin, h.Stream)
	done := err == nil && act == deliver && t.slot.phase == idle
	if done {
		t.stream = nil
	}
	t.mu.Unlock()
	if done {
		s.end(nil)
		t.settled()
	}
	return err
}

// settled tells the owner that the slot is free.
func (t *Tunnel) settled() {
	t.lastUsed.Store(int64(t.now()))
	if t.hooks.OnIdle != nil {
		t.hooks.OnIdle(t)
	}
}

// readData passes a DATA payload to the stream's local end. It blocks while that
// one does not take more, or is not there and enough is kept for it: TCP's own flow control
// then slows the sender.
func (t *Tunnel) readData(h Header) error {
	t.mu.Lock()
	act, err := t.slot.receive(TypeData, h.Stream)
	s := t.stream
	t.mu.Unlock()
	if err != nil {
		return err
	}
	var local io.Writer
	if act == deliver && s != nil {
		t.deliver(func() { local = s.receiver(h.Length) })
	}
	for rest := h.Length; rest > 0; {
		n, err := t.readSome(rest, func(pieces net.Buffers) error {
			if local == nil {
				return nil
			}
			return t.pass(s, local, pieces)
		})
		if err != nil {
			return err
		}
		rest -= n
	}
	return nil
}

// pass writes what has come to the local end.
func (t *Tunnel) pass(s *Stream, local io.Writer, pieces net.Buffers) error {
	var n int64
	var err error
	t.deliver(func() {
		if c, ok := local.(*socket.Conn); ok {
			n, err = c.WriteAll(pieces)
		} else {
			n, err = new(pieces).WriteTo(local) // a copy, so that only this case allocates
		}
	})
	s.received.Add(n)
	if err != nil {
		s.localFailed()
		s.Abort()
		return fmt.Errorf("%w: writing to the local end: %w", ErrAborted, err)
	}
	return nil
}

// inPieces is a connection that gives what has come where it lies.
type inPieces interface {
	Next(pieces [][]byte, n int) ([][]byte, error)
}

// readSome reads up to n bytes and gives them to use, who may keep none of them.
func (t *Tunnel) readSome(n int, use func(net.Buffers) error) (int, error) {
	var pieces [][]byte
	var err error
	if in, ok := t.conn.(inPieces); ok {
		pieces, err = in.Next(t.pieces[:0], n)
	} else {
		buf := getBuffer(n)
		defer putBuffer(buf)
		n, err = io.ReadFull(t.conn, buf[:n])
		pieces = append(t.pieces[:0], buf[:n])
	}
	if err != nil {
		return 0, fmt.Errorf("reading from the tunnel: %w", err)
	}
	t.heard.Store(int64(t.now()))
	sum := 0
	for _, p := range pieces {
		sum += len(p)
	}
	return sum, use(pieces)
}
