package export

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// anotherStays says whether another export serves, and has found no sign of data. One that has yet to look may be giving way
// to this one, and both would close.
func anotherStays(view *reconcile.View, name federation.ServiceName) bool {
	return slices.ContainsFunc(view.Exports[name], func(e federation.Export) bool {
		return e.Cluster != view.Self && !e.IsStandby() && e.Properties != nil && e.Properties.Storage == federation.StorageNone
	})
}

// callsGoElsewhere says whether another cluster is known to serve a service, and this cluster is known not to.
func callsGoElsewhere(view *reconcile.View, export *federation.Export) (elsewhere bool) {
	for p := range export.CarriedPorts() {
		servers := serversOf(view, p.Of(export.Service))
		if slices.Contains(servers, view.Self) {
			return false
		}
		elsewhere = elsewhere || len(servers) > 0
	}
	return elsewhere
}

// serversOf lists the clusters that get a port's calls. It is empty if several could, and no policy or caller tells which does.
func serversOf(view *reconcile.View, port federation.ServicePort) []federation.ClusterName {
	decision := view.Decisions[port]
	clusters := func(wanted func(routing.Candidate) bool) (out []federation.ClusterName) {
		for _, c := range decision.Candidates {
			// An operator that has just started, as in an upgrade, has yet to hear of the other clusters' pods.
			if c.In && (c.Ready > 0 || !c.HealthKnown) && !c.LastResort && !c.Left && wanted(c) {
				out = append(out, c.Cluster)
			}
		}
		return out
	}
	able := clusters(func(routing.Candidate) bool { return true })
	switch rules := decision.Ruling.Rules(); {
	case !slices.Contains(able, view.Self), len(rules.Callers) > 0: // with callers, this cluster's route says nothing of the others'
		return able
	case rules.Sets(federation.SettingOrder), len(rules.Near) > 0:
		return clusters(func(c routing.Candidate) bool { return c.Share > 0 })
	}
	var servers []federation.ClusterName
	for caller := range view.Presence {
		if view.Presence[caller].Rates.Ports[port] > 0 {
			servers = append(servers, nearest(view.Legs, caller, able)...)
		}
	}
	return servers
}

// nearest returns the cluster that a caller takes by default, or all of them if a round trip is unknown.
func nearest(links []federation.Leg, caller federation.ClusterName, clusters []federation.ClusterName) []federation.ClusterName {
	if slices.Contains(clusters, caller) {
		return []federation.ClusterName{caller}
	}
	roundTrips := map[federation.ClusterName]time.Duration{}
	for i := range links {
		if l := &links[i]; l.From == caller {
			roundTrips[l.To] = l.RTT
		}
	}
	best := slices.MinFunc(clusters, func(a, b federation.ClusterName) int { return cmp.Compare(roundTrips[a], roundTrips[b]) })
	if roundTrips[best] == 0 {
		return clusters
	}
	return []federation.ClusterName{best}
}
