package transit

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

const (
	// MaxPaths bounds the relayed paths of one gateway.
	MaxPaths = 128
	// relaysPerRoute is how many of the nearest relays that a route's residencies allow get a path to its target.
	relaysPerRoute = 3
	// linger is how long a path stays after it was last needed, so that a link that flaps finds it ready.
	linger = 30 * time.Second
)

// Planner decides which relayed paths a gateway keeps. The zero value has none.
type Planner struct {
	needed map[tunnel.Key]time.Duration // when last
}

// Keys are the paths to keep.
func (p *Planner) Keys() []tunnel.Key { return slices.Collect(maps.Keys(p.needed)) }

// Update looks at the direct paths, and says whether Keys has changed. Only the targets that traffic goes to, or would
// go to next, get relayed paths. now is a monotonic clock.
func (p *Planner) Update(t *table.Table, paths *tunnel.Set, heat map[federation.ClusterName]tunnel.Heat, now time.Duration) (changed bool) {
	before := len(p.needed)
	maps.DeleteFunc(p.needed, func(k tunnel.Key, at time.Duration) bool {
		registered := func(g federation.GatewayAddress) bool { return g.Instance == k.Instance && g.Address == k.Address }
		return now-at > linger || !t.Peers[k.Via].Transit || !slices.ContainsFunc(t.Peers[k.Cluster].Gateways, registered)
	})
	changed = len(p.needed) != before
	for _, hop := range hops(t, paths, heat) {
		for _, g := range t.Peers[hop.target].Gateways {
			k := tunnel.KeyOf(hop.target, g)
			k.Via = hop.via
			_, has := p.needed[k]
			if !has && len(p.needed) >= MaxPaths {
				continue
			}
			if p.needed == nil {
				p.needed = map[tunnel.Key]time.Duration{}
			}
			p.needed[k], changed = now, changed || !has
		}
	}
	return changed
}

// hop is a relay for a target.
type hop struct{ target, via federation.ClusterName }

// hops are those that the routes need now, for the hottest targets first.
func hops(t *table.Table, paths *tunnel.Set, heat map[federation.ClusterName]tunnel.Heat) []hop {
	relays := nearestRelays(t, paths)
	if len(relays) == 0 {
		return nil
	}
	cut := map[federation.ClusterName]bool{}
	for name, peer := range t.Peers {
		if heat[name] != tunnel.Cold && len(direct(paths, peer)) == 0 {
			cut[name] = true
		}
	}
	if len(cut) == 0 {
		return nil
	}
	found := map[hop]bool{}
	add := func(route table.Route) {
		for _, tier := range route.Tiers {
			for _, target := range tier.Targets {
				if cut[target.Cluster] {
					for _, via := range allowed(relays, route.Residencies) {
						found[hop{target.Cluster, via}] = true
					}
				}
			}
		}
	}
	for _, route := range t.Routes {
		add(route)
	}
	for _, route := range t.PodRoutes {
		add(route)
	}
	return slices.SortedFunc(maps.Keys(found), func(a, b hop) int {
		return cmp.Or(cmp.Compare(heat[b.target], heat[a.target]), cmp.Compare(a.target, b.target), cmp.Compare(a.via, b.via))
	})
}

// nearestRelays are the peers that relay and that a direct path leads to, by round trip.
func nearestRelays(t *table.Table, paths *tunnel.Set) (relays []table.Peer) {
	rtt := map[federation.ClusterName]time.Duration{}
	for name, peer := range t.Peers {
		if !peer.Transit {
			continue
		}
		if working := direct(paths, peer); len(working) > 0 {
			relays, rtt[name] = append(relays, peer), cmp.Or(working[0].RTT(), math.MaxInt64)
		}
	}
	slices.SortFunc(relays, func(a, b table.Peer) int {
		return cmp.Or(cmp.Compare(rtt[a.Cluster], rtt[b.Cluster]), cmp.Compare(a.Cluster, b.Cluster))
	})
	return relays
}

// allowed are the first of the relays that all residencies allow.
func allowed(relays []table.Peer, residencies []table.BoundResidency) (out []federation.ClusterName) {
	for _, relay := range relays {
		forbids := func(r table.BoundResidency) bool {
			_, ok := r.Permits(relay.Place.Location, relay.Place.Attested)
			return !ok
		}
		if len(out) < relaysPerRoute && !slices.ContainsFunc(residencies, forbids) {
			out = append(out, relay.Cluster)
		}
	}
	return out
}
