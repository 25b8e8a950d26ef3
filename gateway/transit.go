package gateway

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// transitEvery is how often relayed paths are planned without news. A peer that only dials out falls silent without any.
const transitEvery = 500 * time.Millisecond

// syncPaths keeps a path to each gateway of a table, and the relayed ones. The caller holds applying.
func (g *Gateway) syncPaths(t *table.Table) {
	if g.paths.Sync(append(keys(*t), g.transit.Keys()...)) {
		g.ingress.Offer()
	}
}

// planTransit adds relayed paths to the targets that no direct path leads to, and drops those that are no longer needed.
func (g *Gateway) planTransit() {
	g.applying.Lock()
	defer g.applying.Unlock()
	g.heating.Lock()
	heat := g.heated
	g.heating.Unlock()
	t := g.Table()
	if g.transit.Update(t, g.paths, heat, g.now()) {
		g.syncPaths(t)
	}
	if len(g.transit.Keys()) > 0 {
		g.paths.Renew((*tunnel.Tunnel).CarrierEnds)
	}
}

// releaseCarriers has peers replace the relayed tunnels that keep a worn tunnel from the relay open: the peers cannot see that one.
func (g *Gateway) releaseCarriers() {
	g.ingress.Review(func(t *tunnel.Tunnel) error {
		if t.CarrierEnds() && (!t.ForHeartbeats() || g.rotation.mayMove(time.Now())) {
			return tunnel.ErrOld
		}
		return nil
	})
}

// nextTransit tells when planTransit is due; never without a relay.
func (g *Gateway) nextTransit() <-chan time.Time {
	for _, peer := range g.Table().Peers {
		if peer.Transit {
			return time.After(transitEvery)
		}
	}
	return nil
}

// permitsRelay says whether a cluster may relay a port's bytes.
func (g *Gateway) permitsRelay(port federation.ServicePort, via federation.ClusterName) *table.Forbidden {
	return g.Table().Permits(port, via, g.obeyed.silent(g.now()))
}

// relayedPaths reports the relayed paths that are up.
func relayedPaths(views []tunnel.View) (out []table.RelayedPath) {
	for _, v := range views {
		if v.Via != "" && v.State == table.PathUp {
			out = append(out, table.RelayedPath{Cluster: v.Cluster, Via: v.Via, RTT: v.RTT})
		}
	}
	return out
}
