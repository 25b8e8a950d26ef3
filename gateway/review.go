package gateway

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// reviewEvery bounds how long a tunnel outlives its peer's trust.
const reviewEvery = 5 * time.Second

// reviews looks at every tunnel again when trust changes, and at an interval for what
// only time changes. A new table calls review by itself.
func (g *Gateway) reviews(ctx context.Context) {
	ticker := time.NewTicker(reviewEvery)
	defer ticker.Stop()
	for {
		changed := g.deps.Identity.Changed()
		ticker.Reset(g.review())
		g.paths.Renew(g.worn)
		g.recorder.Requests().Prune(g.Table())
		g.moveOffRetiringKeys()
		g.releaseCarriers()
		var soon <-chan time.Time
		if g.deps.Identity.AnyRetiring() {
			soon = time.After(moveEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-soon:
		case <-ticker.C:
		}
	}
}

// review ends the tunnels, of either direction, whose peer would be refused if it came
// now: its certificate has expired or is no longer trusted, or its cluster is no member. It returns
// when the next review is due: at the latest when the first of their certificates expires.
func (g *Gateway) review() time.Duration {
	now := time.Now()
	r := reviewer{
		identify: g.deps.Identity.Verify,
		allowed:  identity.Members(g.cfg.Federation, identity.RoleGateway, g.peer),
		verdicts: map[string]error{},
		now:      now,
		next:     now.Add(reviewEvery),
		rested:   g.deps.Identity.VerifyRested,
	}
	r.proven = sync.OnceValue(func() map[identity.ID]bool { return g.proven(r.identify) })
	g.forbid()
	g.withdraw()
	closed := g.paths.Review(r.judge) + g.ingress.Review(r.judge) + g.ingress.ReviewPlain(r.judgePlain)
	if closed > 0 {
		g.deps.Log.Warn("tunnels of peers that are no longer trusted are closed", "tunnels", closed)
		g.recorder.Revoked(closed)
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

// peer says whether the table in force has a cluster, of that trust domain.
func (g *Gateway) peer(c federation.ClusterName, td federation.TrustDomain) bool {
	p, ok := g.Table().Peers[c]
	return ok && p.TrustDomain == td && c != g.cfg.Cluster
}
