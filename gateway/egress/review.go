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

// ReviewAccess ends the calls to our own cluster's pods that the table in force no longer allows, and the
// connections that would have to carry the caller header and do not.
func (e *Egress) ReviewAccess() { e.grants.ReviewAccess() }

// ReviewFences ends the calls to our own cluster's pods that a fence no longer allows.
func (e *Egress) ReviewFences() { e.grants.ReviewFences() }

// ReviewParents ends the routed requests that the residency of the port that they have called no longer allows.
func (e *Egress) ReviewParents() { e.grants.ReviewParents() }

// ReviewCallers identifies the clients of open calls again. A call ends if its address has passed to another
// caller. If its caller has become known or unknown, the cluster that serves it judges it again.
func (e *Egress) ReviewCallers() { e.grants.ReviewCallers() }
