package routing

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// ground is what the decisions on all services have in common, worked out once.
type ground struct {
	book  *rulebook
	sites map[federation.ClusterName]site
	far   distances
	near  nearMap
	// region is our own cluster's.
	region federation.Region
	// caller is where our own cluster stands by attestation.
	caller   federation.Location
	attested bool
}

// site is a cluster as decisions see it: only what can change them, so that two are equal
// if no decision needs to be made again.
type site struct {
	region federation.Region
	near   near
	// rank is its region's by distance, from 0.
	rank uint32
	// distance is the region's, told only while a policy bounds it; 0 is unmeasured.
	distance time.Duration
	kind     federation.VerdictKind
	quorum   bool
	location federation.Location
	attested bool
}

// near is how much a cluster has in common with ours; smaller is nearer.
type near uint8

const (
	ownCluster near = iota
	ownZone
	ownRegion
	elsewhere
)

func survey(in *Inputs, far distances, book *rulebook) ground {
	g := ground{book: book.of(in.Policies), sites: make(map[federation.ClusterName]site, len(in.Members)), far: far}
	g.caller, g.attested = in.Locations[in.Self]
	ranks, home := far.ranks(in.Members), in.Members[in.Self]
	g.region = home.Region
	for name, m := range in.Members {
		s := site{region: m.Region, near: nearness(name == in.Self, home, m), rank: ranks[m.Region], kind: federation.Reachable}
		if name != in.Self {
			v := in.Verdicts[name]
			s.kind, s.quorum = v.Kind, v.Quorum()
		}
		if g.book.bounds > 0 && s.near == elsewhere {
			s.distance = far[m.Region].held
		}
		s.location, s.attested = in.Locations[name]
		g.sites[name] = s
	}
	return g
}

func nearness(self bool, home, m federation.Member) near {
	switch {
	case self:
		return ownCluster
	case home.Region == "" || m.Region != home.Region:
		return elsewhere
	case home.Zone != "" && m.Zone == home.Zone:
		return ownZone
	}
	return ownRegion
}

// place is where a cluster stands among the targets: smaller is better, equal is one tier.
type place struct {
	// standby says that the policy's weights give it no share. Nearness never puts it before a cluster that has one.
	standby bool
	// apart is by how much it is less close to the service's dependencies than the best cluster that may take connections.
	apart  closeness
	listed uint32 // position in the policy's order; regions that it does not list come last
	near   near
	// distance is the region's rank by round trip.
	distance uint32
	// weighted is the position among the cluster weights, from 1: each such cluster is a tier.
	weighted int
}

// compare is the one order of places, for our own cluster's calls and for those of a follower's exporter.
func (p place) compare(o place) int {
	return cmp.Or(compareBools(p.standby, o.standby), cmp.Compare(p.apart, o.apart), cmp.Compare(p.listed, o.listed), cmp.Compare(p.near, o.near), cmp.Compare(p.distance, o.distance), cmp.Compare(p.weighted, o.weighted))
}

// placed puts a site into the order that rules ask for. Weighted regions are all listed
// first: what one of them cannot take goes to the nearest other one.
func placed(cluster federation.ClusterName, s site, rules *federation.Rules) place {
	p := place{near: s.near, distance: s.rank}
	switch {
	case len(rules.Weights) > 0:
		p.standby = weightOf(rules.Weights, s.region) == 0
	case len(rules.ClusterWeights) > 0:
		p.weighted = 1 + slices.IndexFunc(rules.ClusterWeights, func(w federation.ClusterWeight) bool { return w.Cluster == cluster && w.Weight > 0 })
		p.standby = p.weighted == 0
	case len(rules.Regions) > 0:
		p.listed = position(rules.Regions, s.region)
	case len(rules.Clusters) > 0:
		p.listed = position(rules.Clusters, cluster)
	}
	return p
}

// position is a name's in an order. Those that it does not list come last.
func position[T comparable](order []T, name T) uint32 {
	i := slices.Index(order, name)
	if i < 0 {
		i = len(order)
	}
	return uint32(i) //nolint:gosec // a position
}

func weightOf(weights []federation.RegionWeight, r federation.Region) uint32 {
	for _, w := range weights {
		if w.Region == r {
			return w.Weight
		}
	}
	return 0
}
