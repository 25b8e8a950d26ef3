package gateway

import (
	"crypto/tls"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// permitsCaller says whether a cluster may call a port of ours, by the rules in the table in force.
func (g *Gateway) permitsCaller(port federation.ServicePort, caller federation.ClusterName) *table.Forbidden {
	if why := g.serves(port); why != nil {
		return why
	}
	return g.Table().Permits(port, caller, g.obeyed.silent(g.now()))
}

// permitsTarget says whether our clients may call a cluster, by those rules and not by the tiers.
func (g *Gateway) permitsTarget(port federation.ServicePort, target federation.ClusterName) *table.Forbidden {
	if why := g.Table().PermitsTarget(port, target, g.obeyed.silent(g.now())); why != nil || target != g.cfg.Cluster {
		return why
	}
	return g.serves(port)
}

// permitsParent says whether the requests to a port may go to a cluster under another port's name. A fence guards only the port's own pods.
func (g *Gateway) permitsParent(port federation.ServicePort, target federation.ClusterName) *table.Forbidden {
	return g.Table().Permits(port, target, g.obeyed.silent(g.now()))
}

// forbid cuts the connections, of either direction, that would be refused if they came now: a
// residency has become stricter, or its rules too old, or a fence has closed.
func (g *Gateway) forbid() {
	type pair struct {
		port  federation.ServicePort
		peer  federation.ClusterName
		via   federation.ClusterName
		calls bool
	}
	verdicts := map[pair]*table.Forbidden{} // many streams have the same
	for side, review := range map[string]func(func(*tunnel.Tunnel) error) int{
		telemetry.Egress: g.paths.Review, telemetry.Ingress: g.ingress.Review,
	} {
		review(func(t *tunnel.Tunnel) error {
			peer, known := t.Peer()
			if !known {
				return nil
			}
			for _, s := range t.Streams() {
				at := pair{s.Port(), peer.Cluster, t.Via(), s.FromPeer()}
				why, judged := verdicts[at]
				if !judged {
					if at.calls {
						why = g.permitsCaller(at.port, at.peer)
					} else {
						why = g.permitsTarget(at.port, at.peer)
					}
					if why == nil && at.via != "" {
						why = g.permitsRelay(at.port, at.via)
					}
					verdicts[at] = why
				}
				if why != nil {
					g.recorder.Forbidden(side, why)
					s.Reset(why)
				}
			}
			return nil
		})
	}
	g.egress.ReviewParents()
	if g.leases.held.Load() != nil {
		g.egress.ReviewFences()
	}
	g.ingress.ReviewPlain(func(_ *tls.Conn, port federation.ServicePort, peer federation.ClusterName) error {
		if why := g.permitsCaller(port, peer); why != nil {
			g.recorder.Forbidden(telemetry.Ingress, why)
			return why
		}
		return nil
	})
}
