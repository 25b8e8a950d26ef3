package egress

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
)

// How often bandwidth is shared out, and how often this cluster's pods are checked for dead connections.
const paceEvery, buryEvery = time.Second, 3 * time.Second

// retireEvery is how often connections are checked against a drain of that length.
func retireEvery(drain time.Duration) time.Duration {
	if drain == 0 {
		return time.Hour // no connection is ever ended
	}
	return min(max(drain/20, 10*time.Millisecond), 15*time.Second)
}

// retire ends the connections that have stayed too long at a cluster that new ones no longer go to.
func (e *Egress) retire() {
	t, paths := e.deps.Table(), e.deps.Paths.States()
	healthy := func(port federation.ServicePort, c federation.ClusterName) bool {
		return (c == t.Self || paths[c] == table.PathUp) && e.connector.Target(port, c).Trusted()
	}
	for _, p := range e.placements.Displaced(e.now(), t, e.drained.Load(), healthy) {
		e.metrics.retired.WithLabelValues(p.Port.String(), string(p.Cluster)).Inc()
		p.Conn.Evict()
	}
}

// ReviewAccess ends the open calls that the rules no longer allow, and those whose address has passed to another caller.
func (e *Egress) ReviewAccess() { e.deps.Calls.Sweep() }

// ReviewFences is ReviewAccess.
//
// Deprecated: use ReviewAccess.
func (e *Egress) ReviewFences() { e.ReviewAccess() }

// ReviewParents is ReviewAccess.
//
// Deprecated: use ReviewAccess.
func (e *Egress) ReviewParents() { e.ReviewAccess() }

// ReviewCallers is ReviewAccess.
//
// Deprecated: use ReviewAccess.
func (e *Egress) ReviewCallers() { e.ReviewAccess() }
