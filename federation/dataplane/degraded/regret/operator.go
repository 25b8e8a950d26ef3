package regret

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

// operator is a model of the route feed, without its delay of up to a quarter of a second.
type operator struct{}

// relay gives each gateway the sum of the others' counts.
func (operator) relay(now time.Duration, gateways []gateway) {
	own := make([][]degraded.Count, len(gateways))
	for target := range slices.Backward(gateways[0].targets) {
		var sum []degraded.Count
		for i, g := range gateways {
			own[i] = g.targets[target].Counts(now)
			for _, n := range own[i] {
				sum = degraded.AddCount(sum, n)
			}
		}
		for i, g := range gateways {
			others := slices.Clone(sum)
			for _, n := range own[i] {
				n.Calls = -n.Calls
				others = degraded.AddCount(others, n)
			}
			g.targets[target].Pool(now, others)
		}
	}
}
