package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
)

// A server that accepts logins and hangs on queries answers each connection once. The only sign is that its clients give up.
// Like a short life, that can stop traffic from returning, but never starts a failover.

// patience counts a target's sampled connections, of which the bad ones were given up by their clients.
type patience struct {
	// returned counts those of the present return, which began at since; 0 is none. usual counts all others.
	usual, returned stat.Ratio
	since           time.Duration
}

// opened counts a connection, which may be part of a return.
func (p *patience) opened(now time.Duration, returning bool) {
	switch {
	case !returning:
		p.since, p.usual = 0, p.usual.PlusOne(maxCalls)
	case p.since == 0:
		p.since, p.returned = now, stat.Ratio{All: 1}
	default:
		p.returned = p.returned.PlusOne(few * minSample)
	}
}

// gaveUp counts a client that has left, and says whether it came with the present return.
func (p *patience) gaveUp(opened time.Duration) (returned bool) {
	r := &p.usual
	if returned = p.since != 0 && opened >= p.since; returned {
		r = &p.returned
	}
	r.Bad = min(r.Bad+1, r.All)
	return returned
}
