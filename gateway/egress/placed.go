package egress

import (
	"math/rand/v2"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// carried is a connection that lasts for as long as its ends want, unless new ones have
// long been going elsewhere.
type carried struct {
	port    federation.ServicePort
	cluster federation.ClusterName
	// pinned is a connection to a named pod: a new one could go nowhere else.
	pinned bool
	// quiet is how long nothing has moved on it.
	quiet func() time.Duration
	cut   func()
	// spare ends it if nobody needs it any more, whatever the route says; nil is never.
	spare func()
	// patience is how long it may stay after its target has lost its place.
	patience time.Duration
	lost     time.Duration // when that was; 0 is not
	dead     func(now time.Duration) bool
}

// quietEnough is when a connection can be ended without cutting into an answer.
const quietEnough = time.Second

// placed says whether a route would give new connections to a cluster while all is well:
// the table has a share for it or, where it tells none, it stands in the first tier that has
// a good target. well is our own word on a cluster.
func placed(r table.Route, c federation.ClusterName, well func(federation.ClusterName) bool) bool {
	shared := false // somebody well has a share
	for _, tier := range r.Tiers {
		for _, t := range tier.Targets {
			if t.Share > 0 && t.Cluster == c {
				return true
			}
			shared = shared || t.Share > 0 && well(t.Cluster)
		}
	}
	if shared {
		return false
	}
	for _, tier := range r.Tiers {
		good, here := false, false
		for _, t := range tier.Targets {
			if !t.LastResort && (t.Cluster == c || well(t.Cluster)) {
				good, here = true, here || t.Cluster == c
			}
		}
		if good {
			return here
		}
	}
	return true // there is nothing better
}

// due says whether a connection's time is over. One that is in use gets twice as long.
func (c *carried) due(now time.Duration, placed bool) bool {
	if placed {
		c.lost = 0
		return false
	}
	if c.lost == 0 {
		c.lost = now
	}
	stayed := now - c.lost
	return stayed >= 2*c.patience || stayed >= c.patience && c.quiet() >= quietEnough
}

// carries keeps an eye on a connection until it is over, or the returned function is called.
func (e *Egress) carries(c *carried) (gone func()) {
	if e.cfg.ConnectionDrain == 0 && c.dead == nil {
		return func() {}
	}
	c.patience = e.cfg.ConnectionDrain + rand.N(e.cfg.ConnectionDrain/4+1) //nolint:gosec // they do not all come back at once
	e.mu.Lock()
	defer e.mu.Unlock()
	e.carried[c] = struct{}{}
	return func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.carried, c)
	}
}

// retire ends the connections whose time is over, so that their clients make new ones.
func (e *Egress) retire(now time.Duration) {
	if e.cfg.ConnectionDrain == 0 {
		return
	}
	tbl, paths := e.deps.Table(), e.deps.Paths.States()
	well := func(sp federation.ServicePort) func(federation.ClusterName) bool {
		return func(c federation.ClusterName) bool {
			return (c == tbl.Self || paths[c] == table.PathUp) && e.target(sp, c).Trusted()
		}
	}
	var over []*carried
	var spare []func()
	e.mu.Lock()
	for c := range e.carried {
		if c.due(now, !e.drained.Load() && (c.pinned || placed(tbl.Routes[c.port], c.cluster, well(c.port)))) {
			over = append(over, c)
		} else if c.spare != nil {
			spare = append(spare, c.spare)
		}
	}
	e.mu.Unlock()
	for _, end := range spare {
		end()
	}
	for _, c := range over {
		e.metrics.retired.WithLabelValues(c.port.String(), string(c.cluster)).Inc()
		c.cut()
	}
}

// buryEvery is how often endpoints of our own cluster are looked at.
const buryEvery = 3 * time.Second

// bury ends the connections whose endpoint has died without a word. Only Run calls it.
func (e *Egress) bury(now time.Duration) {
	var here []*carried
	e.mu.Lock()
	for c := range e.carried {
		if c.dead != nil {
			here = append(here, c)
		}
	}
	e.mu.Unlock()
	for _, c := range here {
		if c.dead(now) {
			c.cut()
		}
	}
}

// retireEvery is how often a drain of that length is looked after.
func retireEvery(drain time.Duration) time.Duration {
	if drain == 0 {
		return time.Hour // there is nobody to end
	}
	return min(max(drain/20, 10*time.Millisecond), 15*time.Second)
}

// quietFor tells how long nothing has come or gone on a client's connection; where the
// system does not say, it counts as in use.
func quietFor(c *socket.Conn) func() time.Duration {
	return func() time.Duration {
		u, _ := lookAt(c)
		return u.quiet
	}
}
