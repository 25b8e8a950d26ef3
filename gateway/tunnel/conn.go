package tunnel

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// closeWait is how long a closed Conn waits for the peer's end before it resets the stream.
const closeWait = 5 * time.Second

// Conn is a stream's near end as a net.Conn, for protocol stacks in this process. It
// holds no buffer while nothing moves, and knows no deadlines.
type Conn struct {
	s    *Stream
	once sync.Once
}

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	for {
		c.s.awaitInbox()
		if n, err := c.s.readInbox(p); !errors.Is(err, syscall.EAGAIN) {
			return n, err
		}
	}
}

// Await returns once there is something to read, an end or an error included.
func (c *Conn) Await() error {
	c.s.awaitInbox()
	return nil
}

// Take reads what has come, and never waits. It returns syscall.EAGAIN if that is nothing.
func (c *Conn) Take(p []byte) (int, error) { return c.s.readInbox(p) }

// Notify has f called in a goroutine of its own: with io.EOF when the peer ends its output, whatever is
// still unread, and with the cause when the stream fails. Nil ends that.
func (c *Conn) Notify(f func(error)) {
	s := c.s
	s.mu.Lock()
	defer s.mu.Unlock()
	switch s.notify = f; {
	case f == nil:
	case s.ended && s.err != nil:
		go f(s.err)
	case s.gotFin:
		go f(io.EOF)
	}
}

// Write implements net.Conn. It waits for the peer's credit.
func (c *Conn) Write(p []byte) (int, error) { return c.s.write(p) }

// WriteMore is Write for bytes that CloseWrite or another Write is about to follow. A few of them wait up to
// 2 ms to share its segment.
func (c *Conn) WriteMore(p []byte) (int, error) {
	c.s.corked.Store(true)
	defer c.s.corked.Store(false)
	return c.s.write(p)
}

// CloseWrite ends our output; the peer may go on.
func (c *Conn) CloseWrite() error { return c.s.sendFin() }

// Close ends the stream: cleanly if the peer has nothing more to say and says so soon,
// with a reset if not. It does not wait for that.
func (c *Conn) Close() error {
	c.once.Do(func() {
		s := c.s
		s.mu.Lock()
		s.unwanted = true // what has not been read, or still comes, is answered with a reset
		unread := s.inbox.Len() > 0
		s.changed.Broadcast()
		s.mu.Unlock()
		go c.finish(unread)
	})
	return nil
}

func (c *Conn) finish(unread bool) {
	if unread || !c.s.accepted() {
		c.s.Abort()
		return
	}
	late := time.AfterFunc(closeWait, c.s.Abort)
	defer late.Stop()
	if !c.s.complete || c.s.incoming {
		_ = c.s.sendFin() // it may have been sent
	}
	<-c.s.done
}

// Stream is the stream under the connection.
func (c *Conn) Stream() *Stream { return c.s }

// LocalAddr implements net.Conn; it is the tunnel's.
func (c *Conn) LocalAddr() net.Addr { return c.s.t.conn.LocalAddr() }

// RemoteAddr implements net.Conn; it is the tunnel's.
func (c *Conn) RemoteAddr() net.Addr { return c.s.t.conn.RemoteAddr() }

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(time.Time) error { return os.ErrNoDeadline }

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(time.Time) error { return os.ErrNoDeadline }

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(time.Time) error { return os.ErrNoDeadline }
