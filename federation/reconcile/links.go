package reconcile

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
)

// ownLinks are the links from our cluster, by the peer's name. Of several gateways the nearest that
// answers counts, as in verdicts.
func ownLinks(r *round, paths map[federation.ClusterName][]table.PathReport) []federation.Leg {
	var out []federation.Leg
	for name := range r.stored.Members {
		if reports := paths[name]; name != r.self && len(reports) > 0 {
			out = append(out, link(r.self, name, reports))
		}
	}
	slices.SortFunc(out, compareLinks)
	return out
}

// link sums up our gateways' paths to one peer. A link that is up has the age of its last answer; one that
// is down is current.
func link(from, to federation.ClusterName, paths []table.PathReport) federation.Leg {
	l := federation.Leg{From: from, To: to, Down: true}
	silence := time.Duration(-1)
	for _, p := range paths {
		up := p.State == table.PathUp && p.Silence <= liveness.ProofMaxAge
		l.Up, l.Down = l.Up || up, l.Down && p.State == table.PathDown
		l.Unheard = l.Unheard || p.Unheard
		if up && (silence < 0 || p.Silence < silence) {
			silence = p.Silence
		}
		if up && p.RTT > 0 && (l.RTT == 0 || p.RTT < l.RTT) {
			l.RTT, l.Jitter, l.Loss = p.RTT, p.Jitter, p.Loss
		}
	}
	l.Age, l.Unheard = max(0, silence), l.Unheard && l.Down
	return l
}

// matrixEvery is how often the matrix is put together: round trips change slowly. That of a
// large federation has 62,000 links among 250 clusters, and only people read it.
const (
	matrixEvery      = 2 * time.Second
	largeMatrixEvery = 10 * time.Second
	largeFederation  = 64
)

// matrix is all links between clusters as they were known a moment ago.
type matrix struct {
	links []federation.Leg
	made  time.Duration // 0 is never
}

// refresh makes the matrix of so many clusters anew when it is old.
func (m *matrix) refresh(now time.Duration, clusters int, build func() []federation.Leg) {
	every := matrixEvery
	if clusters > largeFederation {
		every = largeMatrixEvery
	}
	if m.made == 0 || now-m.made >= every {
		m.links, m.made = build(), max(now, 1)
	}
}

// allLinks are ours, those that peers have reported, and estimates for the pairs that nobody measures,
// sorted by both ends. Peers' reports of our own links are left out, and so are the links of non-members.
func allLinks(self federation.ClusterName, members map[federation.ClusterName]federation.Member, own []federation.Leg, peers Peers) []federation.Leg {
	grid := newLinkGrid(members)
	for _, l := range own {
		grid.put(l)
	}
	if peers.Links != nil {
		for _, l := range peers.Links() {
			if l.From != self {
				grid.put(l)
			}
		}
	}
	if peers.Estimate != nil {
		grid.estimate(peers.Estimate)
	}
	return slices.DeleteFunc(grid.cells, func(l federation.Leg) bool { return l.From == "" })
}

// linkGrid has a cell for each directed pair of members, in the order of compareLinks, so that 62,000
// links need neither a map nor sorting. The cell of an unknown link is zero.
type linkGrid struct {
	names []federation.ClusterName
	index map[federation.ClusterName]int // in names
	cells []federation.Leg
}

func newLinkGrid(members map[federation.ClusterName]federation.Member) linkGrid {
	n := len(members)
	g := linkGrid{names: slices.Sorted(maps.Keys(members)), index: make(map[federation.ClusterName]int, n), cells: make([]federation.Leg, n*n)}
	for i, name := range g.names {
		g.index[name] = i
	}
	return g
}

// put stores a link between two members, and ignores any other.
func (g linkGrid) put(l federation.Leg) {
	from, fromMember := g.index[l.From]
	if to, toMember := g.index[l.To]; fromMember && toMember {
		g.cells[from*len(g.names)+to] = l
	}
}

// estimate fills in the round trips that are not measured, except of links that are down.
func (g linkGrid) estimate(between func(from, to federation.ClusterName) (time.Duration, bool)) {
	for i := range g.cells {
		l, from, to := &g.cells[i], g.names[i/len(g.names)], g.names[i%len(g.names)]
		if from == to || l.RTT != 0 || l.Down {
			continue
		}
		if rtt, ok := between(from, to); ok {
			l.From, l.To, l.RTT, l.Estimated = from, to, rtt, true
		}
	}
}

func compareLinks(a, b federation.Leg) int {
	return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
}
