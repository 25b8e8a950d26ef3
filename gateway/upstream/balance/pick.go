package balance

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Candidate is one place to try.
type Candidate struct {
	Cluster federation.ClusterName
	// Gateway is the peer gateway; its zero value with Local set means that the
	// cluster is our own and its endpoints are dialled directly.
	Gateway federation.GatewayAddress
	Local   bool
	// Via is the cluster that relays the path to Gateway; empty is none.
	Via federation.ClusterName
	// LastResort is set when only the lack of anything better justifies the try.
	LastResort bool
}

// Path is what is known of one peer gateway.
type Path struct {
	State    table.PathState
	Draining bool
	Suspect  bool // it is up, but its answers are overdue
	Full     bool // it has lately refused somebody because it has no room itself
	InFlight int
	// Degraded says that it is up and carries badly. A path within Better is clearly better then.
	Degraded        bool
	Quality, Better Quality
	LastLate        LastLate
}

// Input is what a pick depends on.
type Input struct {
	Self  federation.ClusterName
	Route table.Route
	Peers map[federation.ClusterName]table.Peer
	// Path tells the state of a peer gateway.
	Path func(federation.ClusterName, federation.GatewayAddress) Path
	// Relayed lists the paths to a cluster that lead through a relay and that the port's bytes may take; nil is none.
	Relayed func(federation.ServicePort, federation.ClusterName) []RelayedPath
	// Takes says whether a target takes its turn for this Call to the route's port; nil is
	// always. One that does not goes behind those that do.
	Takes func(federation.ServicePort, federation.ClusterName, degraded.Turn, degraded.Kind) bool
	Call  degraded.Kind
	// Fails says whether most of a target's calls fail or get no answer; nil is never.
	Fails func(federation.ServicePort, federation.ClusterName) bool
	// Random returns a number in [0, n).
	Random func(n uint64) uint64
	// Client decides the order of the clusters where the route has Affinity; invalid is unknown.
	Client netip.Addr
	// Session is the key of a user's session, which decides that order in place of Client; 0 is none. Pinned is the cluster that
	// has had the session. It keeps it against the others of its tier, for as long as it has a share.
	Session uint64
	Pinned  federation.ClusterName

	turn draw
	// passedFailing says that a failing target has passed the call on, so that a last resort may get it.
	passedFailing bool
}

// The ranks of a candidate, best first. Within a rank the tiers decide.
const (
	usable     = iota
	passing    // it would rather pass this call on, but is no worse than the held ones
	held       // its failures or its load are against it, for this service, or its path is degraded
	suspect    // its answers are overdue; a client with affinity stays with its cluster all the same
	lastResort // the table doubts it, our own evidence does not
	failing    // most of its calls fail, and it would pass this one on
	failsCheck // all its pods fail their health check
	down       // our own evidence is against the way to it
	downLastResort
	ranks
)

// Order lists all candidates of a route, best first.
func Order(in Input) []Candidate {
	var all []ranked
	turn := degraded.Own
	for _, target := range in.turns() {
		gateways := in.gateways(target, turn)
		all = append(all, gateways...)
		if slices.ContainsFunc(gateways, func(r ranked) bool {
			return (r.rank == usable || r.rank == lastResort && target.Share > 0 && target.LastResort) && !r.path.Degraded
		}) {
			turn = degraded.Fallback
		} else if turn == degraded.Own {
			turn = degraded.Instead
		}
	}
	slices.SortStableFunc(all, func(a, b ranked) int { return cmp.Compare(a.rank, b.rank) })
	if in.leavesDegraded() {
		holdDegraded(all)
		slices.SortStableFunc(all, func(a, b ranked) int { return cmp.Compare(a.rank, b.rank) })
	}
	out := slices.Grow([]Candidate(nil), len(all))
	for _, r := range all {
		out = append(out, r.Candidate)
	}
	return out
}

// shuffle orders a tier's targets at random, each time the next one with a
// probability in proportion to its weight.
func shuffle(targets []table.Target, random func(uint64) uint64) []table.Target {
	rest := slices.Clone(targets)
	for i := range rest {
		var sum uint64
		for _, t := range rest[i:] {
			sum += weight(t)
		}
		r := random(sum)
		for j := i; j < len(rest); j++ {
			if w := weight(rest[j]); r >= w {
				r -= w
				continue
			}
			chosen := rest[j]
			rest = slices.Insert(slices.Delete(rest, j, j+1), i, chosen)
			break
		}
	}
	return rest
}

func weight(t table.Target) uint64 { return uint64(max(t.Weight, 1)) }

type ranked struct {
	Candidate
	rank, health, load int
	path               Path
}

