package sweep

import (
	"crypto/tls"
	"crypto/x509"
	"time"

	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// renewalGrace is how long after its certificate's end a peer has for proving itself by the next
// one. Its beats end at the first review, and are dialled anew at once.
const renewalGrace = 3 * reviewEvery

// renewed says whether a certificate that proves nobody now has only run out, and its owner goes
// on with the next one: certificates are renewed every day, and streams last for as long as their
// ends want. Whoever has lost our trust, or membership, has lost it with all certificates.
func (r *reviewer) renewed(chain []*x509.Certificate) bool {
	over := r.now.Sub(chain[0].NotAfter)
	if over <= 0 {
		return false // it is something else
	}
	id, err := r.rested(chain)
	return err == nil && r.allowed(id) == nil && (over < renewalGrace || r.proven()[id])
}

// proven are those whom any tunnel proves as of now.
func (s *Sweeper) proven(identify func(tls.ConnectionState) (identity.ID, error)) map[identity.ID]bool {
	ids, seen := map[identity.ID]bool{}, map[string]bool{}
	look := func(t *tunnel.Tunnel) error {
		conn, ok := t.Conn().(*tls.Conn)
		if !ok {
			return nil
		}
		state := conn.ConnectionState()
		if len(state.PeerCertificates) == 0 || seen[string(state.PeerCertificates[0].Raw)] {
			return nil
		}
		seen[string(state.PeerCertificates[0].Raw)] = true
		if id, err := identify(state); err == nil {
			ids[id] = true
		}
		return nil
	}
	s.each(look)
	return ids
}

// wornAfter is the part of a certificate's life after which a tunnel carries no new stream.
// Certificates are renewed when a third of their life is left, as cert-manager does by default, so
// that a sixth of it is left to a stream that begins at the last moment.
const wornAfter = 6

// worn says whether a tunnel that we have dialled is old for either end's certificate.
func (s *Sweeper) worn(t *tunnel.Tunnel) bool {
	conn, ok := t.Conn().(*tls.Conn)
	if !ok {
		return false
	}
	leaf := conn.ConnectionState().PeerCertificates[0]
	life := leaf.NotAfter.Sub(leaf.NotBefore)
	if own, err := s.deps.Identity.Certificate(); err == nil {
		life = min(life, own.Leaf.NotAfter.Sub(own.Leaf.NotBefore))
	}
	return t.Age() > life/wornAfter
}

// releaseCarriers has peers replace the relayed tunnels that keep a worn tunnel from the relay open: the peers cannot see that one.
func (s *Sweeper) releaseCarriers() {
	s.deps.Ingress.Review(func(t *tunnel.Tunnel) error {
		if t.CarrierEnds() && (!t.ForHeartbeats() || s.rotation.mayMove(time.Now())) {
			return tunnel.ErrOld
		}
		return nil
	})
}
