package egress

import (
	"context"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/gateway/internal/inflight"
	"github.com/causeway-mesh/causeway/gateway/internal/upstream"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// noteDetour keeps a connection under review if a degraded cluster has lost it, or if it is relayed.
func (p *passage) noteDetour() {
	home := inflight.Home{Port: p.port, Cluster: p.displacedFrom}
	if home.Cluster == "" || home.Cluster == p.rec.Cluster {
		if p.up.Via == "" {
			return
		}
		home.Cluster, home.Relayed, home.Pinned = p.rec.Cluster, true, p.pod.Name != ""
	}
	p.detour = &inflight.Detour{Home: home, Client: p.rec.Client, Pause: func() time.Duration { return inflight.Pause(p.client) }, End: func() {
		p.e.metrics.retired.WithLabelValues(p.placement.Port.String(), string(p.placement.Cluster)).Inc()
		p.Evict()
	}}
	p.e.detours.Add(p.detour)
}

// recall brings displaced and relayed connections back, until ctx ends.
func (e *Egress) recall(ctx context.Context) {
	trusted := func(h inflight.Home) bool { return !e.connector.Target(h.Port, h.Cluster).Diverts() }
	e.detours.Run(ctx, inflight.Homes{Reachable: e.reachable, Trusted: trusted, Probe: e.probeHome})
}

// reachable says whether the route would send a new connection to a home, on a direct path.
func (e *Egress) reachable(h inflight.Home) bool {
	takes := func(c federation.ClusterName) bool {
		return e.connector.Direct(c) && e.connector.Target(h.Port, c).Trusted()
	}
	switch route := e.deps.Table().Routes[h.Port]; {
	case h.Pinned:
		return e.connector.Direct(h.Cluster)
	case !has(route, h.Cluster) || !inflight.Preferred(route, h.Cluster, takes):
		return false
	case h.Relayed:
		return takes(h.Cluster)
	}
	return e.connector.Direct(h.Cluster)
}

// probeHome asks whether a pod reacts to a connection that ends without a byte. It connects for a displaced client, because
// access rules may admit nobody else.
func (e *Egress) probeHome(ctx context.Context, d *inflight.Detour) degraded.Recall {
	ctx, cancel := context.WithTimeout(ctx, probeEnd)
	defer cancel()
	t := e.deps.Table()
	search := &upstream.Search{Connector: e.connector, Table: t, Route: t.Routes[d.Home.Port], Client: d.Client, Record: new(telemetry.Access)}
	search.Identify()
	up, err := search.Dial(ctx, d.Home.Cluster)
	if err == nil {
		_ = awaitReaction(ctx, up) // some servers reset such a connection
	}
	return e.connector.Target(d.Home.Port, d.Home.Cluster).Probed(err == nil && ctx.Err() == nil)
}
