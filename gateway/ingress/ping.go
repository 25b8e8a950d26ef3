package ingress

import "github.com/causeway-mesh/causeway/gateway/internal/watchdog"

// Ping returns unless a lock that all streams pass is stuck.
func (g *Ingress) Ping() {
	watchdog.Pass(&g.mu, &g.callers.mu)
	g.limits.Ping()
	g.udp.Get(nil)
	g.pods.Ping()
	g.port.Ping()
}
