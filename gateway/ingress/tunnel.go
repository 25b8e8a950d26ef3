package ingress

import (
	"context"
	"crypto/tls"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/gateway/internal/dispatch"
	"github.com/causeway-mesh/causeway/gateway/internal/limits"
	"github.com/causeway-mesh/causeway/gateway/internal/tlsconn"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// tunnel authenticates a peer gateway, and leaves its tunnel to be served.
func (g *Ingress) tunnel(ctx context.Context, a *dispatch.Conn) dispatch.Stage {
	conn, began := tlsconn.Server(a, g.tls), g.deps.Now()
	return a.Authenticate(conn, func(id identity.ID) { g.keep(ctx, a, conn, id, began) })
}

// keep leaves an authenticated tunnel to be served, if its peer may have one more.
func (g *Ingress) keep(ctx context.Context, a *dispatch.Conn, conn *tls.Conn, id identity.ID, began time.Duration) {
	if !g.tunnels.Take(id.Cluster) {
		g.deps.Recorder.Refused("tunnel_limit")
		return
	}
	t, ended := g.newTunnel(ctx, conn, id, "", began)
	a.Then(func() {
		ended(t.Run(ctx))
		g.tunnels.Give(id.Cluster)
	})
}

// newTunnel makes a peer's tunnel known, whose handshake began at that time; ended is told the cause of its end.
func (g *Ingress) newTunnel(ctx context.Context, conn *tls.Conn, id identity.ID, via federation.ClusterName, began time.Duration) (t *tunnel.Tunnel, ended func(error)) {
	cfg := tunnel.Config{Instance: g.cfg.Instance, Cluster: g.cfg.Cluster, Peer: id.Cluster, Via: via, Budget: g.deps.Budget, Workers: &g.workers,
		LossyCongestion: g.cfg.LossyCongestion, Handshake: g.deps.Now() - began, CPU: limits.CPU{Room: g.deps.Room, Table: g.deps.Table, Recorder: g.deps.Recorder}}
	t = tunnel.New(conn, cfg, tunnel.Hooks{
		OnHello:   func(t *tunnel.Tunnel, h tunnel.Hello) { g.callers.add(t, h); g.greet(t, h); g.vouch(t); g.offer(t) },
		OnOpen:    func(in *tunnel.Incoming) { g.Serve(ctx, in, id) },
		OnIdle:    g.offer,
		OnUnknown: g.deps.Metrics,
	}, g.deps.Now)
	g.mu.Lock()
	g.live[t] = id
	if g.draining {
		g.sayDrain(t)
	}
	g.mu.Unlock()
	return t, func(cause error) {
		g.callers.remove(t)
		if p := g.dialler(t, tunnel.ForBeats); p != nil {
			p.PeerBeatsEnd(t)
		}
		g.mu.Lock()
		delete(g.live, t)
		g.mu.Unlock()
		if p := g.dialler(t, tunnel.ForData); p != nil {
			p.Release(t)
		}
		g.deps.Log.Debug("tunnel ended", "cluster", string(id.Cluster), "cause", cause)
	}
}
