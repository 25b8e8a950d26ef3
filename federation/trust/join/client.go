package join

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
	"github.com/causeway-mesh/causeway/internal/hostdial"
)

const dialTimeout = 3 * time.Second

// Neither error is authenticated: anybody on the network path can cause it.
var (
	// ErrClosed means that the address refused the handshake, as a gateway does for a token that is not live.
	ErrClosed = errors.New("the gateway refuses the token's handshake")
	// ErrNotTheInviter means that the server's certificate is not the one that the token pins.
	ErrNotTheInviter = errors.New("the server is not the inviter that the token pins")
)

// Newcomer is the cluster that redeems a token.
type Newcomer struct {
	// CertPEM and KeyPEM are its operator's identity, and Bundle the roots above it.
	CertPEM, KeyPEM, Bundle []byte
	InstanceID              string
	// StoreRequest, Region and Installation are as in Request.
	StoreRequest []byte
	Region       federation.Region
	Installation string
	// Dial connects to the inviter; nil dials it directly.
	Dial hostdial.Connect
}

// Redeem presents a token at one of the inviter's addresses. If the inviter says no, the error is
// a *RefusalError. Redeeming again with the same roots gives the same admission.
func Redeem(ctx context.Context, token jointoken.Token, address string, n Newcomer) (Welcome, error) {
	if len(n.Bundle) > federation.MaxAdmissionBundleBytes {
		return Welcome{}, Refuse(TokenInvalid, "this cluster's ca.crt has %d bytes, at most %d are allowed: use an issuer with fewer roots", len(n.Bundle), federation.MaxAdmissionBundleBytes)
	}
	config, err := clientConfig(token, n)
	if err != nil {
		return Welcome{}, err
	}
	request := Request{Secret: token.Secret, Bundle: string(n.Bundle), InstanceID: n.InstanceID, StoreRequest: string(n.StoreRequest), Region: n.Region, Installation: n.Installation}
	switch a, err := exchange(ctx, config, address, n.Dial, request); {
	case err != nil:
		return Welcome{}, err
	case a.Refusal != nil:
		return Welcome{}, a.Refusal
	case a.Welcome == nil:
		return Welcome{}, fmt.Errorf("the answer of %s is empty", address)
	default:
		return *a.Welcome, nil
	}
}

// exchange sends one request on a new connection, and reads the answer.
func exchange(ctx context.Context, config *tls.Config, address string, dial hostdial.Connect, request Request) (answer, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	dialling, stop := context.WithTimeout(ctx, dialTimeout)
	defer stop()
	if dial == nil {
		dial = new(hostdial.Dialer).Dial
	}
	raw, err := dial(dialling, address)
	if err != nil {
		return answer{}, err
	}
	defer func() { _ = raw.Close() }()
	defer context.AfterFunc(ctx, func() { _ = raw.SetDeadline(time.Now()) })()
	conn := tls.Client(raw, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		return answer{}, fmt.Errorf("handshake with %s: %w", address, classify(err))
	}
	if err := json.NewEncoder(conn).Encode(request); err != nil { //nolint:gosec // the inviter is meant to get the secret
		return answer{}, fmt.Errorf("sending the token to %s: %w", address, err)
	}
	a, err := receive[answer](conn, maxAnswerBytes)
	if err != nil {
		return a, fmt.Errorf("reading the answer of %s: %w", address, err)
	}
	return a, nil
}

func clientConfig(token jointoken.Token, n Newcomer) (*tls.Config, error) {
	pinned := identity.NewSource()
	if err := errors.Join(pinned.SetKeyPair(n.CertPEM, n.KeyPEM), pinned.SetBundle(token.Inviter.TrustDomain, []byte(token.Inviter.Bundle))); err != nil {
		return nil, err
	}
	inviter := identity.ID{TrustDomain: token.Inviter.TrustDomain, Federation: token.Federation, Cluster: token.Inviter.Cluster, Role: identity.RoleOperator}
	return pinned.ClientConfig(identity.Exactly(inviter), federation.JoinServerName(token.Federation, inviter.Cluster, token.ID), federation.ALPNJoin), nil
}

func classify(err error) error {
	var op *net.OpError
	switch {
	case errors.Is(err, identity.ErrUntrusted), errors.Is(err, identity.ErrForbidden):
		return fmt.Errorf("%w: %w", ErrNotTheInviter, err)
	case errors.As(err, &op) && op.Op == "remote error": // how crypto/tls reports an alert
		return ErrClosed
	}
	return err
}
