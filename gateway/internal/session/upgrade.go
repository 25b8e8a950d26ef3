package session

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
)

// RouteUpgrade takes what Serve has given back on a port that has rules. For a WebSocket handshake it returns the
// backend, the request after its filters, and the connection to relay in place of c. It answers anything
// else, and a handshake that gets no backend, and then returns nil and has closed c.
func (srv *Server) RouteUpgrade(t *table.Table, parent *table.Route, c httpproxy.UpgradeClient, unread []byte) *Upgrade {
	set := srv.rules.of(parent.Port, parent.HTTPRules)
	d := decision{rules: set, index: -1}
	conn, request, status := httpproxy.RouteWebSocket(c, unread, func(req *httpproxy.Request) { d, _ = set.apply(t, req) })
	if conn == nil {
		d.count(status)
		return nil
	}
	return &Upgrade{Backend: d.backend.Port, Request: request, Conn: conn, decision: d}
}

// Upgrade is a WebSocket handshake that a rule has given a backend.
type Upgrade struct {
	Backend federation.ServicePort
	Request []byte
	Conn    *httpproxy.UpgradeConn

	decision decision
}

// Ended counts the handshake for its rule. status is that of the gateway's own response, or 0.
func (u *Upgrade) Ended(status int) { u.decision.count(max(status, u.Conn.Status())) }
