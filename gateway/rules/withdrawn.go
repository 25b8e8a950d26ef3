package rules

import (
	"maps"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// withdrawals say until when peers' open calls may stay at ports that are no longer served. The zero port stands for
// relaying. A value is immutable.
type withdrawals map[federation.ServicePort]time.Duration

// noteWithdrawals begins the drain of what was serves and next does not.
func (r *Rules) noteWithdrawals(was, next *table.Table) {
	now, until := r.now(), maps.Clone(*r.withdrawn.Load())
	maps.DeleteFunc(until, func(_ federation.ServicePort, end time.Duration) bool { return end <= now })
	for port := range was.Served {
		if _, served := next.Served[port]; !served {
			until[port] = now + r.cfg.ConnectionDrain
		}
	}
	if was.Transit && !next.Transit {
		until[federation.ServicePort{}] = now + r.cfg.ConnectionDrain
	}
	r.withdrawn.Store(&until)
}

// draining says whether open calls may still stay at a port that is not served.
func (r *Rules) draining(port federation.ServicePort) bool {
	return r.cfg.ConnectionDrain == 0 || r.now() < (*r.withdrawn.Load())[port]
}
