package ingress

import (
	"context"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/gateway/internal/inflight"
	"github.com/causeway-mesh/causeway/gateway/internal/rules"
	"github.com/causeway-mesh/causeway/gateway/internal/tlsconn"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// serveTransit takes a stream that carries a tunnel to a gateway of target, until it ends. id is the opener's.
func (g *Ingress) serveTransit(ctx context.Context, in *tunnel.Incoming, id identity.ID, target federation.ClusterName) tunnel.Reason {
	switch {
	case !g.member(id.Cluster, id.TrustDomain):
		return tunnel.Refused
	case in.Tunnel().Via() != "":
		return tunnel.SecondHop
	case !g.deps.Room.Take():
		return tunnel.Full
	}
	defer g.deps.Room.Give()
	if !g.enter() {
		return tunnel.Draining
	}
	if target == g.cfg.Cluster {
		g.serving.Done() // a drain waits for the streams of a tunnel, not for the tunnel
		return g.serveRelayed(ctx, in, id.Cluster)
	}
	defer g.serving.Done()
	grant := &inflight.Grant{Call: rules.Call{Way: rules.Transit, Cluster: id.Cluster}, Holder: inflight.RevokeFunc(in.Reset)}
	if g.deps.Calls.Rules.Authorize(g.deps.Table(), &grant.Call) != nil || g.deps.Calls.Hold(grant) != nil {
		return tunnel.NoTransit
	}
	defer grant.Release()
	return g.relay.Serve(ctx, in, id.Cluster)
}

// serveRelayed authenticates the gateway at the far end of a stream from a relay, and serves its tunnel.
func (g *Ingress) serveRelayed(ctx context.Context, in *tunnel.Incoming, via federation.ClusterName) tunnel.Reason {
	if !g.tunnels.Take(via) {
		return tunnel.Full
	}
	defer g.tunnels.Give(via)
	stream, err := in.Conn()
	if err != nil || in.Accept(0) != nil {
		return allowed // the relay has given up
	}
	handshake, cancel := context.WithTimeout(ctx, g.cfg.HandshakeTimeout)
	defer cancel()
	conn, began := tlsconn.Server(stream, g.tls), g.deps.Now()
	var id identity.ID
	if err = conn.HandshakeContext(handshake); err == nil {
		id, err = identity.PeerID(conn.ConnectionState())
	}
	if err != nil {
		g.deps.Recorder.Refused("handshake")
		g.deps.Log.Debug("peer refused", "via", string(via), "error", err)
		return allowed
	}
	t, ended := g.newTunnel(ctx, conn, id, via, began)
	ended(t.Run(ctx))
	return allowed
}