// gateways lists one target's gateways: those up first, then unknown ones, then
// degraded ones, then full ones, then draining ones, then suspect ones; least streams in flight first, and from a random start where equal.
func (in *Input) gateways(target table.Target, turn degraded.Turn) []ranked {
	rank := usable
	if target.LastResort {
		rank = lastResort
	}
	switch {
	case target.LastResort && target.Failing && target.Share == 0:
		rank = failsCheck
	case target.LastResort && (in.Fails == nil || target.Share == 0 && !in.passedFailing): // no call is meant for it
	case in.takesTurn(target, turn):
	case target.LastResort && target.Share == 0, in.hasLastResort() && in.Fails != nil && in.Fails(in.Route.Port, target.Cluster):
		rank, in.passedFailing = failing, true
	case target.LastResort:
	case turn != degraded.Fallback && in.ask(target.Cluster, degraded.Fallback):
		rank = passing
	default:
		rank = held
	}
	if target.Cluster == in.Self {
		return []ranked{{Candidate: Candidate{Cluster: in.Self, Local: true, LastResort: target.LastResort}, rank: rank, path: Path{State: table.PathUp}}}
	}
	gateways := in.Peers[target.Cluster].Gateways
	if len(gateways) == 0 {
		return nil
	}
	start := int(in.Random(uint64(len(gateways)))) //nolint:gosec // less than MaxGatewaysPerCluster
	var rs []ranked
	for i := range gateways {
		g := gateways[(start+i)%len(gateways)]
		path := in.path(target.Cluster, g)
		r := ranked{Candidate: Candidate{Cluster: target.Cluster, Gateway: g, LastResort: target.LastResort},
			rank: rank, health: health(path), load: path.InFlight, path: path}
		if in.avoids(path) {
			r.rank = max(r.rank, suspect)
		}
		if path.State == table.PathDown {
			r.rank, r.LastResort = down, true
			if target.LastResort {
				r.rank = downLastResort
			}
		}
		rs = append(rs, r)
	}
	slices.SortStableFunc(rs, func(a, b ranked) int {
		return cmp.Or(cmp.Compare(a.health, b.health), cmp.Compare(a.load, b.load))
	})
	if !slices.ContainsFunc(rs, func(r ranked) bool { return r.rank < down }) {
		return append(in.relayed(target.Cluster, max(rank, lastResort)), rs...)
	}
	return rs
}

func (in *Input) hasLastResort() bool {
	return slices.ContainsFunc(in.Route.Tiers, func(tier table.Tier) bool {
		return slices.ContainsFunc(tier.Targets, func(t table.Target) bool { return t.LastResort })
	})
}

// path is that to a peer gateway. One in a drained zone counts as one that is going.
func (in *Input) path(c federation.ClusterName, g federation.GatewayAddress) Path {
	p := in.Path(c, g)
	p.Draining = p.Draining || g.Zone != "" && slices.Contains(in.Peers[c].Drained, g.Instance)
	return p
}

// avoids says whether a suspect path sends the client to another cluster.
func (in *Input) avoids(p Path) bool { return p.Suspect && !in.Route.Affinity }

func health(p Path) int {
	switch {
	case p.Suspect:
		return 5
	case p.Draining:
		return 4
	case p.Full:
		return 3
	case p.Degraded:
		return 2
	case p.State == table.PathUp:
		return 0
	default:
		return 1
	}
}

// leavesDegraded says whether a degraded path may send the client to another cluster.
func (in *Input) leavesDegraded() bool { return !in.Route.Affinity && !in.Route.Degraded.Off }

// turns lists a route's targets in the order in which they are tried: the one whose turn it
// is by the shares, then the tiers.
func (in *Input) turns() []table.Target {
	if !in.turn.made {
		in.turn.number = in.Random(whole)
	}
	first := in.pick()
	var out []table.Target
	if first != nil {
		out = append(out, *first)
	}
	for _, tier := range in.Route.Tiers {
		for _, target := range in.order(tier.Targets) {
			if first == nil || target.Cluster != first.Cluster {
				out = append(out, target)
			}
		}
	}
	return out
}

// sameDistance is by how much the round trips of relayed paths may differ for their load to decide.
const sameDistance = 5 * time.Millisecond

// relayed ranks the relayed paths to a cluster that no direct path leads to. They are last resorts, the nearest first.
func (in *Input) relayed(c federation.ClusterName, rank int) (rs []ranked) {
	if in.Relayed == nil {
		return nil
	}
	var nearest time.Duration
	for _, p := range in.Relayed(in.Route.Port, c) {
		if p.State == table.PathDown {
			continue
		}
		if rtt := p.Quality.RTT; rtt > 0 && (nearest == 0 || rtt < nearest) {
			nearest = rtt
		}
		rs = append(rs, ranked{Candidate: Candidate{Cluster: c, Gateway: p.Gateway, Via: p.Via, LastResort: true}, rank: rank, health: health(p.Path), load: p.InFlight, path: p.Path})
	}
	distance := func(r ranked) time.Duration { return max(r.path.Quality.RTT, nearest+sameDistance) }
	slices.SortStableFunc(rs, func(a, b ranked) int {
		return cmp.Or(cmp.Compare(a.health, b.health), cmp.Compare(distance(a), distance(b)), cmp.Compare(a.load, b.load))
	})
	return rs
}

// RelayedPath leads to a peer gateway through another cluster.
type RelayedPath struct {
	Gateway federation.GatewayAddress
	Via     federation.ClusterName
	Path
}

// Pick chooses the target that a new connection goes to first, by the targets' shares; r is
// a random number. Nil is a route whose table tells no shares. It allocates nothing.
func Pick(route *table.Route, r uint64) *table.Target {
	at := uint16(r % whole) //nolint:gosec // less than whole
	for i := range route.Tiers {
		targets := route.Tiers[i].Targets
		for j := range targets {
			if at < targets[j].Share {
				return &targets[j]
			}
			at -= targets[j].Share
		}
	}
	return nil
}

// whole is what the shares of a route add up to.
const whole = 1000
