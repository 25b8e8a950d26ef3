package tunnel

import (
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

// This file is a stream's way from the tunnel's reader to its local end. The reader writes to a
// socket itself as far as that takes the bytes at once. The rest waits in the stream's inbox, for a
// goroutine that exists only meanwhile.

// resetGrace is how long the bytes that came before a reset may wait for a slow local end. An answer
// often comes just before one, as when a server refuses an upload.
const resetGrace = time.Second

// receive takes a DATA payload. It never waits. An error ends the tunnel.
func (s *Stream) receive(p []byte) error {
	s.mu.Lock()
	if err := s.window.Receive(int64(len(p))); err != nil || s.ended {
		s.mu.Unlock()
		return err
	}
	if s.unwanted {
		s.mu.Unlock()
		s.Abort()
		return nil
	}
	if s.socket == nil || s.delivering || s.inbox.Len() > 0 || !s.in.Ready(s.pacer(), s.flow()) {
		s.inbox.Append(p)
		s.deliver()
		return nil
	}
	n, err := s.socket.Give(p)
	if err != nil {
		s.mu.Unlock()
		s.abortForLocal()
		return nil //nolint:nilerr // it ends the stream; an error would end the tunnel
	}
	grant := s.consumed(n)
	if n < len(p) {
		s.inbox.Append(p[n:])
		s.delivering = true
		go s.drain()
	}
	s.grant(grant)
	return nil
}

// consumed accounts for bytes that the local end has taken, and returns credit to grant. The caller
// holds the lock.
func (s *Stream) consumed(n int) int64 {
	s.countReceived(n)
	return s.window.Consume(int64(n))
}

// receiveFin takes the peer's FIN. With both, that stands for ours too.
func (s *Stream) receiveFin(both bool) {
	s.mu.Lock()
	s.gotFin, s.finSent = true, s.finSent || both
	s.window.End()
	if s.notify != nil {
		go s.notify(io.EOF)
	}
	s.deliver()
}

// fail ends the stream for a cause from the wire, after the bytes that came before it.
func (s *Stream) fail(cause error) {
	s.mu.Lock()
	if s.inbox.Len() == 0 || !s.accepted() || s.unwanted {
		s.mu.Unlock()
		s.end(cause)
		return
	}
	if s.doom = cause; !s.paced {
		s.beginResetGrace()
	}
	s.deliver()
}

// beginResetGrace needs the lock.
func (s *Stream) beginResetGrace() {
	cause := s.doom
	time.AfterFunc(resetGrace, func() { s.end(cause) })
}

// deliver passes on what waits for the local end, and ends the stream if nothing is left to do. It never
// waits. The caller holds the lock, which it gives up.
func (s *Stream) deliver() {
	pending := s.inbox.Len() > 0 || s.gotFin && !s.finPassed
	switch {
	case s.delivering || s.ended:
	case s.local != nil && pending && (s.socket == nil || s.inbox.Len() > 0):
		s.delivering = true
		go s.drain()
	case s.socket != nil && pending:
		if s.finPassed = true; !s.finSent || s.socket.Watched() { // else Relay closes it next, which says the same unless a watcher delays it
			_ = s.socket.CloseWrite() // a client that is gone is noticed when we read it
		}
	case s.read:
		s.finPassed = s.gotFin && s.inbox.Len() == 0
		s.changed.Broadcast()
	}
	s.settle()
}

// settle ends a stream that has nothing left to do. The caller holds the lock, which it gives up.
func (s *Stream) settle() {
	delivered := !s.delivering && s.inbox.Len() == 0
	doom, finished := s.doom, s.finPassed && s.finSent
	s.mu.Unlock()
	if delivered && (doom != nil || finished) {
		s.end(doom)
	}
}

// drain writes the inbox to the local end, and then the peer's FIN, however long that takes. Its caller
// has set delivering.
func (s *Stream) drain() {
	var room [8][]byte
	s.mu.Lock()
	for !s.ended && s.inbox.Len() > 0 {
		s.awaitInboxTurn()
		pieces := s.inbox.Peek(room[:0])
		s.mu.Unlock()
		n, err := writeAll(s.local, pieces)
		if err != nil {
			s.abortForLocal()
		}
		s.mu.Lock()
		s.inbox.Discard(n)
		s.changed.Broadcast()
		s.grant(s.consumed(n))
		s.mu.Lock()
	}
	if !s.ended && s.gotFin && !s.finPassed {
		s.mu.Unlock()
		_ = s.local.CloseWrite()
		s.mu.Lock()
		s.finPassed = true
	}
	if s.delivering = false; s.ended {
		s.inbox.Discard(s.inbox.Len())
	}
	if filter, ok := s.local.(Filter); ok && filter.Transparent() {
		s.socket = filter.Socket()
		s.local = s.socket
	}
	s.settle()
}

func writeAll(to io.Writer, pieces net.Buffers) (int, error) {
	if c, ok := to.(*socket.Conn); ok {
		n, err := c.WriteAll(pieces)
		return int(n), err
	}
	n, err := pieces.WriteTo(to)
	return int(n), err
}

// abortForLocal resets a stream whose local end takes no bytes any more.
func (s *Stream) abortForLocal() {
	s.localFailed()
	s.Abort()
}

// attach makes local the near end, and gives it what has come so far.
func (s *Stream) attach(local Local) error {
	s.mu.Lock()
	if s.ended {
		s.mu.Unlock()
		return s.failure()
	}
	s.local = local
	var grant int64
	if s.socket, _ = local.(*socket.Conn); s.socket != nil && s.inbox.Len() > 0 {
		var room [1][]byte // early data as a rule: it needs no goroutine
		n, err := s.socket.Give(s.inbox.Peek(room[:0])[0])
		if err != nil {
			s.mu.Unlock()
			s.abortForLocal()
			return fmt.Errorf("%w: writing to the local end: %w", ErrAborted, err)
		}
		s.inbox.Discard(n)
		s.changed.Broadcast()
		grant = s.consumed(n)
	}
	s.grant(grant)
	s.mu.Lock()
	s.deliver()
	return nil
}

// readable says whether readInbox has anything to return. The caller holds the lock.
func (s *Stream) readable() bool { return s.inbox.Len() > 0 || s.finPassed || s.ended || s.unwanted }

// Readable says whether the peer has sent bytes that wait for a reader, or has ended the stream.
func (s *Stream) Readable() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.readable() || s.gotFin
}

func (s *Stream) awaitInbox() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for !s.readable() {
		s.changed.Wait()
	}
	s.awaitInboxTurn()
}

// readInbox is the Take of a stream that has no local end.
func (s *Stream) readInbox(p []byte) (int, error) {
	s.mu.Lock()
	var err error
	switch {
	case !s.readable():
		err = syscall.EAGAIN
	case s.unwanted:
		err = io.ErrClosedPipe
	case s.finPassed:
		err = io.EOF
	case s.ended:
		err = ErrReset
	}
	if err != nil {
		s.mu.Unlock()
		return 0, err
	}
	n := s.inbox.Take(p)
	s.grant(s.consumed(n))
	s.mu.Lock()
	s.deliver()
	return n, nil
}

// noEOF keeps the end of a tunnel from being taken for the end of what is read.
func noEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
