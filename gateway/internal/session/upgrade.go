package session

import (
	"context"
	"errors"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
)

// RouteUpgrade takes what Serve has given back on a port that has rules. For a WebSocket handshake it returns the
// backend, the request after its filters, and the connection to relay in place of c. It answers anything
// else, and a handshake that gets no backend, and then returns nil and has closed c.
func (srv *Server) RouteUpgrade(ctx context.Context, t *table.Table, parent *table.Route, c httpproxy.UpgradeClient, unread []byte) *Upgrade {
	set := srv.rules.of(parent.Port, parent.HTTPRules)
	d := decision{rules: set, index: -1}
	conn, request, status := httpproxy.RouteWebSocket(c, unread, func(req *httpproxy.Request) { d, _ = set.apply(t, req) })
	if conn == nil {
		d.count(status)
		return nil
	}
	u := &Upgrade{Backend: d.backend.Port, Request: request, Conn: conn, decision: d}
	if timeout := (timeoutError{d.rule.Timeout, byRule}).orSooner(d.rule.BackendTimeout, byBackend); timeout.after > 0 {
		u.Handshake, u.cancel = context.WithTimeoutCause(ctx, timeout.after, timeout)
	} else {
		u.Handshake, u.cancel = context.WithCancel(ctx)
	}
	return u
}

// Upgrade is a WebSocket handshake that a rule has given a backend.
type Upgrade struct {
	Backend federation.ServicePort
	Request []byte
	Conn    *httpproxy.UpgradeConn
	// Handshake ends at the rule's timeout.
	Handshake context.Context

	cancel   context.CancelFunc
	decision decision
}

// OnTimeout answers the client and calls cut at the rule's timeout, unless the pod has switched protocols by then.
func (u *Upgrade) OnTimeout(cut func()) {
	context.AfterFunc(u.Handshake, func() {
		if timeout, late := errors.AsType[timeoutError](context.Cause(u.Handshake)); late && u.Conn.Expire(ProxyError(&table.Route{}, timeout)) {
			cut()
		}
	})
}

// Ended counts the handshake for its rule. status is that of the gateway's own response, or 0.
func (u *Upgrade) Ended(status int) {
	u.cancel()
	u.decision.count(max(status, u.Conn.Status()))
}
