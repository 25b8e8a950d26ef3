package gateway

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
)

// firstLease is how long a port that gets its first fence stays open for the confirmation that follows the table.
const firstLease = 2 * time.Second

// leases are the gateway's rights to serve ports that have an active cluster.
type leases struct {
	held atomic.Pointer[table.Leases] // nil until a port is fenced

	mu     sync.Mutex // held for a change
	expiry *time.Timer
	ended  bool // a successor or the operator may acknowledge a closing without us, so no lease is taken any more
}

// serves says whether this cluster's pods may get bytes of a port.
func (g *Gateway) serves(port federation.ServicePort) *table.Forbidden {
	if held := g.leases.held.Load(); held != nil {
		return held.Permits(port, g.now())
	}
	return nil
}

// LeaseLapsed says whether this cluster is a service's active one, and lacks the lease to serve it.
func (g *Gateway) LeaseLapsed(service federation.ServiceName) bool {
	held := g.leases.held.Load()
	return held != nil && held.Lapsed(service, g.now())
}

// fence applies a table's fences, and ends the connections to the ports that it closes. It must return
// before the table is in force, because reports then acknowledge it.
func (g *Gateway) fence(t *table.Table) {
	was := g.Table()
	if federation.SameMap(was.Served, t.Served) {
		return
	}
	if g.changeLeases(func(l table.Leases) table.Leases { return l.Under(t).Begun(was, g.now(), firstLease) }) {
		g.forbid()
	}
}

// confirm renews the leases: the policy store stood by a table at a moment.
func (g *Gateway) confirm(version table.Version, at time.Time) {
	g.applying.Lock()
	defer g.applying.Unlock()
	if version == g.Table().Version {
		g.changeLeases(func(l table.Leases) table.Leases { return l.Renewed(at.Sub(g.start)) })
	}
}

// endLeases closes every fenced port for good.
func (g *Gateway) endLeases() {
	g.leases.mu.Lock()
	g.leases.ended = true
	g.leases.mu.Unlock()
	if g.changeLeases(func(l table.Leases) table.Leases { return l }) {
		g.forbid()
	}
}

// changeLeases also sets the timer that ends connections with the next lease. It says whether any port is fenced.
func (g *Gateway) changeLeases(change func(table.Leases) table.Leases) bool {
	l := &g.leases
	l.mu.Lock()
	defer l.mu.Unlock()
	var next table.Leases
	if held := l.held.Load(); held != nil {
		next = *held
	}
	if next = change(next); l.ended {
		next = next.Under(&table.Table{Self: g.cfg.Cluster})
	}
	if next.Empty() {
		l.held.Store(nil)
		return false
	}
	l.held.Store(&next)
	if end, runs := next.NextEnd(g.now()); runs {
		// A timer that cannot be stopped any more goes on to end the connections of the lease that it was set for.
		if l.expiry != nil {
			l.expiry.Stop()
		}
		l.expiry = time.AfterFunc(end-g.now(), g.leaseEnded)
	}
	return true
}

func (g *Gateway) leaseEnded() {
	g.changeLeases(func(l table.Leases) table.Leases { return l })
	g.forbid()
}
