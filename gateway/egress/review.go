package egress

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/inflight"
)

// How often bandwidth is shared out, and how often this cluster's pods are checked for dead connections.
const paceEvery, buryEvery = time.Second, 3 * time.Second

// configureCloser gives the closer its causes.
func (e *Egress) configureCloser() {
	c := &e.closer
	c.Every = min(cmp.Or(e.cfg.Drain/30, time.Second), cmp.Or(e.cfg.ConnectionDrain/20, time.Second))
	c.PeerDrain = e.cfg.Drain + e.cfg.Drain/6 // the usual delay comes before the drain
	c.Deadline = func() time.Time { return *cmp.Or(e.deadline.Load(), new(time.Time)) }
	c.Drains, c.Homes = e.drains, homes{e}
	c.Closing = func(p *inflight.Placement, cause inflight.Cause) {
		if cause != inflight.Stopping {
			e.metrics.retired.WithLabelValues(p.Port.String(), string(p.Cluster)).Inc()
		}
		if cause == inflight.Drained {
			e.expectReturn(p.Place)
		}
	}
}

// expectReturn has the more preferred clusters tested, to one of which the client of a drained connection comes next.
func (e *Egress) expectReturn(from inflight.Place) {
	route := e.deps.Table().Routes[from.Port]
	left := slices.IndexFunc(route.Tiers, func(tier table.Tier) bool {
		return slices.ContainsFunc(tier.Targets, func(t table.Target) bool { return t.Cluster == from.Cluster && !t.LastResort })
	})
	for _, tier := range route.Tiers[:max(left, 0)] {
		for _, t := range tier.Targets {
			if t.Share > 0 {
				e.connector.Target(from.Port, t.Cluster).Returning()
			}
		}
	}
}

// connectionDrain is the policy's, or else the gateway's; 0 is for ever. pod is zero unless the connection is to a named one.
func (e *Egress) connectionDrain(t *table.Table, port federation.ServicePort, pod federation.PodID) time.Duration {
	route, _ := destination{Port: port, Pod: pod}.Route(t)
	return route.ConnectionDrain.Or(e.cfg.ConnectionDrain)
}

// drains says how long connections may stay at a place, by the routes and paths of the moment.
func (e *Egress) drains() func(inflight.Place) time.Duration {
	t, paths := e.deps.Table(), sync.OnceValue(e.deps.Paths.States)
	return func(p inflight.Place) time.Duration {
		healthy := func(c federation.ClusterName) bool {
			return (c == t.Self || paths()[c] == table.PathUp) && e.connector.Target(p.Port, c).Trusted()
		}
		if !e.drained.Load() && (p.Pinned() || inflight.Preferred(t.Routes[p.Port], p.Cluster, healthy)) {
			return 0
		}
		return e.connectionDrain(t, p.Port, p.Pod)
	}
}
