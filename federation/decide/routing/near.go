package routing

import (
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// nearMap says, for each imported service with Rules.Near, which of its exporters are near its dependencies. It is never
// changed once it is made. The zero value is that of a federation in which no policy has the list.
type nearMap struct {
	// groups are the followers and all that they depend on, each after its dependencies.
	groups   []*nearGroup
	services map[federation.ServiceName]*placement
	// book, exports, egress and holds are the inputs that it was made from.
	book    *rulebook
	exports map[federation.ServiceName][]federation.Export
	egress  map[federation.ServicePort]EgressPort
	holds   federation.Holds
}

// update returns the map of this moment, and the services of which it may say something else than n. It looks again only
// at what has changed, so news must name every port with another health record.
func (n nearMap) update(in *Inputs, g *ground, news News, now time.Duration) (next nearMap, changed []federation.ServiceName) {
	if g.book.follows == 0 {
		return nearMap{}, slices.Collect(maps.Keys(n.services))
	}
	next = nearMap{groups: n.groups, services: n.services, book: g.book, exports: in.Exports, egress: in.Egress, holds: in.Holds}
	regrouped := n.book != g.book || !federation.SameMap(n.exports, in.Exports) || !federation.SameMap(n.egress, in.Egress) || !federation.SameMap(n.holds, in.Holds)
	if regrouped {
		next.groups, next.services = nearGroups(in, g.book), make(map[federation.ServiceName]*placement, len(n.services))
	}
	stale := map[federation.ServiceName]bool{}
	for _, port := range news.Ports {
		stale[port.Service] = true
	}
	renewed, w := map[federation.ServiceName]bool{}, &weighing{in: in, ground: g, now: now}
	for _, group := range next.groups {
		outdated := func(service federation.ServiceName) bool {
			f := n.services[service]
			return f == nil || stale[service] || f.due > 0 && f.due <= now || regrouped && !f.madeFrom(in, g.book, group)
		}
		if !news.All && !slices.ContainsFunc(group.members, outdated) && !slices.ContainsFunc(group.needs, func(s federation.ServiceName) bool { return renewed[s] }) {
			for i := 0; regrouped && i < len(group.members); i++ {
				next.services[group.members[i]] = n.services[group.members[i]]
			}
			continue
		}
		if federation.SameMap(next.services, n.services) {
			next.services = maps.Clone(n.services)
		}
		next.locate(group, n, w)
		for _, service := range group.members {
			was, is := n.services[service], next.services[service]
			if renewed[service] = was == nil || !was.ruling.same(is.ruling) || !slices.Equal(was.exporters, is.exporters); renewed[service] {
				changed = append(changed, service)
			}
		}
	}
	return next, changed
}

// locate makes the placements of a group's members. The members are near or apart together, judged by where each of them
// would go on its own, so that none of them waits for another.
func (n nearMap) locate(group *nearGroup, was nearMap, w *weighing) {
	needs, now := group.needs, w.now
	if len(group.members) > 1 {
		needs = slices.Concat(group.members, needs)
	}
	for _, service := range group.members {
		f := w.place(service, group, was.services[service])
		if n.services[service] = f; len(group.members) > 1 {
			f.sortChoices()
		}
	}
	if len(needs) > 0 {
		dependencies, localities := make([]*placement, len(needs)), map[federation.ClusterName]locality{}
		for i, service := range needs {
			dependencies[i] = n.services[service]
		}
		for _, service := range group.members {
			for i := range n.services[service].exporters {
				o := &n.services[service].exporters[i]
				if _, known := localities[o.cluster]; !known {
					localities[o.cluster] = localityOf(o.cluster, w.ground.sites[o.cluster], dependencies, now)
				}
			}
		}
		for _, service := range group.members {
			n.services[service].follow(localities, was.services[service], now)
		}
	}
	for i := 0; group.followed && i < len(group.members); i++ {
		n.services[group.members[i]].sortChoices()
	}
}

// closeness is how a cluster stands to a service's dependencies. Smaller is better.
type closeness uint8

const (
	together closeness = iota
	arriving           // the calls to a dependency are on their way back to its region
	apart
)

// locality is how one cluster stands to all dependencies of a service.
type locality struct {
	closeness closeness
	// cause is the dependency that decides it.
	cause Apart
	// abrupt says that the dependency's calls have left the region at once. Otherwise they take the time ramp.
	abrupt bool
	ramp   time.Duration
	// back is when the calls to all dependencies are back in the region; 0 is that they never left, or are not about to return.
	back time.Duration
}

func localityOf(cluster federation.ClusterName, s site, dependencies []*placement, now time.Duration) (worst locality) {
	for _, f := range dependencies {
		t := f.localityOf(cluster, s, now)
		back := max(worst.back, t.back)
		if worst.closeness == apart && worst.back == 0 || t.closeness == apart && t.back == 0 {
			back = 0
		}
		if t.closeness > worst.closeness || t.abrupt && !worst.abrupt {
			worst = t
		}
		worst.back = back
	}
	return worst
}
