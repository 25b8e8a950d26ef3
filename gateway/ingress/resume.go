package ingress

import (
	"context"
	"errors"

	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/tunnel/record"
)

var errNoSession = errors.New("no beat connection has the session")

// keepSession lets a peer resume the session of its beat connection, for as long as that stands.
func (g *Ingress) keepSession(beat *tunnel.Tunnel) {
	if s := beat.Session(); s != nil && !g.cfg.FullHandshakes {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.sessions[s.ID()] = beat
	}
}

// resume admits a tunnel by the session that it offers. That takes no turn, for there is no
// public-key work; nor does it prove its source, for anybody on the way could have brought it.
func (g *Ingress) resume(ctx context.Context, a *arrival, offer *record.Offer) error {
	g.mu.Lock()
	origin := g.sessions[offer.Session]
	g.mu.Unlock()
	if origin == nil {
		return errNoSession
	}
	conn, err := origin.Session().Accept(a.Conn, offer, g.tls)
	if err != nil {
		return err
	}
	id, err := identity.PeerID(conn.ConnectionState())
	if err != nil {
		return err
	}
	g.keep(ctx, a, conn, id, origin)
	return nil
}
