package balance

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Quality is how a network path carries. The zero value is that of our own cluster.
type Quality struct {
	// Late is the part of its probes that may be late, in thousandths.
	Late uint16
	RTT  time.Duration
}

// LastLate is a path's latest late probe. The zero value is none.
type LastLate struct {
	// Share is the part of the path's probes that were late at that time, in thousandths.
	Share uint16
	// Weight is how much that probe still counts. It starts at 1, and fades at the same rate on all paths.
	Weight float64
}

// holdDegraded holds back each usable candidate with a degraded path if a later one is clearly better, and
// with it those in between, which are not. all is sorted by rank.
func holdDegraded(all []ranked) {
	for i := 0; i < len(all) && all[i].rank == usable; i++ {
		bad := all[i].path
		if !bad.Degraded {
			continue
		}
		better := slices.IndexFunc(all[i+1:], func(r ranked) bool { return r.rank == usable && r.path.within(bad.Better) && r.path.wasBetter(bad) })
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

// wasBetter says whether p was clearly better than bad at the latest late probe of either. The time since then tells
// nothing: when a loss on all links ends, the first path to recover must not draw the clients of the others.
func (p Path) wasBetter(bad Path) bool {
	share := float64(p.LastLate.Share)
	if p.LastLate.Weight < bad.LastLate.Weight {
		share *= p.LastLate.Weight / bad.LastLate.Weight
	}
	return share <= float64(bad.Better.Late)
}
