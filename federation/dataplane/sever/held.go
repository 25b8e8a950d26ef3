package sever

import (
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"time"
)

// heldConn is a TCP connection that is a Holder.
type heldConn struct {
	*net.TCPConn
	// pending are bytes that had arrived while held when the read's deadline passed. The reader owns them.
	pending []byte

	mu           sync.Mutex
	held, closed bool
	deadline     time.Time
	// changed is closed at the next change of the fields above; nil while no reader waits.
	changed chan struct{}
}

// Hold implements Holder.
func (c *heldConn) Hold(held bool) { c.change(func() { c.held = held }) }

func (c *heldConn) change(set func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	set()
	if c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}

// Read returns nothing of the peer's, not even its end, while the connection is held.
func (c *heldConn) Read(p []byte) (int, error) {
	if len(c.pending) > 0 {
		if err := c.awaitRelease(); err != nil {
			return 0, err
		}
		n := copy(p, c.pending)
		c.pending = c.pending[n:]
		return n, nil
	}
	n, err := c.TCPConn.Read(p)
	if err := c.awaitRelease(); err != nil {
		c.pending = slices.Clone(p[:n])
		return 0, err
	}
	return n, err
}

// WriteTo hides net.TCPConn's, which would go past Read.
func (c *heldConn) WriteTo(w io.Writer) (int64, error) { return io.Copy(w, struct{ io.Reader }{c}) }

// awaitRelease waits until the connection is not held, is closed, or has passed its read deadline.
func (c *heldConn) awaitRelease() error {
	for {
		c.mu.Lock()
		if !c.held {
			c.mu.Unlock()
			return nil
		}
		if c.changed == nil {
			c.changed = make(chan struct{})
		}
		closed, deadline, changed := c.closed, c.deadline, c.changed
		c.mu.Unlock()
		if closed {
			return &net.OpError{Op: "read", Net: "tcp", Err: net.ErrClosed}
		}
		var late <-chan time.Time
		if !deadline.IsZero() {
			late = time.After(time.Until(deadline))
		}
		select {
		case <-changed:
		case <-late:
			return &net.OpError{Op: "read", Net: "tcp", Err: os.ErrDeadlineExceeded}
		}
	}
}

// SetDeadline implements net.Conn.
func (c *heldConn) SetDeadline(t time.Time) error {
	c.change(func() { c.deadline = t })
	return c.TCPConn.SetDeadline(t)
}

// SetReadDeadline implements net.Conn.
func (c *heldConn) SetReadDeadline(t time.Time) error {
	c.change(func() { c.deadline = t })
	return c.TCPConn.SetReadDeadline(t)
}

// Close implements net.Conn.
func (c *heldConn) Close() error {
	c.change(func() { c.closed = true })
	return c.TCPConn.Close()
}
