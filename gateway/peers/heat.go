package peers

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// heat tells the paths what traffic wants them for. The caller holds mu.
func (p *Planner) heat() {
	states := p.deps.Paths.States()
	for _, c := range p.deps.Paths.Degraded() {
		states[c] = table.PathDown // its traffic may go to the next tier, so the one behind that is spare
	}
	t := p.deps.Table()
	p.heated = heatOf(t, states)
	for name, peer := range t.Peers {
		if peer.Transit && len(t.Routes)+len(t.PodRoutes) > 0 { // traffic may have to pass there next
			p.heated[name] = max(p.heated[name], tunnel.Spare)
		}
	}
	p.deps.Paths.Heat(p.heated)
}

// heatOf finds each route's clusters hot up to the first tier that can be reached: where
// traffic goes now, and where it would go if it came back. Those behind it are spare, up
// to the next one that can be reached: where traffic would go next. A path without a
// verdict counts as one that can be reached, for it will have one in a moment.
func heatOf(t *table.Table, states map[federation.ClusterName]table.PathState) map[federation.ClusterName]tunnel.Heat {
	out := map[federation.ClusterName]tunnel.Heat{}
	for _, route := range t.Routes {
		heat := tunnel.Hot
		for _, tier := range route.Tiers {
			reached := false
			for _, target := range tier.Targets {
				out[target.Cluster] = max(out[target.Cluster], heat)
				state, known := states[target.Cluster]
				alive := target.Cluster == t.Self || known && state != table.PathDown
				reached = reached || alive && !target.LastResort
			}
			if !reached {
				continue
			}
			if heat == tunnel.Spare {
				break
			}
			heat = tunnel.Spare
		}
	}
	for key, route := range t.PodRoutes {
		if len(route.Tiers) > 0 {
			out[key.Pod.Cluster] = tunnel.Hot // its clients have no other way
		}
	}
	return out
}
