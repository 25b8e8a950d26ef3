package sweep

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// Tunnels ends the tunnels, of either direction, whose peer would be refused if it came
// now: its certificate has expired or is no longer trusted, or its cluster is no member. It returns
// when the next review is due: at the latest when the first of their certificates expires.
func (s *Sweeper) Tunnels() time.Duration {
	now := time.Now()
	r := reviewer{
		identify: s.deps.Identity.Verify,
		allowed:  identity.Members(s.deps.Federation, identity.RoleGateway, s.deps.Calls.Rules.Member),
		verdicts: map[string]error{},
		now:      now,
		next:     now.Add(reviewEvery),
		rested:   s.deps.Identity.VerifyRested,
	}
	r.proven = sync.OnceValue(func() map[identity.ID]bool { return s.proven(r.identify) })
	closed := s.each(r.judge) + s.deps.Ingress.ReviewPlain(r.judgePlain)
	if closed > 0 {
		s.deps.Log.Warn("tunnels of peers that are no longer trusted are closed", "tunnels", closed)
		s.deps.Recorder.Revoked(closed)
	}
	return max(time.Until(r.next), 0) + time.Millisecond // a certificate is still valid at its NotAfter
}

// reviewer is one review. Many tunnels prove themselves by one certificate, which is
// judged once.
type reviewer struct {
	identify func(tls.ConnectionState) (identity.ID, error)
	allowed  identity.Authorizer
	verdicts map[string]error // by leaf
	next     time.Time        // when the next review is due

	// What follows is asked only of certificates that have run out; see renewal.go.
	now    time.Time
	rested func([]*x509.Certificate) (identity.ID, error) // whom one proved while it was valid
	proven func() map[identity.ID]bool                    // who has proved itself by one that is
}

func (r *reviewer) judge(t *tunnel.Tunnel) error {
	conn, ok := t.Conn().(*tls.Conn)
	if !ok {
		return identity.ErrUntrusted
	}
	return r.prove(conn)
}

// judgePlain judges a connection without a tunnel: it is a stream from its first byte on.
func (r *reviewer) judgePlain(c *tls.Conn, _ federation.ServicePort, _ federation.ClusterName) error {
	if err := r.prove(c); !errors.Is(err, tunnel.ErrOld) {
		return err
	}
	return nil
}

func (r *reviewer) prove(conn *tls.Conn) error {
	state := conn.ConnectionState()
	if len(state.PeerCertificates) == 0 {
		return identity.ErrUntrusted
	}
	leaf := state.PeerCertificates[0].Raw
	err, known := r.verdicts[string(leaf)] // here it is no copy
	if !known {
		err = r.verify(state)
		r.verdicts[string(leaf)] = err
		if ends := state.PeerCertificates[0].NotAfter; err == nil && ends.Before(r.next) && !ends.Before(r.now) {
			r.next = ends
		}
	}
	return err
}

func (r *reviewer) verify(state tls.ConnectionState) error {
	id, err := r.identify(state)
	if err != nil && r.renewed(state.PeerCertificates) {
		return fmt.Errorf("%w: %w", tunnel.ErrOld, err)
	}
	if err != nil {
		return err
	}
	return r.allowed(id)
}
