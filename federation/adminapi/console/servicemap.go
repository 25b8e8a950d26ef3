package console

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation/explain"
)

// otherClients is the node of all callers that are no exported service. No namespace has that name.
const otherClients = "(other)"

// failingFrom is the part of an edge's calls from which it counts as failing.
const failingFrom = 0.02

// serviceMap is the answer to GET /api/map.
type serviceMap struct {
	// Nodes and Edges are sorted by name, so that the same calls get the same layout.
	Nodes []mapNode `json:"nodes"`
	Edges []mapEdge `json:"edges"`
	// Services counts all that call or are called, and Namespaces are theirs.
	Services   int      `json:"services"`
	Namespaces []string `json:"namespaces"`
	// Omitted counts the edges of this view that are not shown.
	Omitted int  `json:"omitted"`
	Partial bool `json:"partial"`
	// Diagnosis is that of the service around which the map is drawn.
	Diagnosis *explain.Diagnosis `json:"diagnosis,omitempty"`
	Tone      tone               `json:"tone,omitempty"`
}

// mapNode is a service ("namespace/name"), a whole namespace, or otherClients.
type mapNode struct {
	ID string `json:"id"`
	// Services is set for a namespace.
	Services int `json:"services,omitempty"`
	// Cause is that of its gravest diagnosis, if it has one. Failing says that calls fail.
	Cause   explain.Cause `json:"cause,omitempty"`
	Failing bool          `json:"failing,omitempty"`
	Label   label         `json:"label,omitzero"`
}

// mapEdge is the sum of the pairs between two nodes, with the fields of explain.Pair.
type mapEdge struct {
	From        string   `json:"from"`
	To          string   `json:"to"`
	PerSecond   float64  `json:"perSecond"`
	Elsewhere   float64  `json:"elsewherePerSecond"`
	Open        uint32   `json:"open"`
	Failing     float64  `json:"failing"`
	MeanMS      float64  `json:"meanMs"`
	CrossRegion float64  `json:"crossRegion"`
	Regions     []string `json:"regions,omitempty"`
	// Fails says that enough of the calls fail to draw attention.
	Fails bool `json:"fails,omitempty"`

	// hops is the distance from the service around which the map is drawn.
	hops int
}

func (e *mapEdge) add(p *explain.Pair) {
	if all := e.PerSecond + p.PerSecond; all > 0 {
		mean := func(had, more float64) float64 { return (had*e.PerSecond + more*p.PerSecond) / all }
		e.Failing, e.MeanMS, e.CrossRegion = mean(e.Failing, p.Failing), mean(e.MeanMS, p.MeanMS), mean(e.CrossRegion, p.CrossRegion)
	}
	e.PerSecond, e.Elsewhere, e.Open = e.PerSecond+p.PerSecond, e.Elsewhere+p.ElsewherePerSecond, e.Open+p.Open
	e.Fails = e.Failing >= failingFrom
	e.Regions = slices.Compact(slices.Sorted(slices.Values(append(e.Regions, p.Regions...))))
}

// urgency is 0 for an edge whose calls succeed and stay in their region.
func (e *mapEdge) urgency() int {
	switch {
	case e.Fails:
		return 2
	case e.CrossRegion > 0 && e.From != otherClients:
		return 1
	}
	return 0
}

func namespaceOf(service string) string {
	namespace, _, _ := strings.Cut(service, "/")
	return namespace
}

func callerOf(p *explain.Pair) string { return cmp.Or(p.Caller, otherClients) }

// mapView chooses what a map shows: the calls around a service, those of a namespace, or all.
type mapView struct{ around, namespace string }

// edges are those of the view, the ones that matter most first.
func (v mapView) edges(pairs []explain.Pair, nodeOf func(string) string) []*mapEdge {
	up, down := hopsFrom(v.around, pairs, true), hopsFrom(v.around, pairs, false)
	byEnds := map[[2]string]*mapEdge{}
	for i := range pairs {
		p := &pairs[i]
		caller := callerOf(p)
		below, isBelow := down[caller]
		above, isAbove := up[p.Service]
		ends := [2]string{nodeOf(caller), nodeOf(p.Service)}
		switch {
		case ends[0] == ends[1], v.around != "" && !isBelow && !isAbove:
			continue
		case v.around == "" && v.namespace != "" && namespaceOf(caller) != v.namespace && namespaceOf(p.Service) != v.namespace:
			continue
		case !isBelow || isAbove && above < below:
			below = above
		}
		if byEnds[ends] == nil {
			byEnds[ends] = &mapEdge{From: ends[0], To: ends[1], hops: below}
		}
		byEnds[ends].add(p)
	}
	return slices.SortedFunc(maps.Values(byEnds), func(a, b *mapEdge) int {
		// Rates count by their order of magnitude, so that the choice does not change with every look.
		return cmp.Or(a.hops-b.hops, b.urgency()-a.urgency(), magnitude(b)-magnitude(a), cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	})
}

func magnitude(e *mapEdge) (n int) {
	for rate := e.PerSecond + e.Elsewhere; rate >= 0.3; rate /= 10 {
		n++
	}
	return n
}

// hopsFrom returns the number of calls between a service and each one that it depends on or, upstream, that depends on it.
func hopsFrom(service string, pairs []explain.Pair, upstream bool) map[string]int {
	next := map[string][]string{}
	for i := range pairs {
		from, to := callerOf(&pairs[i]), pairs[i].Service
		if upstream {
			from, to = to, from
		}
		next[from] = append(next[from], to)
	}
	hops := map[string]int{service: 0}
	for queue := []string{service}; len(queue) > 0; queue = queue[1:] {
		for _, to := range next[queue[0]] {
			if _, seen := hops[to]; !seen {
				hops[to], queue = hops[queue[0]]+1, append(queue, to)
			}
		}
	}
	return hops
}
