package egress

import (
	"context"

	"github.com/causeway-mesh/causeway/gateway/internal/watchdog"
)

// Ping returns unless Run, or a lock that all clients pass, is stuck. ctx must end with Run's.
func (e *Egress) Ping(ctx context.Context) {
	select {
	case e.ping <- struct{}{}:
	case <-ctx.Done():
	}
	watchdog.Pass(&e.mu, &e.ports.udp.mu)
	e.ports.udp.table.Get(flowKey{})
	e.sessions.Ping()
	e.connector.Ping()
	e.deps.Calls.Ping()
}
