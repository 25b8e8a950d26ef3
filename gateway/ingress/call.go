package ingress

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/limits"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/rules"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// call is what a peer asks of an endpoint of ours, whatever way it came.
type call struct {
	inflight.Grant
	ticket  limits.Ticket
	session *inflight.Placement // nil unless it is a TCP connection that a pod has taken
	// in is nil for a call without a tunnel, and plain is its connection.
	in     *tunnel.Incoming
	plain  net.Conn
	pod    string          // the only one that may take it; empty is any endpoint
	client netip.AddrPort  // whom an endpoint is told of; invalid is unknown
	gone   <-chan struct{} // closed when the caller is
	budget time.Duration   // the caller's patience
	// dialError and podPort say how and where its last dial has failed, if no pod has taken it.
	dialError table.ErrorKind
	podPort   uint16
}

// Revoke implements inflight.Revocable.
func (c *call) Revoke(cause error) {
	if c.in == nil {
		tunnel.Reset(c.plain)
		return
	}
	c.in.Reset(cause)
}

// Quiet implements inflight.Evictable.
func (c *call) Quiet() time.Duration { return inflight.Quiet(c.session.Session.Conn) }

// Evict implements inflight.Evictable.
func (c *call) Evict() { c.Revoke(tunnel.ErrAborted) }

// expired says whether the caller has given up.
func (c *call) expired() bool { return c.in != nil && c.in.Expired() }

// allowed is the reason that refuses nothing.
const allowed tunnel.Reason = 0

// begin authorizes a call and counts it; the caller calls g.end when it is over, unless
// there is a reason to refuse it. A service that does not exist and one that the caller
// may not reach have one reason, except that a member is told of access rules.
func (g *Ingress) begin(c *call, id identity.ID) (served table.Served, reason tunnel.Reason) {
	if !g.enter() {
		return served, tunnel.Draining
	}
	t := g.deps.Table() // endpoints and access rules must be of one table
	served = t.Served[c.Port]
	if reason = g.admit(t, c, id, served.Limit); reason != allowed {
		g.end(c)
	}
	return served, reason
}

// end gives back what begin has counted.
func (g *Ingress) end(c *call) {
	if c.session != nil {
		c.session.Remove()
	}
	c.Release()
	c.ticket.Release()
	g.serving.Done()
}

// enter counts a stream in serving, unless the ingress drains.
func (g *Ingress) enter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.draining {
		g.serving.Add(1)
	}
	return !g.draining
}

func (g *Ingress) admit(t *table.Table, c *call, id identity.ID, most uint32) (reason tunnel.Reason) {
	c.Way, c.Cluster, c.Holder = rules.Inbound, id.Cluster, c
	if !g.member(id.Cluster, id.TrustDomain) {
		return tunnel.Refused
	}
	if err := g.deps.Calls.Rules.Authorize(t, &c.Call); err != nil {
		return reasonFor(err)
	}
	if c.expired() {
		return tunnel.Expired
	}
	if c.ticket, reason = g.limits.Take(c.Port, c.Cluster, most); reason != allowed {
		return reason
	}
	return reasonFor(g.deps.Calls.Hold(&c.Grant))
}

// reasonFor is what a peer is told of the rules' verdict.
func reasonFor(err error) tunnel.Reason {
	switch {
	case err == nil:
		return allowed
	case errors.Is(err, tunnel.ErrDenied):
		return tunnel.Denied
	}
	return tunnel.Refused
}

// reach connects to an endpoint, and counts it as the endpoints' failure if that is what
// it is. A reason says why there is no connection.
func (g *Ingress) reach(ctx context.Context, c *call, served table.Served) (*socket.Conn, tunnel.Reason) {
	began := time.Now()
	endpoint, err := g.deps.Pods.Connect(ctx, served, c.request(), g.wait(ctx, c))
	switch {
	case err == nil && c.expired():
		tunnel.Reset(endpoint)
		return nil, tunnel.Expired
	case err == nil && g.deps.Room.RefusesFor(c.Port.Service, endpoint) != "", err != nil && admission.Scarce(err):
		if endpoint != nil {
			tunnel.Reset(endpoint)
		}
		return nil, tunnel.Full
	case err == nil && g.deps.Room.ReservedForOthers(c.Port.Service, endpoint):
		tunnel.Reset(endpoint)
		g.deps.Recorder.OverShare(c.Port.Service)
		return nil, tunnel.Full
	case err != nil:
		return nil, g.noEndpoint(ctx, c, time.Since(began), err)
	}
	if served.ProxyProtocol {
		if _, err := endpoint.Write(socket.ProxyHeader(c.client, endpoint.RemoteAddr())); err != nil {
			tunnel.Reset(endpoint)
			return nil, tunnel.NoEndpoint
		}
	}
	endpoint.ResetOnExit()
	c.session = &inflight.Placement{Conn: c, Session: &inflight.Session{Conn: endpoint, ToPod: true}}
	g.closer.Add(c.session)
	return endpoint, allowed
}

