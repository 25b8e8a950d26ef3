package routing

import (
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Adopt has the next Update go on from shares that an earlier leader has left on their way, in
// the place of moving everything at once.
func (r *Router) Adopt(shares table.Unsettled, now time.Duration) {
	if r.state.courses == nil {
		r.state.courses = map[federation.ServicePort]course{}
	}
	for port, clusters := range shares {
		c, sum := course{adopted: true, born: now - settles}, 0
		for _, name := range slices.Sorted(maps.Keys(clusters)) {
			c.parts = append(c.parts, part{name, clusters[name]})
			sum += int(clusters[name])
		}
		if sum != whole {
			continue
		}
		r.state.courses[port] = c
		if _, decided := r.decisions[port]; decided {
			r.timed[port] = now
		}
	}
}

// AdoptRamps follows Adopt, and has the adopted shares move at the speeds that they had. A drain that has ended may have set those.
func (r *Router) AdoptRamps(ramps map[federation.ServicePort]time.Duration) {
	for port, ramp := range ramps {
		if c := r.state.courses[port]; c.adopted {
			c.homecoming.ramp = ramp
			r.state.courses[port] = c
		}
	}
}
