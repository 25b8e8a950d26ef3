package record

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"net"
)

// Secure is an authenticated connection.
type Secure interface {
	net.Conn
	// ConnectionState says whom the handshake has proved.
	ConnectionState() tls.ConnectionState
	// NetConn is the connection below; closing it ends this one at once.
	NetConn() net.Conn
}

// Client authenticates both ends of raw as the client. The caller closes raw after an
// error.
func Client(ctx context.Context, raw net.Conn, config *tls.Config) (Secure, error) {
	h := begin(raw, config, tls.Client)
	done := make(chan error, 1)
	// A handshake needs a large stack. Its goroutine ends with it; the caller's may live
	// as long as the connection.
	go func() { done <- h.conn.HandshakeContext(ctx) }()
	if err := <-done; err != nil {
		return nil, err
	}
	return h.secure(h.keys.server, h.keys.client)
}

// Handshake is a server's. Strangers may leave it waiting by the thousand, so that what lies
// on the stack of who calls Run counts.
type Handshake struct {
	raw  *records
	conn *tls.Conn
	keys *secrets
}

// Server prepares to authenticate both ends of raw as the server.
func Server(raw net.Conn, config *tls.Config) *Handshake { return begin(raw, config, tls.Server) }

func begin(raw net.Conn, config *tls.Config, side func(net.Conn, *tls.Config) *tls.Conn) *Handshake {
	h := &Handshake{raw: &records{Conn: raw}, keys: &secrets{}}
	config = config.Clone()
	config.KeyLogWriter = h.keys
	config.SessionTicketsDisabled = true // a ticket would be a record that we do not count
	h.conn = side(h.raw, config)
	return h
}

// Run returns once both ends have proved themselves, or have failed to. The connection's
// deadline bounds it; the caller closes that after an error.
func (h *Handshake) Run() error { return h.conn.HandshakeContext(context.Background()) }

// ConnectionState says whom it has proved, after Run.
func (h *Handshake) ConnectionState() tls.ConnectionState { return h.conn.ConnectionState() }

// Secure is the connection after Run, which the Handshake is not needed for any more.
func (h *Handshake) Secure() (Secure, error) { return h.secure(h.keys.client, h.keys.server) }

// secure takes the connection over; in and out are the secrets of what we read and write.
func (h *Handshake) secure(in, out []byte) (Secure, error) {
	state := h.conn.ConnectionState()
	s, carried := suiteOf(state.CipherSuite)
	if !carried || state.Version != tls.VersionTLS13 {
		return h.conn, nil
	}
	if h.raw.rest > 0 || in == nil || out == nil {
		return nil, errTorn
	}
	c := &Conn{Conn: below(h.raw.Conn), state: tls.ConnectionState{
		Version: state.Version, HandshakeComplete: true, CipherSuite: state.CipherSuite, NegotiatedProtocol: state.NegotiatedProtocol,
		ServerName: state.ServerName, PeerCertificates: shared.all(state.PeerCertificates),
	}}
	material, err := export(&state)
	if err := errors.Join(err, c.in.set(s, in), c.out.set(s, out)); err != nil {
		return nil, err
	}
	c.session = &Session{material: material, state: &c.state}
	c.start(h.raw.ahead)
	return c, nil
}

// below is the connection that stays when a handshake was read through another one.
func below(c net.Conn) net.Conn {
	if over, ok := c.(interface{ NetConn() net.Conn }); ok {
		return over.NetConn()
	}
	return c
}

var errTorn = errors.New("handshake has ended in the middle of a record")

// secrets takes the traffic secrets from crypto/tls's key log.
type secrets struct{ client, server []byte }

func (s *secrets) Write(line []byte) (int, error) {
	fields := bytes.Fields(line)
	if len(fields) != 3 {
		return len(line), nil
	}
	secret := make([]byte, hex.DecodedLen(len(fields[2])))
	if _, err := hex.Decode(secret, fields[2]); err != nil {
		return 0, err
	}
	switch string(fields[0]) {
	case "CLIENT_TRAFFIC_SECRET_0":
		s.client = secret
	case "SERVER_TRAFFIC_SECRET_0":
		s.server = secret
	}
	return len(line), nil
}

// records gives crypto/tls one record at a time, so that nothing behind the handshake's
// last one is lost in it. It holds no buffer of its own while it waits, unless more than a
// record has come.
type records struct {
	net.Conn
	ahead []byte // read, and not given yet
	rest  int    // of the record that is being given; 0 is none
}

// NetConn is the connection below.
func (r *records) NetConn() net.Conn { return r.Conn }

// Read has room for a header at least: crypto/tls always gives it far more.
func (r *records) Read(p []byte) (int, error) {
	if len(p) < headerLen {
		return 0, io.ErrShortBuffer
	}
	if len(r.ahead) >= headerLen && r.rest == 0 {
		r.rest = recordLen(r.ahead)
	}
	n := copy(p[:min(len(p), cmp.Or(r.rest, headerLen))], r.ahead)
	if r.ahead = r.ahead[n:]; len(r.ahead) == 0 {
		r.ahead = nil
	}
	for n == 0 || r.rest == 0 && n < headerLen { // nothing is ahead then
		more, err := r.Conn.Read(p[n:])
		if n += more; more > 0 || err == nil {
			continue
		}
		if n > 0 && errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return 0, err
	}
	if r.rest == 0 {
		r.rest = recordLen(p)
	}
	if n > r.rest {
		r.ahead = bytes.Clone(p[r.rest:n])
		n = r.rest
	}
	r.rest -= n
	return n, nil
}

// recordLen is the length of the record that b begins with, its header included.
func recordLen(b []byte) int { return headerLen + int(binary.BigEndian.Uint16(b[3:])) }
