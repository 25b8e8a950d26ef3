package inflight

import (
	"math/rand/v2"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
)

// QuietEnough is how long a connection must have been quiet to be ended without cutting into an answer.
const QuietEnough = time.Second

// Evictable is a connection that can be ended, so that its client makes a new one.
type Evictable interface {
	// Quiet is how long nothing has moved on it.
	Quiet() time.Duration
	Evict()
}

// Placement is a connection that lasts for as long as its ends want, unless new ones have long been going elsewhere.
type Placement struct {
	Port    federation.ServicePort
	Cluster federation.ClusterName
	Conn    Evictable
	// Pinned is a connection to a named pod: a new one could go nowhere else.
	Pinned bool
	// CloseIfUnused is called at each review that keeps the connection; may be nil.
	CloseIfUnused func()
	// Dead says whether its pod has stopped acknowledging data; may be nil.
	Dead func(now time.Duration) bool

	shard     *shard[Placement]
	grace     time.Duration // how long it may stay once it is displaced
	displaced time.Duration // since when it has been; 0 is not
}

// Remove ends the review of a placement, if that has begun.
func (p *Placement) Remove() { p.shard.remove(p) }

// due says whether a connection's time is over. One that is in use gets twice as long.
func (p *Placement) due(now time.Duration, preferred bool) bool {
	if preferred {
		p.displaced = 0
		return false
	}
	if p.displaced == 0 {
		p.displaced = now
	}
	stayed := now - p.displaced
	return stayed >= 2*p.grace || stayed >= p.grace && p.Conn.Quiet() >= QuietEnough
}

// Placements are the connections that last. One goroutine calls Displaced and EvictDead.
type Placements struct {
	// Drain is how long a connection may stay at a cluster that new ones no longer go to; 0 is for ever.
	Drain time.Duration

	open set[Placement]
}

// Add keeps a placement under review until its Remove.
func (ps *Placements) Add(p *Placement) {
	if ps.Drain == 0 && p.Dead == nil {
		return
	}
	p.grace = ps.Drain + rand.N(ps.Drain/4+1) // the clients do not all come back at once
	p.shard = ps.open.pick()
	p.shard.add(p)
}

// Len is the number of placements under review.
func (ps *Placements) Len() int { return len(ps.open.all()) }

// Displaced returns the connections whose time is over, for the caller to evict. healthy is this gateway's own
// opinion of a target. With drained set, no connection may stay.
func (ps *Placements) Displaced(now time.Duration, t *table.Table, drained bool, healthy func(federation.ServicePort, federation.ClusterName) bool) (over []*Placement) {
	if ps.Drain == 0 {
		return nil
	}
	for _, p := range ps.open.all() {
		stays := !drained && (p.Pinned || Preferred(t.Routes[p.Port], p.Cluster, func(c federation.ClusterName) bool { return healthy(p.Port, c) }))
		if p.due(now, stays) {
			over = append(over, p)
		} else if p.CloseIfUnused != nil {
			p.CloseIfUnused()
		}
	}
	return over
}

// EvictDead ends the connections whose pod has died without closing them.
func (ps *Placements) EvictDead(now time.Duration) {
	for _, p := range ps.open.all() {
		if p.Dead != nil && p.Dead(now) {
			p.Conn.Evict()
		}
	}
}

// Preferred says whether a route would give new connections to a cluster: the cluster has a share or, where no
// healthy one has, it is in the first tier that has a good target.
func Preferred(r table.Route, c federation.ClusterName, healthy func(federation.ClusterName) bool) bool {
	shared := false // a healthy cluster has a share
	for _, tier := range r.Tiers {
		for _, t := range tier.Targets {
			if t.Share > 0 && t.Cluster == c {
				return true
			}
			shared = shared || t.Share > 0 && healthy(t.Cluster)
		}
	}
	if shared {
		return false
	}
	for _, tier := range r.Tiers {
		good, here := false, false
		for _, t := range tier.Targets {
			if !t.LastResort && (t.Cluster == c || healthy(t.Cluster)) {
				good, here = true, here || t.Cluster == c
			}
		}
		if good {
			return here
		}
	}
	return true // there is nothing better
}
