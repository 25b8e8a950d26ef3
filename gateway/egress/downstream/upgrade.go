package downstream

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/affinity"
)

// ReadsUpgrade says whether what Serve has given back goes to RouteUpgrade: the port has rules, or a WebSocket may need a cookie.
func ReadsUpgrade(route *table.Route, unread []byte) bool {
	return len(route.HTTPRules) > 0 || route.HTTP.Session.Cookie != "" && httpproxy.IsWebSocket(unread)
}

// RouteUpgrade takes what Serve has given back. For a WebSocket handshake it returns the
// backend, the request after its filters, and the connection to relay in place of c. It answers anything
// else, and a handshake that gets no backend, and then returns nil and has closed c.
func (srv *Server) RouteUpgrade(ctx context.Context, t *table.Table, parent *table.Route, c *socket.Conn, unread []byte) *Upgrade {
	u := &Upgrade{Route: *parent, decision: decision{index: -1}, appCookies: &srv.appCookies}
	d, status := &u.decision, 0
	if len(parent.HTTPRules) > 0 {
		d.rules = srv.rules.of(parent.Port, parent.HTTPRules)
	}
	u.Conn, u.Request, status = httpproxy.RouteWebSocket(c, unread, func(req *httpproxy.Request) {
		if d.rules != nil {
			*d, _ = d.rules.apply(t, req)
			u.Route = t.Routes[d.port()]
			u.Route.HTTP.Session = cmp.Or(u.Route.HTTP.Session, parent.HTTP.Session)
		}
		u.Session = affinity.OfWebSocket(&u.Route, req.Head, c.Remote().Addr())
		req.EditRequest(u.Session.Hide)
	})
	if u.Conn == nil {
		u.count(status)
		return nil
	}
	var timeout timeoutError
	if d.rule != nil {
		timeout = timeoutError{d.rule.Timeout, byRule}.orSooner(d.rule.BackendTimeout, byBackend)
	}
	if timeout.after > 0 {
		u.Handshake, u.cancel = context.WithTimeoutCause(ctx, timeout.after, timeout)
	} else {
		u.Handshake, u.cancel = context.WithCancel(ctx)
	}
	return u
}

// Upgrade is a WebSocket handshake whose response the gateway reads.
type Upgrade struct {
	// Route is that of the backend, or of the port itself if that has no rules.
	Route   table.Route
	Session affinity.Session
	Request []byte
	Conn    *httpproxy.UpgradeConn
	// Handshake ends at the rule's timeout.
	Handshake context.Context

	cancel     context.CancelFunc
	decision   decision // its rules are nil on a port that has none
	appCookies *affinity.AppCookies
}

// Pin has the client's cookies name the pod that has accepted the connection.
func (u *Upgrade) Pin(s *upstream.Search, up *upstream.Conn) {
	if u.Route.HTTP.Session.Cookie != "" {
		u.Conn.EditResponse(&affinity.Answer{Session: u.Session, Route: &u.Route, Method: http.MethodGet,
			Cluster: s.Record.Cluster, Pod: s.PodOf(up), AppCookies: u.appCookies})
	}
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
	u.count(max(status, u.Conn.Status()))
}

func (u *Upgrade) count(status int) {
	if u.decision.rules != nil {
		u.decision.count(status)
	}
}
