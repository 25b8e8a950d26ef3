package record

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
)

// ErrNotResumed is wrapped by the errors of a connection that was to resume a session, until the
// server has proved that it does. A full handshake may well succeed: another process may have the
// server's address.
var ErrNotResumed = errors.New("the peer has not resumed the session")

var errBinder = errors.New("ClientHello does not prove its pre-shared key")

// flight is handshake messages that go out in front of the next write.
type flight struct {
	hello []byte // nil is none
	steps []step
}

// resumption is what the reader has yet to hear of the handshake.
type resumption struct {
	due []step
	// The client's: what the script follows from, until the ServerHello has come; and its own last steps.
	early stage
	hello []byte
	reply []step
}

func random() []byte {
	b := make([]byte, randomLen)
	_, _ = rand.Read(b) // never fails
	return b
}

// Resume makes raw one more connection of the session, at its client's end, if
// config.VerifyConnection still admits the server. It waits for nothing: the ClientHello goes out
// with the first write, and what is written before the answer has been read is early data
// (RFC 8446, section 2.3). The caller closes raw after an error.
func (s *Session) Resume(raw net.Conn, config *tls.Config) (*Conn, error) {
	state, err := s.vouched(config)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotResumed, err) // it may have another certificate by now
	}
	n := s.next()
	early, hello := earlySecret(s.key(n)), clientHello(config.ServerName, state.NegotiatedProtocol, random(), s.ID(), n)
	copy(hello[len(hello)-hashLen:], early.binder(hello))
	c := &Conn{Conn: raw, state: state, resumption: &resumption{early: early, hello: hello}}
	if err := c.out.set(resuming, early.earlyTraffic(hello)); err != nil {
		return nil, err
	}
	c.unanswered.Store(true)
	c.flight.Store(&flight{hello: hello})
	c.start(nil)
	return c, nil
}

// Accept makes raw one more connection of the session, at its server's end, if the offer that was
// read from it proves its key, has not come before, and config.VerifyConnection still admits the
// client. It waits for nothing: the answer goes out with the first write. Early data cannot be a
// replay, but may have been held back on its way. The caller closes raw after an error.
func (s *Session) Accept(raw net.Conn, o *Offer, config *tls.Config) (*Conn, error) {
	early := earlySecret(s.key(o.number))
	if !hmac.Equal(o.hello[len(o.hello)-hashLen:], early.binder(o.hello)) {
		return nil, errBinder
	}
	if err := s.spend(o.number); err != nil {
		return nil, err
	}
	state, err := s.vouched(config)
	if err != nil {
		return nil, err
	}
	hello := serverHello(random())
	rest := early.script(o.hello, hello, state.NegotiatedProtocol)
	c := &Conn{Conn: raw, state: state, resumption: &resumption{due: rest.client}}
	if err := errors.Join(c.in.set(resuming, early.earlyTraffic(o.hello)), c.out.set(resuming, rest.opening)); err != nil {
		return nil, err
	}
	c.flight.Store(&flight{hello: hello, steps: rest.server})
	c.start(o.ahead)
	return c, nil
}

// readServerHello takes the one record that comes in the clear. False is that it is not whole yet.
func (c *Conn) readServerHello() (bool, error) {
	got, r := c.buf[c.r:c.w], c.resumption
	const end = headerLen + serverHelloLen
	if recordLen(got) != end {
		return false, errUnexpected // as a rule, an alert
	}
	if len(got) < end {
		return false, nil
	}
	hello := serverHello(got[headerLen+randomAt:][:randomLen])
	if !bytes.Equal(got[:end], inClear(hello)) {
		return false, errUnexpected
	}
	c.r += end
	rest := r.early.script(r.hello, hello, c.state.NegotiatedProtocol)
	*r = resumption{due: rest.server, reply: rest.client}
	return true, c.in.set(resuming, rest.opening)
}

// takesData says whether the application's records may come now: early ones, up to their end.
func (r *resumption) takesData() bool { return r == nil || r.due[0].message[0] == msgEndOfEarlyData }

// proceed takes a record that has to be the handshake's next step.
func (c *Conn) proceed(kind byte, payload []byte) error {
	r := c.resumption
	next := r.due[0]
	if kind != typeHandshake || !hmac.Equal(payload, next.message) {
		return errUnexpected
	}
	if r.due = r.due[1:]; len(r.due) == 0 {
		c.resumption = nil
		if c.unanswered.Swap(false) {
			c.flight.Store(&flight{steps: r.reply})
		}
	}
	return c.in.follow(next)
}

// follow takes the keys that come after a step.
func (h *half) follow(s step) error {
	if s.then == nil {
		return nil
	}
	return h.set(resuming, s.then)
}

// records seals a flight; nil has none.
func (f *flight) records(out *half) (b []byte, err error) {
	if f == nil {
		return nil, nil
	}
	if f.hello != nil {
		b = inClear(f.hello)
	}
	for _, s := range f.steps {
		b = out.seal(slices.Grow(b, len(s.message)+sealedLen), typeHandshake, s.message)
		if err := out.follow(s); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// failed says what an error of the connection means. Its cause is not wrapped before the server's
// answer: an end there is no clean one.
func (c *Conn) failed(err error) error {
	if c.unanswered.Load() {
		return fmt.Errorf("%w: %v", ErrNotResumed, err) //nolint:errorlint // see above
	}
	return err
}
