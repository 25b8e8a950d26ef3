package routing

import (
	"math"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

const (
	// roomStep coarsens the part of displaced connections that a target has room for: loads
	// change with every heartbeat, and tables should not.
	roomStep = 0.05
	// leastShare is the least own share from which the demand behind a load is told.
	leastShare = 0.05
	// mostShed bounds what is refused: some are always served.
	mostShed = 0.9
)

// headroom is what is known of a tier's loads, in units of federation.Health.Capacity.
type headroom struct {
	// capacity and used are those of its targets; known says whether all tell them.
	capacity, used float64
	known          bool
	// others is what of used is not on account of connections like ours.
	others float64
	// now is the part of our connections that goes to its targets at the moment.
	now float64
	// went is the part that has gone to those that are lost, bore what these had to bear for
	// it; untold: one of them has not said.
	went, bore float64
	untold     bool
	// teller is the first of its targets.
	teller federation.ClusterName
}

func (h *headroom) add(c *Candidate, share float64) {
	if h.teller == "" {
		h.teller = c.Cluster
	}
	h.now += share
	h.known = h.known && c.Capacity > 0 && c.Load.Known
	h.capacity += float64(c.Capacity)
	h.used += inUse(c.Capacity, c.Load)
}

// lose takes in one that new connections do not go to any more.
func (h *headroom) lose(r *federation.HeldRecord, share float64) {
	if share == 0 {
		return
	}
	bore := float64(r.Bore)
	if r.Ready > 0 {
		bore = inUse(r.Capacity, r.Load)
	}
	h.went, h.bore, h.untold = h.went+share, h.bore+bore, h.untold || bore == 0
}

func inUse(capacity uint32, load federation.Measure) float64 {
	return float64(capacity) * float64(load.PerMille) / whole
}

// readEvery is how long loads take to tell of a move: connections end, gateways report, records
// travel. Who reads them sooner takes those that are on their way for others', and overshoots.
const readEvery = 10 * time.Second

// reckoning is what the loads said while connections are displaced. It is never changed, but
// replaced after readEvery.
type reckoning struct {
	at time.Duration
	// demand is how much capacity the connections of all clusters use that prefer what we
	// prefer, if they do as we do; 0 is unknown.
	demand float64
	// told: a target tells its load. full: all do, and are loaded to their capacity.
	told, full bool
	tiers      []bearing
}

// bearing is a tier's part in it.
type bearing struct {
	teller federation.ClusterName
	others float64
	known  bool
}

// reckon gives the loads what is known of them: by the last reading, or by a new one. What our
// connections use is told by where they went: the first decision of all has nothing to keep.
func (w *weighing) reckon(was, next *course) *reckoning {
	r := was.reckoned
	if r == nil || !r.told || w.now >= r.at+readEvery || !r.recall(w.loads) {
		r = w.read(r)
		r.recall(w.loads)
	}
	switch first := len(was.parts) == 0; {
	case first && r.told:
		w.wake(w.now + 1)
	case r.told:
		w.wake(r.at + readEvery)
	}
	if len(was.parts) > 0 || was.reckoned != nil {
		next.reckoned = r
	}
	return r
}

// recall fails where a tier is new, or tells by another target.
func (r *reckoning) recall(loads []load) bool {
	for i := range loads {
		l := &loads[i]
		at := slices.IndexFunc(r.tiers, func(b bearing) bool { return b.teller == l.teller })
		if at < 0 {
			return false
		}
		l.others, l.known = r.tiers[at].others, r.tiers[at].known
	}
	return true
}

func (w *weighing) read(was *reckoning) *reckoning {
	r := &reckoning{at: w.now, full: true, tiers: make([]bearing, 0, len(w.loads))}
	if was != nil {
		r.demand = was.demand
	}
	r.tell(w.loads)
	for i := range w.loads {
		l := &w.loads[i]
		r.told = r.told || l.weight > 0 && l.known
		r.full = r.full && (l.weight == 0 || l.known && l.used >= l.capacity)
		r.tiers = append(r.tiers, bearing{l.teller, max(0, l.used-l.now*r.demand), l.known})
	}
	return r
}

// tell sets the demand. What is lost counts at first, by its last word; later only those that
// live have anything new to say.
func (r *reckoning) tell(loads []load) {
	var part, used, lost, bore float64
	known, untold := true, false
	for i := range loads {
		if l := &loads[i]; l.base > 0 {
			used, part, known = used+l.used, part+l.now, known && l.known
			lost, bore, untold = lost+l.went, bore+l.bore, untold || l.untold
		}
	}
	switch {
	case !known:
		r.demand = 0
	case r.demand == 0 && !untold && part+lost >= leastShare:
		r.demand = (used + bore) / (part + lost)
	case r.demand > 0 && part >= leastShare:
		r.demand = used / part
	}
}

// displace gives the rest of all connections to the tiers that have room for it. It returns
// what is refused, in thousandths.
func (w *weighing) displace(rest, demand float64, full bool) (shed uint16) {
	for i := range w.loads {
		if l := &w.loads[i]; l.base == 0 || l.able == 1 { // the others spill themselves
			rest -= l.take(min(rest*l.able, l.room(demand, 1, rest)))
		}
	}
	if demand == 0 || rest <= 0 {
		return 0 // who does not tell his load has room for all
	}
	refused := 0.0
	if times, bounded := overload(w.rules.Priority, full); bounded {
		for i := range w.loads {
			l := &w.loads[i]
			rest -= l.take(min(rest, l.room(demand, times, rest)))
		}
		refused = min(max(0, rest), mostShed)
	}
	w.crowd(rest - refused)
	return uint16(refused * whole)
}

// free writes down in the candidates what the rooms were reckoned from.
func (w *weighing) free(cs []Candidate) {
	for i := range w.loads {
		l := &w.loads[i]
		for j := l.first; j < l.last && l.known; j++ {
			cs[j].Free = max(0, l.capacity-l.others)
		}
	}
}

func (l *load) take(more float64) float64 {
	l.takes += more
	return more
}

// crowd shares what nobody has room for among all that are able, by their size.
func (w *weighing) crowd(rest float64) {
	var size float64
	for i := range w.loads {
		size += w.loads[i].able * w.loads[i].weight
	}
	for i := range w.loads {
		if l := &w.loads[i]; size > 0 && rest > 0 {
			l.take(rest * l.able * l.weight / size)
		}
	}
}

// overload is how much more than its capacity a target is given for a class of services
// before connections are refused; the highest class is always served. The class Normal, which
// is everybody's who has not asked for another, is not refused on a forecast alone, but only
// where the targets are full.
func overload(p federation.Priority, full bool) (times float64, bounded bool) {
	switch p {
	case federation.PriorityHigh:
		return 0, false
	case federation.PriorityLow:
		return 1, true
	}
	return 1.25, full
}

// room is how much of rest a tier can take with so many times its capacity. Each consumer
// takes of the spare capacity its own share of what is displaced, so that all together take
// no more than there is. What does not tell its capacity and load has room for all.
func (l *load) room(demand, times, rest float64) float64 {
	switch {
	case l.weight == 0 || rest <= 0:
		return 0
	case demand == 0 || !l.known:
		return rest
	}
	spare := ((l.capacity*times-l.others)/demand - l.takes) / rest
	return math.Floor(min(1, max(0, spare))/roomStep) * roomStep * rest
}
