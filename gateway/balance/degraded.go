package balance

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/table"
)

// Quality is how a network path carries. The zero value is that of our own cluster.
type Quality struct {
	// Late is the part of its probes that may be late, in thousandths.
	Late uint16
	RTT  time.Duration
}

// leavesDegraded says whether a degraded path may send the client to another cluster.
func (in *Input) leavesDegraded() bool { return !in.Route.Affinity && !in.Route.Degraded.Off }

// holdDegraded holds back each usable candidate with a degraded path if a later one is clearly better, and
// with it those in between, which are not. all is sorted by rank.
func holdDegraded(all []ranked) {
	for i := 0; i < len(all) && all[i].rank == usable; i++ {
		bad := all[i].path
		if !bad.Degraded {
			continue
		}
		better := slices.IndexFunc(all[i+1:], func(r ranked) bool { return r.rank == usable && r.path.within(bad.Better) })
		if better < 0 {
			continue
		}
		for j := i; j <= i+better; j++ {
			all[j].rank = held
		}
		i += better
	}
}

// within says whether p takes new clients, and carries at least as well as limit.
func (p Path) within(limit Quality) bool {
	return p.State == table.PathUp && !p.Draining && !p.Full && p.Quality.Late <= limit.Late && p.Quality.RTT <= limit.RTT
}