// noEndpoint accounts for a dial without success, and returns the reason to refuse its call.
func (g *Ingress) noEndpoint(ctx context.Context, c *call, waited time.Duration, err error) tunnel.Reason {
	if c.pod == "" && blames(ctx, c, waited) { // a named pod need not be ready, and says nothing of the others
		g.deps.Recorder.Ports().Outcome(c.Port, true)
	}
	failure := endpoint.FailureOf(err)
	c.dialError, c.podPort = failure.Kind, failure.PodPort
	g.deps.Log.Debug("no endpoint", "service", c.Port.String(), "error", err)
	return tunnel.NoEndpoint
}

// blames says whether a dial without success is the endpoints' fault. An opener that
// gave up in the middle of it is not served; that is theirs only if they have used up
// half of its patience, which in one cluster a healthy endpoint never does.
func blames(ctx context.Context, c *call, waited time.Duration) bool {
	if ctx.Err() != nil {
		return false // we are going
	}
	return !c.over() || waited >= c.budget/2
}

func (g *Ingress) wait(ctx context.Context, c *call) endpoint.Wait {
	return endpoint.Wait{Patience: g.cfg.EndpointTimeout, Gone: c.gone,
		Over: func(err error) bool { return ctx.Err() != nil || c.over() || admission.Scarce(err) }}
}

// reviewCaller judges a stream again whose opener has stated another caller.
func (g *Ingress) reviewCaller(s *tunnel.Stream) {
	c := rules.Call{Way: rules.Inbound, Port: s.Port(), Cluster: s.PeerCluster(), Caller: s.Caller(), Open: true}
	if err := g.deps.Calls.Rules.Authorize(g.deps.Table(), &c); err != nil {
		s.Reset(err)
	}
}

// stamped returns the connection to a pod as a client's bytes must reach it: on an HTTP port without the client's
// caller header, and with ours if the access rules ask for it.
func (g *Ingress) stamped(pod *socket.Conn, c *call, http bool) tunnel.Local {
	stamps := g.deps.Calls.Stamps(&c.Grant)
	if !stamps && !http {
		return pod
	}
	port, cluster, caller, from := c.Port, c.Cluster, c.CurrentCaller, c.Stream
	refused := func(err error) {
		g.deps.Recorder.Refusals().Closed(telemetry.Ingress, port, cluster, caller(), telemetry.ReasonUnstampable)
		g.deps.Log.Debug("connection closed", "service", port.String(), "error", err)
		if from != nil {
			from.Reset(tunnel.ErrDenied) // before the failed write can count against the pod
		}
	}
	if stamps {
		return httpproxy.NewStampedConn(pod, cluster, caller, refused)
	}
	return httpproxy.NewUnstampedConn(pod, refused)
}

// Callers lists them in order, each once.
func (g *Ingress) Callers() []Caller {
	g.callers.mu.Lock()
	defer g.callers.mu.Unlock()
	return slices.Compact(slices.SortedFunc(maps.Values(g.callers.all), Caller.Compare))
}

func (c *call) request() endpoint.Request {
	r := endpoint.Request{Pod: c.pod, Cluster: c.Cluster, Client: c.client.Addr(), Budget: c.budget}
	if c.in != nil {
		r.Session, r.SessionPod = c.in.Request.Session, c.in.Request.SessionPod
	}
	return r
}

// over says whether nobody waits for the answer any more.
func (c *call) over() bool {
	select {
	case <-c.gone:
		return true
	default:
		return c.expired()
	}
}
