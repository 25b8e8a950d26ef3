package console

import (
	"cmp"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// serviceSummary sums up all imported services. A service counts once, by its most urgent port.
type serviceSummary struct {
	Total      int                    `json:"total"`
	States     map[routeState]int     `json:"states"`
	Objectives map[objectiveState]int `json:"objectives"`
	// MovedFrom and MovedTo are the ends of the services in the state Moved, the most frequent first.
	MovedFrom []departure         `json:"movedFrom"`
	MovedTo   []federation.Region `json:"movedTo"`
	// Urgent are the first ports of the list of all.
	Urgent []port `json:"urgent"`
}

// departure is a region that traffic has left, and why.
type departure struct {
	Region federation.Region `json:"region"`
	Why    string            `json:"why"`
}

// summarize takes ports in the order of their urgency.
func summarize(ports []port) serviceSummary {
	s := serviceSummary{States: map[routeState]int{}, Objectives: map[objectiveState]int{}, Urgent: first(ports, overviewServices)}
	counted, from, to := map[string]bool{}, map[departure]int{}, map[federation.Region]int{}
	for _, p := range ports {
		if counted[p.Service] {
			continue
		}
		counted[p.Service] = true
		s.Total++
		s.States[p.State]++
		s.Objectives[p.Objectives.State]++
		if p.State == routeMoved {
			from[departure{p.From.Region, p.Why}]++
			to[p.To.Region]++
		}
	}
	s.MovedFrom = slices.SortedFunc(maps.Keys(from), func(a, b departure) int {
		return cmp.Or(cmp.Compare(from[b], from[a]), cmp.Compare(a.Region, b.Region), cmp.Compare(a.Why, b.Why))
	})
	s.MovedTo = slices.SortedFunc(maps.Keys(to), func(a, b federation.Region) int { return cmp.Or(cmp.Compare(to[b], to[a]), cmp.Compare(a, b)) })
	return s
}
