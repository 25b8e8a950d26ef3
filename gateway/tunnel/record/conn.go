package record

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

// maxUseless is how many records without content may follow one another.
const maxUseless = 16

// Conn is a connection after its handshake.
type Conn struct {
	net.Conn // below
	state    tls.ConnectionState
	session  *Session // nil if it resumes one

	// The reader's. buf[r:w] is what has come and is not decrypted yet.
	in      half
	buf     []byte // nil is none
	r, w    int
	expect  int    // how much the next read may bring: more than the last one
	plain   []byte // decrypted and not given yet, in buf
	useless int
	readErr error
	socket  *socket.Conn // is Conn; nil where that is another one

	// Of a handshake that resumes, which goes on beside the first data.
	resumption *resumption            // the reader's; nil is over
	flight     atomic.Pointer[flight] // for the writer; nil is none
	unanswered atomic.Bool            // the server has not proved itself yet

	asked atomic.Bool // the peer has asked for new keys of ours

	wmu      sync.Mutex
	out      half
	writeErr error
}

// start takes what has been read behind the handshake.
func (c *Conn) start(ahead []byte) {
	if len(ahead) > 0 {
		c.buf = getBuffer(len(ahead))
		c.w = copy(c.buf, ahead)
	}
	c.socket, _ = c.Conn.(*socket.Conn)
}

// ConnectionState is that of the handshake: version, cipher suite, protocol, server name
// and the peer's certificates; the rest is empty.
func (c *Conn) ConnectionState() tls.ConnectionState { return c.state }

// NetConn is the connection below.
func (c *Conn) NetConn() net.Conn { return c.Conn }

// Read is io.Reader's.
func (c *Conn) Read(p []byte) (int, error) {
	if len(c.plain) == 0 && len(p) > 0 {
		if err := c.await(); err != nil {
			return 0, err
		}
	}
	n := copy(p, c.plain)
	c.plain = c.plain[n:]
	return n, nil
}

// Next waits until something has come, and appends it to pieces where it lies, n bytes at
// most. The pieces are the caller's until it reads again.
func (c *Conn) Next(pieces [][]byte, n int) ([][]byte, error) {
	if len(c.plain) == 0 {
		if err := c.await(); err != nil {
			return pieces, err
		}
	}
	for {
		p := c.plain[:min(n, len(c.plain))]
		c.plain = c.plain[len(p):]
		pieces = append(pieces, p)
		if n -= len(p); n == 0 || c.readErr != nil {
			return pieces, nil
		}
		if c.plain, c.readErr = c.decrypt(); len(c.plain) == 0 {
			return pieces, nil // an error is told by the next call
		}
	}
}

// await returns once there is plaintext.
func (c *Conn) await() error {
	for len(c.plain) == 0 && c.readErr == nil {
		if c.plain, c.readErr = c.decrypt(); len(c.plain) == 0 && c.readErr == nil {
			c.readErr = c.fill()
		}
	}
	if len(c.plain) > 0 {
		return nil
	}
	err := c.readErr
	if t := net.Error(nil); errors.As(err, &t) && t.Timeout() {
		c.readErr = nil // a later deadline may let it go on
	}
	return c.failed(err)
}

// decrypt returns the content of the next record that has come as a whole; none is nil.
func (c *Conn) decrypt() ([]byte, error) {
	for c.w-c.r >= headerLen {
		if c.in.aead == nil {
			if whole, err := c.readServerHello(); !whole || err != nil {
				return nil, err
			}
			continue
		}
		n, err := bodyLen(c.buf[c.r:])
		if err != nil {
			return nil, err
		}
		end := c.r + headerLen + n
		if end > c.w {
			return nil, nil
		}
		kind, payload, err := c.in.open(c.buf[c.r:end])
		if err != nil {
			return nil, err
		}
		c.r = end
		if kind == typeApplication && len(payload) > 0 && c.resumption.takesData() {
			c.useless = 0
			return payload, nil
		}
		if c.useless++; c.useless > maxUseless {
			return nil, errUnexpected
		}
		if err := c.note(kind, payload); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// fill reads more. It holds a buffer while it waits only for the rest of a record.
func (c *Conn) fill() error {
	c.makeRoom()
	if c.socket != nil {
		c.spare()
		if err := c.socket.Await(); err != nil {
			return err
		}
	}
	if c.buf == nil {
		c.buf = getBuffer(c.expect)
	}
	var n int
	var err error
	if c.socket != nil {
		n, err = c.socket.Take(c.buf[c.w:])
	} else {
		n, err = c.Conn.Read(c.buf[c.w:])
	}
	c.w, c.expect = c.w+n, n+1
	return c.ended(n, err)
}

// makeRoom moves what is left of the last read to the front, and to a larger buffer if
// the last read has filled its own.
func (c *Conn) makeRoom() {
	rest := c.buf[c.r:c.w]
	if len(c.buf) < min(max(c.expect, len(rest)+1), bufferLen) {
		old := c.buf
		c.buf = nil
		if len(rest) > 0 {
			c.buf = getBuffer(max(c.expect, len(rest)+1))
			copy(c.buf, rest)
		}
		if old != nil {
			putBuffer(old)
		}
	} else {
		copy(c.buf, rest)
	}
	c.r, c.w = 0, len(rest)
}

func (c *Conn) ended(n int, err error) error {
	switch {
	case n > 0:
		return nil // an error comes again
	case errors.Is(err, unix.EAGAIN):
		err = nil
	case errors.Is(err, io.EOF) && c.w > 0:
		err = io.ErrUnexpectedEOF
	}
	c.spare()
	return err
}

// spare gives a buffer back that nothing is in.
func (c *Conn) spare() {
	if c.w == 0 && c.buf != nil {
		putBuffer(c.buf)
		c.buf = nil
	}
}
