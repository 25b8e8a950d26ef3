package egress

import (
	"context"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/egress/downstream"
	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/rules"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tracing"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/affinity"
)

// serve takes one client, and tells gone of its end. What it returns, if anything, is left
// to do: the long life of a connection, for which the stack of what came before is not kept.
func (e *Egress) serve(ctx context.Context, c *socket.Conn, to destination, gone func()) (rest func()) {
	sp := to.Port
	v := &visit{e: e, port: sp, pod: to.Pod, began: time.Now(), queued: c.Unanswered(), gone: gone}
	v.rec = telemetry.Access{Side: telemetry.Egress, Service: sp, Pod: to.Pod.Name, Client: c.Remote()}
	e.deps.Recorder.Began(telemetry.Egress)
	tbl := e.deps.Table()
	route, ok := to.Route(tbl)
	if e.sessions.CallerNeeded(tbl, &route) { // its pod may have only just started
		e.deps.Callers.Await(ctx, v.rec.Client.Addr())
		tbl = e.deps.Table()
		route, ok = to.Route(tbl)
	}
	if !ok {
		v.rec.Outcome, v.rec.Err = "no_route", upstream.ErrNoRoute
		tunnel.Reset(c)
		v.end()
		return nil
	}
	var head []byte
	if !to.IsPod() && federation.IsHTTP(route.AppProtocol) {
		var carried *passage
		if head, carried = v.serveHTTP(ctx, c); carried != nil {
			return carried.live
		} else if head == nil {
			v.end()
			return nil
		}
		tbl = e.deps.Table()   // time has passed
		route = tbl.Routes[sp] // which has no target if it is gone
		if downstream.ReadsUpgrade(&route, head) {
			if v.upgrade = e.sessions.RouteUpgrade(ctx, tbl, &route, c, head); v.upgrade == nil {
				v.end()
				return nil
			}
			if backend := v.upgrade.Route.Port; backend != sp {
				v.parent, v.port, v.rec.Service = sp, backend, backend
			}
			route, head = v.upgrade.Route, v.upgrade.Request
		}
	}
	up, first := v.reach(ctx, c, tbl, route, head)
	if first == nil {
		v.end()
		return nil
	}
	return (&passage{visit: v, ctx: ctx, client: c, up: up, first: first}).live
}

// visit is what is known of one client until it is gone.
type visit struct {
	e     *Egress
	port  federation.ServicePort
	pod   federation.PodID // zero unless the client has come for one pod
	began time.Time
	// queued is how long it had waited for the gateway's CPU by then.
	queued time.Duration
	rec    telemetry.Access
	gone   func()
	// caller is the identity with which it has been accepted.
	caller access.Caller
	call   *tracing.Call // of the search for its endpoint; nil unless that is traced
	// handedOver is set once an HTTP client has gone on with something that needs a connection of its own.
	handedOver bool
	// upgrade is set for a WebSocket on a port with rules or a session cookie. parent is the port that it has called,
	// if a rule has picked another.
	upgrade *downstream.Upgrade
	parent  federation.ServicePort
	// displacedFrom is the cluster that would have got it, if that had served well.
	displacedFrom federation.ClusterName
	// refusal is the status of the gateway's own response to what was handed over; 0 is none.
	refusal int
	// uncounted is the table that it was routed by, while its count waits for the answer. failed says how it was counted.
	uncounted *table.Table
	failed    bool
	failedBy  table.Source
	failure   table.Failure
	// open counts it as under way, from its acceptance on.
	open *telemetry.Service
}

func (v *visit) end() {
	if v.open != nil {
		v.open.Closed(v.rec.Client.Addr())
	}
	if v.upgrade != nil {
		v.upgrade.Ended(v.refusal)
	}
	v.rec.Duration = time.Since(v.began)
	v.e.deps.Recorder.Ended(v.rec)
	v.e.deps.Tracer.Connection(&v.rec, v.call)
	v.gone()
}

// grantFor describes the client's call to what has accepted it.
func (v *visit) grantFor(up *upstream.Conn, holder inflight.Revocable) inflight.Grant {
	c := rules.Call{Port: v.port, Parent: v.parent, Cluster: v.rec.Cluster, Via: up.Via, Caller: v.caller}
	if up.Stream == nil {
		c.Way = rules.Local
	}
	return inflight.Grant{Call: c, Pod: v.pod, Client: v.rec.Client.Addr(), Stream: up.Stream, Holder: holder}
}

