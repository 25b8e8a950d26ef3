package routing

import (
	"math"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// DefaultSpill is what holds where a policy, or its absence, leaves spill open. There is no
// floor by default.
var DefaultSpill = federation.Spill{Threshold: 500, Ramp: 10 * time.Second, Dwell: 5 * time.Second}

// load is one tier as connections are spread over it: those that new ones may go to, and those
// that are lost, of which the tier is short.
type load struct {
	region      federation.Region
	weighted    int  // as in place
	apart       bool // nearer tiers take all that they can
	first, last int  // its candidates that are in, last excluded
	// ready and total count endpoints, the lost ones' among the total; unknown: somebody who
	// takes connections has not told them.
	ready, total float64
	unknown      bool
	// base is the part of all connections that is meant for it, able the part of what it is
	// given that it can take, takes what it gets. All 0 to 1.
	base, able, takes float64
	// weight sums up its targets'; 0 is that it is lost altogether.
	weight float64
	headroom
}

// spread sets what the rules want of each candidate. It returns what nobody has headroom for
// and the priority class leaves unserved, in thousandths.
//
// Each tier keeps of its connections the part ready/threshold, and the rest goes on to the
// others in their order, as far as they have room; what finds none is shared by all. Of a tier
// that is lost altogether that is the rest: its connections are no fewer for it.
func (w *weighing) spread(cs []Candidate, was, next *course) (shed uint16) {
	w.group(cs, was)
	if !slices.ContainsFunc(w.loads, func(l load) bool { return l.weight > 0 }) {
		next.reckoned = was.reckoned // for whoever comes back first
		return 0
	}
	w.bases()
	rest := 0.0
	for i := range w.loads {
		l := &w.loads[i]
		l.takes = l.base * l.able
		rest += l.base - l.takes
	}
	if rest > 0 {
		r := w.reckon(was, next)
		shed = w.displace(rest, r.demand, r.full)
	} else if slices.ContainsFunc(w.loads, func(l load) bool { return l.now < l.base }) {
		next.reckoned = was.reckoned // a home is back and has not all of its own yet: it may fall again
	}
	w.share(cs)
	return shed
}

// group makes a load of each tier, in the order of the exporters.
func (w *weighing) group(cs []Candidate, was *course) {
	w.narrow(cs)
	w.loads = w.loads[:0]
	ins := 0
	for ins < len(cs) && cs[ins].In {
		ins++
	}
	at := place{}
	for i, in, out := 0, 0, ins; i < len(w.exporters); i++ {
		x := &w.exporters[i]
		first, c := in, (*Candidate)(nil)
		switch name := x.export.Cluster; {
		case in < ins && cs[in].Cluster == name:
			c, in = &cs[in], in+1
		case out < len(cs) && cs[out].Cluster == name:
			c, out = &cs[out], out+1
		}
		if c == nil || !w.takes(c) && !home(c) {
			continue
		}
		if n := len(w.loads); n == 0 || x.place != at {
			w.loads, at = append(w.loads, load{region: c.Region, weighted: x.place.weighted, apart: x.place.apart > 0, first: first, headroom: headroom{known: true}}), x.place
		}
		l := &w.loads[len(w.loads)-1]
		l.last, l.total = in, l.total+float64(c.Total)
		share := float64(was.share(c.Cluster)) / whole * float64(whole-was.shed) / whole
		if !w.takes(c) {
			l.lose(&x.record, share)
			continue
		}
		l.ready, l.weight = l.ready+float64(c.Ready)*w.counted(c), l.weight+float64(c.Weight)
		l.unknown = l.unknown || !c.HealthKnown || c.Total == 0 || c.Reason == ReasonTerminating
		l.add(c, share)
	}
	for i := range w.loads {
		switch l := &w.loads[i]; {
		case l.weight == 0:
		case l.unknown || l.total == 0: // never sheds
			l.able = 1
		default:
			l.able = min(1, l.ready/l.total*whole/float64(w.rules.Spill.Threshold))
		}
	}
}

// narrow says who may take new connections: last resorts only where there is nothing else, and
// none below the floor unless all are.
func (w *weighing) narrow(cs []Candidate) {
	w.rung, w.floor = RankOut, 0
	for i := range cs {
		if cs[i].In {
			w.rung = min(w.rung, cs[i].Demotion)
		}
	}
	for i := range cs {
		if w.takes(&cs[i]) && !below(&cs[i], w.rules.Spill.Floor) {
			w.floor = w.rules.Spill.Floor
			return
		}
	}
}

// home says whether connections are meant for a candidate, though it may be lost: it may serve
// them, is near enough, and its owner has not ended the export.
func home(c *Candidate) bool {
	return c.Trace[CheckMember] == Passed && c.Trace[CheckResidency] == Passed && c.Trace[CheckLatency] == Passed && c.Reason != ReasonWithdrawn
}

// takes says whether new connections may go to a candidate.
func (w *weighing) takes(c *Candidate) bool {
	return c.In && c.Demotion == w.rung && !below(c, w.floor)
}

// below says whether less of a target is ready than the floor, in thousandths.
func below(c *Candidate, floor uint16) bool {
	return c.HealthKnown && uint64(c.Ready)*whole < uint64(c.Total)*uint64(floor)
}

// bases says what is meant for each tier: all for the first, or by weight for each cluster or the
// first of each region.
func (w *weighing) bases() {
	var sum float64
	for i := range w.loads {
		if w.loads[i].apart {
			break
		}
		region := w.loads[i].region
		weight := weightOf(w.rules.Weights, region)
		if n := w.loads[i].weighted; n > 0 {
			weight = w.rules.ClusterWeights[n-1].Weight
		} else if weight == 0 || slices.ContainsFunc(w.loads[:i], func(l load) bool { return l.region == region }) {
			continue
		}
		w.loads[i].base = float64(weight)
		sum += float64(weight)
	}
	if sum == 0 {
		w.loads[0].base = 1
		return
	}
	for i := range w.loads {
		w.loads[i].base /= sum
	}
}

// share turns what the tiers take into what is wanted of the candidates: by weight within a
// tier, and a whole together.
func (w *weighing) share(cs []Candidate) {
	var sum float64
	for _, l := range w.loads {
		sum += l.takes
	}
	var passed float64
	var told int
	for _, l := range w.loads {
		for i := l.first; i < l.last; i++ {
			if w.takes(&cs[i]) {
				passed += l.takes / sum * float64(cs[i].Weight) / l.weight
				upto := int(math.Round(passed * whole))
				cs[i].Want = uint16(upto - told) //nolint:gosec // at most a whole
				told = upto
			}
		}
	}
}
