package reconcile

import "time"

// How long a leader term's first table waits for the HTTP rules, once it lacks nothing else. Leases travel in tables,
// so the wait is short while this cluster holds one.
const rulesTimeout, leasedRulesTimeout = 30 * time.Second, 2 * time.Second

const unreadRules = "the operator has not yet read the HTTPRoutes and GRPCRoutes, so they may have no effect: see its log"

// rulesWait is one leader term's wait for its HTTP rules.
type rulesWait struct {
	epoch uint64
	since time.Duration
	// substitute is nil until the wait has timed out. It has the rules of an earlier term, if there was one.
	substitute *HTTPRules
}

// over says whether a table that lacks nothing else may go out. After a timeout it gives the round other rules.
func (w *rulesWait) over(r *round, f *fences) bool {
	if !r.Local.HTTPRules.pending(r.Epoch) {
		return true
	}
	if w.epoch != r.Epoch {
		*w = rulesWait{epoch: r.Epoch, since: r.now}
	}
	if w.substitute == nil {
		timeout := rulesTimeout
		for _, one := range f.services {
			if one.out.Lease > 0 {
				timeout = leasedRulesTimeout
			}
		}
		if r.now-w.since < timeout {
			return false
		}
		w.substitute = &HTTPRules{ByPort: r.Local.HTTPRules.ByPort, Warnings: []string{unreadRules}}
	}
	r.Local.HTTPRules = w.substitute
	return true
}