// serveHTTP takes a client of a port that promises HTTP. If the client needs a connection of its own, it returns
// what has been read of that, or the passage that a silent client already has. Neither is the client's end.
func (v *visit) serveHTTP(ctx context.Context, c *socket.Conn) (head []byte, carried *passage) {
	e := v.e
	head, p, err := httpproxy.Sniff(c, e.cfg.Sniff)
	if err != nil {
		v.rec.Outcome, v.rec.Err = "reset", &upstream.ClientGoneError{Cause: err}
		tunnel.Reset(c)
		return nil, nil
	}
	guessed := false // it may be taken for HTTP/1 before it has spoken
	if p == httpproxy.Opaque {
		t := e.deps.Table()
		if route := t.Routes[v.port]; len(route.HTTPRules) > 0 { // nothing is carried unread, however slowly it comes
			p, guessed = httpproxy.HTTP1, true
		} else if guessed = len(head) == 0; guessed {
			head, p, carried = v.serveSilent(ctx, c, t, route)
		}
	}
	e.metrics.clients.WithLabelValues(v.port.String(), p.String()).Inc()
	if p == httpproxy.Opaque {
		return head, carried
	}
	if head = e.sessions.Serve(ctx, c, head, p, &v.rec); guessed && httpproxy.IsHTTP2(head) {
		head = e.sessions.Serve(ctx, c, head, httpproxy.HTTP2, &v.rec)
	}
	if head != nil {
		v.began, v.handedOver = time.Now(), true
	}
	return head, nil
}

// search begins the search for the client's endpoint: it identifies the client, and samples a trace.
func (v *visit) search(t *table.Table, route table.Route) *upstream.Search {
	v.call = v.e.deps.Tracer.Connect(tracing.Origin{Side: telemetry.Egress, Service: v.port, Client: v.rec.Client, Began: v.began})
	s := &upstream.Search{Connector: v.e.connector, Table: t, Route: route, Parent: v.parent, Record: &v.rec, Client: v.rec.Client, Trace: v.call, Queued: v.queued}
	s.Counter, s.Protocol = v.e.deps.Recorder.Requests().Service(v.port), v.protocol()
	s.Identify()
	v.caller, v.rec.TraceID = s.Caller, v.call.TraceID()
	return s
}

// reach finds who accepts a client that is carried as it is; head is what was read of it.
// Without success it returns nil, and has reset the client or, if that speaks HTTP, answered it.
func (v *visit) reach(ctx context.Context, c *socket.Conn, tbl *table.Table, route table.Route, head []byte) (upstream.Conn, *upstream.Early) {
	e, way, first := v.e, v.search(tbl, route), &upstream.Early{Data: head}
	way.Kind, way.Sender = upstream.KindOf(v.rec.Client.Addr()), c
	switch {
	case route.EarlyData && len(head) > 0 && len(head) <= e.cfg.MaxEarly:
		way.Early = first
	case route.EarlyData && len(head) == 0 && e.cfg.MaxEarly > 0:
		first = upstream.ReadEarly(c, e.cfg.MaxEarly)
		way.Early = first
	}
	connecting := ctx
	if v.upgrade != nil {
		connecting = v.upgrade.Handshake
		way.SetSession(v.upgrade.Session)
	} else {
		way.SetSession(affinity.OfUnread(&route, head))
	}
	up, err := v.connect(connecting, way)
	first.Stop()
	calls := e.deps.Recorder.Calls()
	if err != nil {
		if connecting.Err() != nil && ctx.Err() == nil {
			err = context.Cause(connecting) // the rule's timeout
		}
		v.rec.Outcome, v.rec.Err = "unreachable", err
		result := callstats.Canceled
		if upstream.Denied(err) {
			v.rec.Outcome, result = "denied", callstats.Denied
		} else if !upstream.ClientGone(err) && ctx.Err() == nil {
			result = callstats.Failure
			calls.Port(v.port).Count(true)
		}
		v.observe(tbl, result) // a refusal is counted before its client learns of it
		if refusal := downstream.ProxyError(&route, err); v.handedOver && httpproxy.Refuse(c, head, refusal) {
			v.refusal = refusal.Status
		} else {
			tunnel.Reset(c)
		}
		if result == callstats.Failure { // these may wait for the log
			way.CountForbidden(err)
			way.CountShed()
		}
		return upstream.Conn{}, nil
	}
	if v.rec.Connect = time.Since(v.began); v.upgrade != nil {
		v.upgrade.Pin(way, &up)
	}
	v.rec.Outcome, v.displacedFrom = "ok", way.DisplacedFrom
	v.taken(tbl, up.Attempt.Ill())
	return up, first
}
