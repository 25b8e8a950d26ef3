package gateway

import (
	"crypto/tls"
	"errors"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/internal/transit"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

var errWithdrawn = errors.New("the service is no longer exported")

// withdrawals remembers since when ports are carried for peers that the table no longer serves.
type withdrawals struct {
	mu    sync.Mutex // held by withdraw
	since map[federation.ServicePort]time.Duration
}

// withdraw ends the peers' connections to services that have not been exported for ConnectionDrain: new ones are
// refused, and whoever stayed would have for ever what nobody else may. A table that was kept says nothing of today.
func (g *Gateway) withdraw() {
	if g.cfg.ConnectionDrain == 0 || g.kept.Load() != nil {
		return
	}
	w := &g.withdrawals
	w.mu.Lock()
	defer w.mu.Unlock()
	now, served, since := g.now(), g.Table().Served, map[federation.ServicePort]time.Duration{}
	over := func(port federation.ServicePort) error {
		if _, ok := served[port]; ok {
			return nil
		}
		if target, ok := transit.Target(port); ok && (target == g.cfg.Cluster || g.Table().Transit) {
			return nil
		}
		from, known := w.since[port]
		if !known {
			from = now
		}
		if since[port] = from; now-from < g.cfg.ConnectionDrain {
			return nil
		}
		return errWithdrawn
	}
	ended := g.ingress.ReviewPlain(func(_ *tls.Conn, port federation.ServicePort, _ federation.ClusterName) error { return over(port) })
	judge := func(t *tunnel.Tunnel) error {
		for _, s := range t.Streams() {
			if s.FromPeer() && over(s.Port()) != nil {
				s.Reset(errWithdrawn)
				ended++
			}
		}
		return nil
	}
	g.paths.Review(judge)
	g.ingress.Review(judge)
	w.since = since
	if ended > 0 {
		g.deps.Log.Info("connections to services that are no longer exported are ended", "connections", ended)
	}
}
