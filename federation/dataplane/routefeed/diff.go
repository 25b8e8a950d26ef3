package routefeed

import (
	"bytes"
	"errors"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// errBase is returned by apply when the delta was made for another table.
var errBase = errors.New("delta is based on a table that is not the one held")

// diff returns what turns base into next. Both must be of one cluster.
func diff(base, next table.Table) *pb.Delta {
	d := &pb.Delta{Base: versionToPB(base.Version), Version: versionToPB(next.Version), PolicyAgeMs: ageToPB(next.PolicyAge), NoCallers: next.NoCallers, InstanceId: next.InstanceID}
	for name, p := range next.Peers {
		if old, ok := base.Peers[name]; !ok || !equalPeer(old, p) {
			d.Peers = append(d.Peers, peerToPB(p))
		}
	}
	for name := range base.Peers {
		if _, ok := next.Peers[name]; !ok {
			d.RemovedPeers = append(d.RemovedPeers, string(name))
		}
	}
	for _, port := range changed(base.Routes, next.Routes, table.Route.Equal) {
		d.Routes = append(d.Routes, routeToPB(next.Routes[port]))
	}
	for _, key := range changed(base.PodRoutes, next.PodRoutes, table.Route.Equal) {
		d.PodRoutes = append(d.PodRoutes, podRouteToPB(key.Pod, next.PodRoutes[key]))
	}
	for _, port := range changed(base.Served, next.Served, table.Served.Equal) {
		d.Served = append(d.Served, servedToPB(next.Served[port]))
	}
	for _, service := range changed(base.Access, next.Access, (*access.Rules).Equal) {
		d.Access = append(d.Access, accessToPB(service, next.Access[service]))
	}
	d.RemovedAccess = removed(base.Access, next.Access, serviceToPB)
	d.ServiceHealth, d.RemovedServiceHealth = diffHealth(base.ServiceHealth, next.ServiceHealth), removed(base.ServiceHealth, next.ServiceHealth, serviceToPB)
	d.RemovedRoutes, d.RemovedServed = removed(base.Routes, next.Routes, portToPB), removed(base.Served, next.Served, portToPB)
	d.RemovedPodRoutes = removed(base.PodRoutes, next.PodRoutes, podPortToPB)
	if base.Place != next.Place || base.Region != next.Region || !slices.Equal(base.Operators, next.Operators) || !maps.EqualFunc(base.Bundles, next.Bundles, bytes.Equal) ||
		base.Transit != next.Transit || !maps.Equal(base.Replicas, next.Replicas) {
		d.ReplaceRest, d.Region, d.Transit, d.Replicas = true, string(next.Region), next.Transit, replicasToPB(next.Replicas)
		d.Operators, d.Bundles, d.Place = operatorsToPB(next.Operators), bundlesToPB(next.Bundles), placeToPB(next.Place)
	}
	return d
}

func equalPeer(a, b table.Peer) bool {
	return a.Cluster == b.Cluster && a.Place == b.Place && a.Region == b.Region && a.TrustDomain == b.TrustDomain && slices.Equal(a.Gateways, b.Gateways) &&
		a.Transit == b.Transit && slices.Equal(a.Drained, b.Drained)
}

// changed lists the keys that next adds or has another value for.
func changed[K comparable, V any](base, next map[K]V, equal func(V, V) bool) []K {
	if federation.SameMap(base, next) {
		return nil
	}
	var out []K
	for key, value := range next {
		if old, ok := base[key]; !ok || !equal(old, value) {
			out = append(out, key)
		}
	}
	return out
}

func removed[K comparable, V, PB any](base, next map[K]V, toPB func(K) PB) []PB {
	if federation.SameMap(base, next) {
		return nil
	}
	var out []PB
	for key := range base {
		if _, ok := next[key]; !ok {
			out = append(out, toPB(key))
		}
	}
	return out
}

// writable copies a map that a delta changes. Others stay shared between the two tables, so
// that readers can tell by federation.SameMap that they have nothing to do.
func writable[K comparable, V any](m map[K]V, changes int) map[K]V {
	if changes == 0 {
		return m
	}
	return maps.Clone(m)
}

// apply returns base with the delta on it; base itself is not touched.
func apply(base table.Table, d *pb.Delta) (table.Table, error) {
	if versionFromPB(d.GetBase()) != base.Version {
		return base, errBase
	}
	routes, removedRoutes := d.GetRoutes(), d.GetRemovedRoutes()
	served, removedServed := d.GetServed(), d.GetRemovedServed()
	next := base
	next.Version, next.PolicyAge = versionFromPB(d.GetVersion()), ageFromPB(d.GetPolicyAgeMs())
	next.NoCallers, next.InstanceID = d.GetNoCallers(), d.GetInstanceId()
	next.Peers = writable(base.Peers, len(d.GetPeers())+len(d.GetRemovedPeers()))
	next.Routes = writable(base.Routes, len(routes)+len(removedRoutes))
	next.PodRoutes = writable(base.PodRoutes, len(d.GetPodRoutes())+len(d.GetRemovedPodRoutes()))
	next.Served = writable(base.Served, len(served)+len(removedServed))
	next.Access = writable(base.Access, len(d.GetAccess())+len(d.GetRemovedAccess()))
	for _, service := range d.GetRemovedAccess() {
		delete(next.Access, serviceFromPB(service))
	}
	fillAccess(&next, d.GetAccess())
	next.ServiceHealth = applyHealth(base.ServiceHealth, d.GetServiceHealth(), d.GetRemovedServiceHealth())
	for _, name := range d.GetRemovedPeers() {
		delete(next.Peers, federation.ClusterName(name))
	}
	for _, p := range removedRoutes {
		if port, err := portFromPB(p); err == nil {
			delete(next.Routes, port)
		}
	}
	for _, p := range d.GetRemovedPodRoutes() {
		if port, err := portFromPB(p.GetPort()); err == nil {
			delete(next.PodRoutes, table.PodPort{Port: port, Pod: podFromPB(p.GetPod())})
		}
	}
	for _, p := range removedServed {
		if port, err := portFromPB(p); err == nil {
			delete(next.Served, port)
		}
	}
	if d.GetReplaceRest() {
		next.Region, next.Transit, next.Replicas = federation.Region(d.GetRegion()), d.GetTransit(), replicasFromPB(d.GetReplicas())
		next.Operators, next.Bundles, next.Place = operatorsFromPB(d.GetOperators()), bundlesFromPB(d.GetBundles()), placeFromPB(d.GetPlace())
	}
	if err := errors.Join(fill(&next, d.GetPeers(), routes, served), fillPods(&next, d.GetPodRoutes())); err != nil {
		return base, err
	}
	return next, nil
}
