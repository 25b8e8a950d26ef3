package resilience

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Unpaced is the pace of a flow that may go as fast as it can.
const Unpaced = math.MaxInt64

// Flow is what one connection lately made of a link, in one direction.
type Flow struct {
	Class federation.Priority // its service's
	Rate  int64               // bytes per second
	Pace  int64               // what it was allowed; Unpaced is anything
}

// wants is what the flow would take if it were let; Unpaced where its pace hides that.
func (f Flow) wants() int64 {
	if f.Pace != Unpaced && f.Rate >= f.Pace/100*eager {
		return Unpaced
	}
	return f.Rate
}

// Wants says whether the flow wants more than a pace, so that it has to be held to it.
func (f Flow) Wants(pace int64) bool { return f.wants() > pace }

const (
	// spare is the part of a link that nobody is paced into, in percent: room for who comes
	// next, and for those that want more than they lately did.
	spare = 10
	// eager is from what part of its pace on, in percent, a flow is taken to want more.
	eager = 80
)

// Bandwidth is what one gateway's connections to a cluster may take together, and those from it as much
// again, in bytes per second. 0 is no bound; the zero value has none at all.
type Bandwidth struct {
	// Cluster bounds all of them, and Classes those of the services that have a priority.
	Cluster int64
	Classes map[federation.Priority]int64
}

// weights say how much a flow of each class gets beside the others, where all want more.
var weights = map[federation.Priority]float64{federation.PriorityHigh: 16, federation.PriorityNormal: 4, federation.PriorityLow: 1}

// Class is the one of a service with that priority: Normal for none, and for one of a later version.
func Class(p federation.Priority) federation.Priority {
	if _, known := weights[p]; known {
		return p
	}
	return federation.PriorityNormal
}

// Bounded says whether anybody may have to be paced.
func (b Bandwidth) Bounded() bool { return b.Cluster > 0 || len(b.Classes) > 0 }

// Validate joins all faults.
func (b Bandwidth) Validate() error {
	var errs []error
	if b.Cluster < 0 {
		errs = append(errs, errors.New("a cluster's bandwidth must not be negative"))
	}
	for class, limit := range b.Classes {
		if Class(class) != class || limit < 0 {
			errs = append(errs, fmt.Errorf("bandwidth %s=%d: want High, Normal or Low, and bytes per second that are not negative", class, limit))
		}
	}
	return errors.Join(errs...)
}

// Paces shares the bandwidth among flows, and returns for each class the pace of those that want
// more: the others are not paced. It is weighted max-min fair (Bertsekas and Gallager, "Data Networks",
// section 6.5.2): who wants less than its share gets all of it, and is never slowed down (the
// interactive); the rest (bulk) share what is left by their classes. While there is room, it is Unpaced.
func (b Bandwidth) Paces(flows []Flow) map[federation.Priority]int64 {
	paces := map[federation.Priority]int64{}
	var all []demand
	for class, weight := range weights {
		first := len(all)
		for _, f := range flows {
			if Class(f.Class) == class {
				all = append(all, demand{f.wants(), weight})
			}
		}
		own := all[first:]
		paces[class] = pace(level(b.Classes[class], own) * weight)
		for i := range own {
			own[i].wants = min(own[i].wants, paces[class])
		}
	}
	shared := level(b.Cluster, all)
	for class, weight := range weights {
		paces[class] = min(paces[class], pace(shared*weight))
	}
	return paces
}

type demand struct {
	wants  int64
	weight float64
}

func (d demand) level() float64 { return float64(d.wants) / d.weight }

// level is up to how much for each unit of weight a limit meets demands, which it sorts; it is
// infinite where it meets them all.
func level(limit int64, demands []demand) float64 {
	if limit == 0 {
		return math.Inf(1)
	}
	room, weight := limit-limit/(100/spare), 0.0
	for _, d := range demands {
		weight += d.weight
	}
	slices.SortFunc(demands, func(a, b demand) int { return cmp.Compare(a.level(), b.level()) })
	for _, d := range demands {
		if fair := float64(room) / weight; d.level() > fair {
			return fair
		}
		room, weight = room-d.wants, weight-d.weight
	}
	return math.Inf(1)
}

func pace(share float64) int64 {
	if share >= Unpaced {
		return Unpaced
	}
	return max(int64(share), 1)
}
