package ingress

import "github.com/causeway-mesh/causeway/gateway/internal/watchdog"

// Ping returns unless a lock that all streams pass is stuck.
func (g *Ingress) Ping() {
	watchdog.Pass(&g.mu, &g.callers.mu)
	g.streams.InUse()
	g.services.InUse()
	g.reaching.InUse()
	g.udp.Get(nil)
	g.pods.Ping()
	g.port.Ping()
}
