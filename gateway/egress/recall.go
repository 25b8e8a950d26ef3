package egress

import (
	"context"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/upstream"
)

// detour is nil unless a degraded cluster has lost the connection, or it is relayed.
func (p *passage) detour() *inflight.Detour {
	home := inflight.Home{Place: inflight.Place{Port: p.port, Cluster: p.displacedFrom}}
	if home.Cluster == "" || home.Cluster == p.rec.Cluster {
		if p.up.Via == "" {
			return nil
		}
		home.Cluster, home.Relayed, home.Pod = p.rec.Cluster, true, p.pod
	}
	return &inflight.Detour{Home: home, Client: p.rec.Client, Began: time.Now()}
}

// homes implements inflight.Homes.
type homes struct{ *Egress }

func (e homes) Review(h inflight.Home) (due, probe bool) {
	return e.connector.Target(h.Port, h.Cluster).ReviewRecall()
}

func (e homes) Take(h inflight.Home) bool { return e.connector.Target(h.Port, h.Cluster).TakeRecall() }

func (e homes) Stay(h inflight.Home) time.Duration {
	return e.connectionDrain(e.deps.Table(), h.Port, h.Pod)
}

// Reachable says whether the route would send a new connection to a home, on a direct path.
func (e homes) Reachable(h inflight.Home) bool {
	takes := func(c federation.ClusterName) bool {
		return e.connector.Direct(c) && e.connector.Target(h.Port, c).Trusted()
	}
	t := e.deps.Table()
	switch route := t.Routes[h.Port]; {
	case e.connectionDrain(t, h.Port, h.Pod) == 0 || e.deadline.Load() != nil:
		return false
	case h.Pinned():
		return e.connector.Direct(h.Cluster)
	case !has(route, h.Cluster) || !inflight.Preferred(route, h.Cluster, takes):
		return false
	case h.Relayed:
		return takes(h.Cluster)
	}
	return e.connector.Direct(h.Cluster)
}

// Probe asks whether a pod reacts to a connection that ends without a byte. It connects for a displaced client, because
// access rules may admit nobody else.
func (e homes) Probe(ctx context.Context, d *inflight.Detour) {
	ctx, cancel := context.WithTimeout(ctx, probeEnd)
	defer cancel()
	t := e.deps.Table()
	search := &upstream.Search{Connector: e.connector, Table: t, Route: t.Routes[d.Home.Port], Client: d.Client, Record: new(telemetry.Access)}
	search.Identify()
	up, err := search.Dial(ctx, d.Home.Cluster)
	if err == nil {
		_ = awaitReaction(ctx, up) // some servers reset such a connection
	}
	e.connector.Target(d.Home.Port, d.Home.Cluster).NoteProbe(err == nil, err == nil && ctx.Err() == nil)
}
