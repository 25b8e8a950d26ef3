package record

import (
	"crypto/tls"
	"io"
	"net"
)

// The messages that may come after a handshake.
const (
	newSessionTicket = 4
	keyUpdate        = 24
	keyUpdateLen     = 5
)

// note takes a record that is not the application's.
func (c *Conn) note(kind byte, payload []byte) error {
	switch {
	case c.resumption != nil:
		return c.proceed(kind, payload)
	case kind == typeApplication:
		return nil
	case kind == typeAlert && len(payload) == 2:
		if payload[1] == 0 { // close_notify
			return io.EOF
		}
		return &net.OpError{Op: "remote error", Err: tls.AlertError(payload[1])} // as crypto/tls has it
	case kind == typeHandshake:
		return c.noteMessages(payload)
	}
	return errUnexpected
}

// noteMessages takes handshake messages, each of them whole in its record.
func (c *Conn) noteMessages(p []byte) error {
	for len(p) > 0 {
		if len(p) < 4 {
			return errUnexpected
		}
		n := 4 + int(p[1])<<16 + int(p[2])<<8 + int(p[3])
		if n > len(p) {
			return errUnexpected
		}
		switch {
		case p[0] == newSessionTicket: // sessions are not resumed by tickets
		case p[0] == keyUpdate && n == 5 && len(p) == n && p[4] <= 1: // the last of its record: what follows has other keys
			if p[4] == 1 {
				c.asked.Store(true)
			}
			return c.in.update()
		default:
			return errUnexpected
		}
		p = p[n:]
	}
	return nil
}

// Write is io.Writer's.
func (c *Conn) Write(p []byte) (int, error) { return c.write(p, c.out.seal) }

// WriteOwn is Write for who owns p, and one byte behind it: that one is changed and put back
// meanwhile, which saves a copy of p.
func (c *Conn) WriteOwn(p []byte) (int, error) {
	if cap(p) == len(p) {
		return c.Write(p)
	}
	return c.write(p, c.out.sealInto)
}

func (c *Conn) write(p []byte, seal func(dst []byte, kind byte, payload []byte) []byte) (int, error) {
	c.wmu.Lock()
	defer c.wmu.Unlock()
	if c.writeErr != nil || len(p) == 0 {
		return 0, c.writeErr
	}
	asked := c.asked.Swap(false) // before the flight: who has asked has ended its part of the handshake
	var first []byte
	if first, c.writeErr = c.flight.Swap(nil).records(&c.out); c.writeErr != nil {
		return 0, c.writeErr
	}
	buf := getBuffer(len(first) + len(p) + 2*sealedLen + keyUpdateLen)
	defer putBuffer(buf)
	for sent := 0; sent < len(p); first, asked = nil, false {
		out := append(buf[:0], first...)
		if c.out.seq >= rekeyAfter || asked {
			out = c.out.seal(out, typeHandshake, []byte{keyUpdate, 0, 0, 1, 0})
			if c.writeErr = c.out.update(); c.writeErr != nil {
				return 0, c.writeErr
			}
		}
		for sent < len(p) {
			n := min(maxPlain, len(p)-sent)
			if len(out)+n+sealedLen > len(buf) {
				break
			}
			out = seal(out, typeApplication, p[sent:sent+n])
			sent += n
		}
		if _, err := c.Conn.Write(out); err != nil {
			c.writeErr = c.failed(err)
			return 0, c.writeErr // how much of it has arrived is not known
		}
	}
	return len(p), nil
}
