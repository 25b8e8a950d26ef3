package ingress

import (
	"context"
	"net/netip"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/access"
	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/proxyproto"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// call is what a peer asks of an endpoint of ours, whatever way it came.
type call struct {
	id     identity.ID
	via    federation.ClusterName // relays its tunnel; empty is none
	port   federation.ServicePort
	pod    string         // the only one that may take it; empty is any endpoint
	client netip.AddrPort // whom an endpoint is told of; invalid is unknown
	caller access.Caller  // as the cluster of id says; zero is unknown
	// gone is closed when the caller is; expired says whether it has given up.
	gone    <-chan struct{}
	expired func() bool
	budget  time.Duration // the caller's patience
}

// allowed is the reason that refuses nothing.
const allowed tunnel.Reason = 0

// begin authorizes a call and counts it; the caller calls g.end when it is over, unless
// there is a reason to refuse it. A service that does not exist and one that the caller
// may not reach have one reason, except that a member is told of access rules.
func (g *Ingress) begin(c call) (served table.Served, reason tunnel.Reason) {
	if !g.enter() {
		return served, tunnel.Draining
	}
	served, reason = g.allow(c)
	if reason != allowed {
		g.serving.Done()
	}
	return served, reason
}

// end gives back what begin has counted.
func (g *Ingress) end(port federation.ServicePort, caller federation.ClusterName) {
	g.deps.Room.GiveFor(port.Service)
	g.services.Give(port)
	g.giveStream(port.Service, caller)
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

func (g *Ingress) allow(c call) (table.Served, tunnel.Reason) {
	tbl := g.deps.Table() // endpoints and access rules must be of one table
	served, ok := tbl.Served[c.port]
	why := g.deps.Permits(c.port, c.id.Cluster)
	if why == nil && c.via != "" {
		why = g.deps.Permits(c.port, c.via)
	}
	if why != nil {
		g.deps.Recorder.Forbidden(telemetry.Ingress, why)
		return served, tunnel.Refused
	}
	switch {
	case !g.member(c.id.Cluster, c.id.TrustDomain), !ok:
		return served, tunnel.Refused
	case !g.deps.Recorder.Refusals().Admit(telemetry.Ingress, tbl, c.port, c.id.Cluster, c.caller):
		return served, tunnel.Denied
	case c.expired():
		return served, tunnel.Expired
	case !g.takeStream(c.port.Service, c.id.Cluster):
		return served, tunnel.Full
	case !g.services.Take(c.port):
		g.giveStream(c.port.Service, c.id.Cluster)
		return served, tunnel.Full
	case !g.reaching.TakeIf(c.port, func(n int) bool {
		return served.Limit == 0 || n+g.deps.Recorder.Ports().Held(c.port) < int(served.Limit)
	}):
		g.services.Give(c.port)
		g.giveStream(c.port.Service, c.id.Cluster)
		return served, tunnel.Overloaded
	case !g.takeMemory(c.port.Service):
		g.reaching.Give(c.port)
		g.services.Give(c.port)
		g.giveStream(c.port.Service, c.id.Cluster)
		return served, tunnel.Full
	}
	return served, allowed
}

// reach connects to an endpoint, and counts it as the endpoints' failure if that is what
// it is. A reason says why there is no connection.
func (g *Ingress) reach(ctx context.Context, c call, served table.Served) (*socket.Conn, tunnel.Reason) {
	endpoint, reason := g.connect(ctx, c, served)
	if reason != allowed {
		g.reaching.Give(c.port)
	}
	return endpoint, reason
}

func (g *Ingress) connect(ctx context.Context, c call, served table.Served) (*socket.Conn, tunnel.Reason) {
	began := time.Now()
	endpoint, err := g.deps.Pods.Connect(ctx, served, c.request(), g.wait(ctx, c))
	switch {
	case err == nil && c.expired():
		tunnel.Reset(endpoint)
		return nil, tunnel.Expired
	case err == nil && g.deps.Room.RefusesFor(c.port.Service, endpoint) != "", err != nil && admission.Scarce(err):
		if endpoint != nil {
			tunnel.Reset(endpoint)
		}
		return nil, tunnel.Full
	case err == nil && g.deps.Room.ReservedForOthers(c.port.Service, endpoint):
		tunnel.Reset(endpoint)
		g.deps.Recorder.OverShare(c.port.Service)
		return nil, tunnel.Full
	case err != nil:
		return nil, g.noEndpoint(ctx, c, time.Since(began), err)
	}
	if served.ProxyProtocol {
		if _, err := endpoint.Write(proxyproto.Header(c.client, endpoint.RemoteAddr())); err != nil {
			tunnel.Reset(endpoint)
			return nil, tunnel.NoEndpoint
		}
	}
	return endpoint, allowed
}

// noEndpoint accounts for a dial without success, and returns the reason to refuse its call.
func (g *Ingress) noEndpoint(ctx context.Context, c call, waited time.Duration, err error) tunnel.Reason {
	if c.pod == "" && blames(ctx, c, waited) { // a named pod need not be ready, and says nothing of the others
		g.deps.Recorder.Ports().Outcome(c.port, true)
	}
	g.deps.Log.Debug("no endpoint", "service", c.port.String(), "error", err)
	return tunnel.NoEndpoint
}

// blames says whether a dial without success is the endpoints' fault. An opener that
// gave up in the middle of it is not served; that is theirs only if they have used up
// half of its patience, which in one cluster a healthy endpoint never does.
func blames(ctx context.Context, c call, waited time.Duration) bool {
	if ctx.Err() != nil {
		return false // we are going
	}
	return !over(c.gone, c.expired) || waited >= c.budget/2
}
