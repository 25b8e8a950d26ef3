package fault

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

const (
	// told is for how long the readings of a run that is over are told.
	told = time.Minute
	// forget is how long a run is remembered, so that it is not broken again.
	forget = 2 * federation.MaxDrill
)

// run is one order as it stands here. All times are on the gateway's monotonic clock.
type run struct {
	federation.Order
	expires time.Duration // of the last order
	began   time.Duration // of the fault; 0 is never
	lifted  time.Duration // 0 is not yet
	ended   time.Duration // of the run, until another order comes; 0 is not yet
	// due is when the next connection of the measurement is begun, turn counts them.
	due  time.Duration
	turn int
	// checksDue is when the rate of checks allows the next one, and checksTurn counts the ports that were looked at for them.
	checksDue  time.Duration
	checksTurn int
	// ports are those that are measured, by name.
	ports []federation.ServicePort
	// failure is why the fault was not in force for its whole time; empty is that it was.
	failure string
}

// broken says whether the fault is there.
func (r *run) broken() bool { return r.began > 0 && r.lifted == 0 }

// fail ends a fault that cannot be kept in force.
func (r *run) fail(cause string, now time.Duration) {
	r.failure, r.lifted = cause, now
}

// book is the pure core: what holds when.
type book struct{ runs []*run }

// take puts orders in force; what they lack is over.
func (b *book) take(orders []federation.Order, now time.Duration) {
	now = max(now, 1)
	named := map[*run]bool{}
	for _, o := range orders {
		r := b.find(o)
		if r == nil {
			r = &run{}
			b.runs = append(b.runs, r)
		}
		named[r] = true
		r.Order, r.expires, r.ended = o, now+min(o.TTL, federation.FaultTTL), 0
		switch {
		case o.Inject && r.began == 0:
			r.began = now
		case !o.Inject && r.broken():
			r.lifted = now
		}
	}
	for _, r := range b.runs {
		if !named[r] {
			r.end(now)
		}
	}
	b.tick(now)
}

func (r *run) end(now time.Duration) {
	if r.broken() {
		r.lifted = now
		if (r.Measure || r.AtPods) && r.Fault.Kind != "" { // else it is the target's end, and the clients' gateways keep it in force
			r.failure = "it ended early, because the operator did not renew its order"
		}
	}
	if r.ended == 0 {
		r.ended = now
	}
}

// tick lets time pass: what has outlived its order is over.
func (b *book) tick(now time.Duration) {
	var kept []*run
	for _, r := range b.runs {
		if now >= r.expires {
			r.end(now)
		}
		if r.broken() && now-r.began >= r.Longest {
			r.lifted = now
		}
		if r.ended == 0 || now-r.ended < forget {
			kept = append(kept, r)
		}
	}
	b.runs = kept
}

func (b *book) find(o federation.Order) *run {
	for _, r := range b.runs {
		if r.Drill == o.Drill && r.Run == o.Run {
			return r
		}
	}
	return nil
}

// way is a connection's peer.
type way struct {
	cluster federation.ClusterName
	gateway string
}

// cuts are the faults on a way, for this replica; without those of single services if
// service is the zero value.
func (b *book) cuts(own string, w way, service federation.ServiceName) (out []hit) {
	for _, r := range b.runs {
		if !r.broken() || r.AtPods {
			continue
		}
		for _, c := range r.Cuts {
			if c.Cluster == w.cluster && (c.Gateway == "" || c.Gateway == w.gateway) && (c.Own == "" || c.Own == own) &&
				c.Service == service {
				out = append(out, hit{r.Fault, c.Deaf, r.Measure})
			}
		}
	}
	return out
}

// hit is a fault on a way.
type hit struct {
	federation.Fault
	deaf bool
	// outside says that this gateway is not in the region or cluster that fails.
	outside bool
}
