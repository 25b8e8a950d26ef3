package rules

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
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
func (r *Rules) serves(port federation.ServicePort) *table.Forbidden {
	if held := r.leases.held.Load(); held != nil {
		return held.Permits(port, r.now())
	}
	return nil
}

// LeaseLapsed says whether this cluster is a service's active one, and lacks the lease to serve it.
func (r *Rules) LeaseLapsed(service federation.ServiceName) bool {
	held := r.leases.held.Load()
	return held != nil && held.Lapsed(service, r.now())
}

// Leased says whether a lease runs.
func (r *Rules) Leased() (runs bool) {
	if held := r.leases.held.Load(); held != nil {
		_, runs = held.NextEnd(r.now())
	}
	return runs
}

// fence applies a table's fences, and ends the connections to the ports that it closes.
func (r *Rules) fence(was, t *table.Table) {
	if federation.SameMap(was.Served, t.Served) {
		return
	}
	if r.changeLeases(func(l table.Leases) table.Leases { return l.Under(t).Begun(was, r.now(), firstLease) }) {
		r.deps.Sweep()
	}
}

// Confirm renews the leases: the policy store stood by a table at a moment.
func (r *Rules) Confirm(version table.Version, at time.Time) {
	r.applying.Lock()
	defer r.applying.Unlock()
	if version == r.Table().Version {
		r.changeLeases(func(l table.Leases) table.Leases { return l.Renewed(at.Sub(r.deps.Start)) })
	}
}

// EndLeases closes every fenced port for good.
func (r *Rules) EndLeases() {
	r.leases.mu.Lock()
	r.leases.ended = true
	r.leases.mu.Unlock()
	if r.changeLeases(func(l table.Leases) table.Leases { return l }) {
		r.deps.Sweep()
	}
}

// changeLeases also sets the timer that ends connections with the next lease. It says whether any port is fenced.
func (r *Rules) changeLeases(change func(table.Leases) table.Leases) bool {
	l := &r.leases
	l.mu.Lock()
	defer l.mu.Unlock()
	var next table.Leases
	if held := l.held.Load(); held != nil {
		next = *held
	}
	if next = change(next); l.ended {
		next = next.Under(&table.Table{Self: r.cfg.Cluster})
	}
	if next.Empty() {
		l.held.Store(nil)
		return false
	}
	l.held.Store(&next)
	if end, runs := next.NextEnd(r.now()); runs {
		// A timer that cannot be stopped any more goes on to end the connections of the lease that it was set for.
		if l.expiry != nil {
			l.expiry.Stop()
		}
		l.expiry = time.AfterFunc(end-r.now(), r.leaseEnded)
	}
	return true
}

func (r *Rules) leaseEnded() {
	r.changeLeases(func(l table.Leases) table.Leases { return l })
	r.deps.Sweep()
}
