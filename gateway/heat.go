package gateway

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// heat tells the paths what traffic wants them for. A table and paths that change at the
// same moment take turns, so that the last word is said with the last state in view.
func (g *Gateway) heat() {
	g.heating.Lock()
	defer g.heating.Unlock()
	states := g.paths.States()
	for _, c := range g.paths.Degraded() {
		states[c] = table.PathDown // its traffic may go to the next tier, so the one behind that is spare
	}
	t := g.Table()
	g.heated = heatOf(t, states)
	for name, peer := range t.Peers {
		if peer.Transit && len(t.Routes)+len(t.PodRoutes) > 0 { // traffic may have to pass there next
			g.heated[name] = max(g.heated[name], tunnel.Spare)
		}
	}
	g.paths.Heat(g.heated)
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
