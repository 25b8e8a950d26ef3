// Package record forwards to crypto/tls. Its connections are *tls.Conn, and begin no session.
//
// Deprecated: use crypto/tls.
package record

import (
	"context"
	"crypto/tls"
	"errors"
	"net"

	"github.com/causeway-mesh/causeway/gateway/internal/tlsconn"
)

// Secure is an authenticated connection.
type Secure interface {
	net.Conn
	// ConnectionState says whom the handshake has proved.
	ConnectionState() tls.ConnectionState
	// NetConn is the connection below; closing it ends this one at once.
	NetConn() net.Conn
}

// Client authenticates both ends of raw as the client. The caller closes raw after an error.
func Client(ctx context.Context, raw net.Conn, config *tls.Config) (Secure, error) {
	conn, err := tlsconn.Client(ctx, raw, config)
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// Handshake is a server's.
type Handshake struct{ conn *tls.Conn }

// Server prepares to authenticate both ends of raw as the server.
func Server(raw net.Conn, config *tls.Config) *Handshake {
	config = config.Clone()
	config.SessionTicketsDisabled = true // clients of the first release cannot read one
	return &Handshake{tlsconn.Server(raw, config)}
}

// Run returns once both ends have proved themselves, or have failed to. The connection's
// deadline bounds it; the caller closes that after an error.
func (h *Handshake) Run() error { return h.conn.HandshakeContext(context.Background()) }

// ConnectionState says whom it has proved, after Run.
func (h *Handshake) ConnectionState() tls.ConnectionState { return h.conn.ConnectionState() }

// Secure is the connection after Run.
func (h *Handshake) Secure() (Secure, error) { return h.conn, nil }

// Conn is a connection of crypto/tls. No function returns one.
type Conn struct{ net.Conn }

// ConnectionState is that of the embedded connection; the zero value if that is not Secure.
func (c *Conn) ConnectionState() tls.ConnectionState {
	if secure, ok := c.Conn.(Secure); ok {
		return secure.ConnectionState()
	}
	return tls.ConnectionState{}
}

// NetConn is the embedded connection.
func (c *Conn) NetConn() net.Conn { return c.Conn }

// Next reads up to n bytes, and appends them to pieces.
func (c *Conn) Next(pieces [][]byte, n int) ([][]byte, error) {
	piece := make([]byte, min(n, 16<<10))
	n, err := c.Read(piece)
	if n == 0 {
		return pieces, err
	}
	return append(pieces, piece[:n]), nil
}

// WriteOwn is Write.
func (c *Conn) WriteOwn(p []byte) (int, error) { return c.Write(p) }

// Session is nil.
func (c *Conn) Session() *Session { return nil }

// ErrNotResumed is the result of every attempt to resume a session.
var ErrNotResumed = errors.New("the peer has not resumed the session")

// SessionID names a Session.
type SessionID [16]byte

// Session cannot be resumed. No function returns one.
type Session struct{}

// ID is the zero value.
func (s *Session) ID() SessionID { return SessionID{} }

// Resume returns ErrNotResumed.
func (s *Session) Resume(net.Conn, *tls.Config) (*Conn, error) { return nil, ErrNotResumed }

// Accept returns ErrNotResumed.
func (s *Session) Accept(net.Conn, *Offer, *tls.Config) (*Conn, error) { return nil, ErrNotResumed }

// Offer is a ClientHello that asks to resume a session.
type Offer struct{ Session SessionID }

// ReadOffer returns nil.
func ReadOffer(_ []byte, _, _ string) *Offer { return nil }
