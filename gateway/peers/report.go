package peers

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// Report adds the paths, and the clusters that reach this gateway, to a report.
func (p *Planner) Report(r *table.GatewayReport) {
	r.Callers = callingClusters(p.deps.Ingress.Callers())
	views := p.deps.Paths.Views()
	r.Paths, r.Relayed = make([]table.PathReport, 0, len(views)), relayedPaths(views)
	for _, v := range views {
		if v.Via != "" {
			continue
		}
		r.Paths = append(r.Paths, table.PathReport{
			Cluster: v.Cluster, Address: v.Address, State: v.State, RTT: v.RTT, Silence: v.Silence,
			Refused: v.Refused, Cause: v.Cause, Jitter: v.Jitter, Loss: v.Loss,
			Hung: v.Hung, Unheard: v.Unheard, Draining: v.Draining, Degraded: v.Degraded, RecentLoss: v.RecentLoss, Lag: p.deps.Paths.Lag(v.Key),
		})
		if v.Trust != "" {
			if r.TrustErrors == nil {
				r.TrustErrors = map[federation.ClusterName]string{}
			}
			r.TrustErrors[v.Cluster] = v.Trust
		}
	}
}

// relayedPaths reports the relayed paths that are up.
func relayedPaths(views []tunnel.View) (out []table.RelayedPath) {
	for _, v := range views {
		if v.Via != "" && v.State == table.PathUp {
			out = append(out, table.RelayedPath{Cluster: v.Cluster, Via: v.Via, RTT: v.RTT})
		}
	}
	return out
}
