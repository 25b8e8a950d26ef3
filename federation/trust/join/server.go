package join

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// The server's limits. Only clients that name a live token count against them.
const (
	handshakesPerSecond = 5
	handshakeBurst      = 20
	maxServed           = 8
	requestTimeout      = 3 * time.Second
	// decideTimeout leaves time to send the answer within Timeout.
	decideTimeout = 10 * time.Second
)

var errClosed = errors.New("no live token has this server name, or too many clients ask")

// Inviter decides about tokens. Any goroutine may call it.
type Inviter interface {
	// Live reports whether a token was issued here and has not expired.
	Live(ctx context.Context, tokenID string) bool
	// Redeem admits a newcomer. A *RefusalError is passed on to it; any other error is only logged.
	Redeem(ctx context.Context, tokenID string, newcomer identity.ID, r Request) (Welcome, error)
}

// Server is the inviter's end.
type Server struct {
	identity   *identity.Source
	inviter    Inviter
	log        *slog.Logger
	handshakes *rate.Limiter
	served     chan struct{} // a semaphore; a client that finds it full is dropped
	audited    *auditedRefusals
}

// NewServer returns a Server that authenticates with own.
func NewServer(own *identity.Source, inviter Inviter, log *slog.Logger) *Server {
	return &Server{
		identity: own, inviter: inviter, log: log, audited: &auditedRefusals{},
		handshakes: rate.NewLimiter(handshakesPerSecond, handshakeBurst), served: make(chan struct{}, maxServed),
	}
}

// ConfigFor is a listener's GetConfigForClient for clients that ask for federation.ALPNJoin.
func (s *Server) ConfigFor(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	id, ok := s.tokenOf(hello.ServerName)
	if !ok || !s.inviter.Live(hello.Context(), id) || !s.handshakes.Allow() {
		return nil, errClosed
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{federation.ALPNJoin}, SessionTicketsDisabled: true,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return s.identity.Certificate() },
		ClientAuth:     tls.RequireAnyClientCert, // Serve verifies it, under the bundle in the request
	}, nil
}

func (s *Server) tokenOf(serverName string) (string, bool) {
	own, _, _ := s.identity.Own()
	return federation.TokenOfServerName(own.Federation, own.Cluster, serverName)
}

// Serve answers one request on a connection that has finished its handshake under ConfigFor, and
// closes it.
func (s *Server) Serve(ctx context.Context, conn *tls.Conn) {
	defer func() { _ = conn.Close() }()
	select {
	case s.served <- struct{}{}:
		defer func() { <-s.served }()
	default:
		return
	}
	_ = conn.SetReadDeadline(time.Now().Add(requestTimeout))
	_ = conn.SetWriteDeadline(time.Now().Add(Timeout))
	id, _ := s.tokenOf(conn.ConnectionState().ServerName)
	request, err := receive[Request](conn, maxRequestBytes)
	if err != nil {
		s.log.Debug("reading a newcomer's request", "token", id, "error", err)
		return
	}
	var a answer
	if historian, ok := s.inviter.(keyHistorian); ok && request.KeyUpdates {
		_ = json.NewEncoder(conn).Encode(answer{KeyUpdates: historian.KeyUpdates()})
		return
	}
	switch welcome, err := s.redeem(ctx, id, conn.ConnectionState(), request); {
	case err == nil:
		a.Welcome = &welcome
	case errors.As(err, &a.Refusal):
		s.log.Info("refused a join token", "token", id, "reason", a.Refusal.Reason, "message", a.Refusal.Message)
		s.auditRefusal(id, a.Refusal)
	default:
		s.log.Warn("a join token cannot be redeemed at the moment", "token", id, "error", err)
		a.Refusal = &RefusalError{Reason: Unavailable, Message: "it cannot redeem tokens at the moment: see the log of its leading operator"}
	}
	_ = json.NewEncoder(conn).Encode(a) // a newcomer without an answer asks again
}

func (s *Server) redeem(ctx context.Context, id string, state tls.ConnectionState, r Request) (Welcome, error) {
	newcomer, err := prove(state, r.Bundle)
	if err != nil {
		return Welcome{}, Refuse(TokenInvalid, "the newcomer's certificate does not verify under its own ca.crt; check its issuer and its clock: %.300s", err.Error())
	}
	ctx, cancel := context.WithTimeout(ctx, decideTimeout)
	defer cancel()
	return s.inviter.Redeem(ctx, id, newcomer, r)
}

// prove returns the client's identity under the bundle that it offers.
func prove(state tls.ConnectionState, bundle string) (identity.ID, error) {
	claimed, err := identity.PeerID(state)
	if err != nil {
		return identity.ID{}, err
	}
	offered := identity.NewSource()
	if err := offered.SetBundle(claimed.TrustDomain, []byte(bundle)); err != nil {
		return identity.ID{}, err
	}
	id, err := offered.Verify(state)
	if err == nil && id.Role != identity.RoleOperator {
		err = errors.New("it is not an operator's")
	}
	return id, err
}
