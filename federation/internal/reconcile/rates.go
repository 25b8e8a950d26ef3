package reconcile

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// Every member reads every other's rates. These bounds keep the cost about the same in a federation of any size.
const (
	// ratesEvery is the pause between two measurements, for each member. It is at least routing.UseWindow.
	ratesEvery = 2 * time.Second
	// ratesInAll bounds the ports that all members tell of together.
	ratesInAll = 4096
	// rateTolerance is by how much a rate may change before it is told again.
	rateTolerance = 0.04
)

// callRates is what the other members were last told of our callers.
type callRates struct {
	told federation.CallRates
	next time.Duration
}

func (c *callRates) update(r *round) federation.CallRates {
	if r.now < c.next {
		return c.told
	}
	members := max(len(r.stored.Members), 1)
	c.next = r.now + max(routing.UseWindow, time.Duration(members)*ratesEvery)
	now := federation.CallRates{Ports: map[federation.ServicePort]float64{}}
	for g := range r.Gateways.reporting(r.now) {
		now.Complete = true
		for port, targets := range g.Report.Requests {
			for cluster := range targets {
				now.Ports[port] += targets[cluster].Rate()
			}
		}
	}
	ports := slices.SortedFunc(maps.Keys(now.Ports), func(a, b federation.ServicePort) int {
		return cmp.Or(cmp.Compare(now.Ports[b], now.Ports[a]), a.Compare(b))
	})
	for _, port := range ports[min(len(ports), federation.MaxCallRates, ratesInAll/members):] {
		delete(now.Ports, port)
		now.Complete = false
	}
	if now.Complete != c.told.Complete || !maps.EqualFunc(now.Ports, c.told.Ports, func(a, b float64) bool { return math.Abs(a-b) <= rateTolerance*b }) {
		c.told = now
	}
	return c.told
}

// ratesOf are those that the present members have told.
func ratesOf(presence map[federation.ClusterName]federation.Presence) map[federation.ClusterName]federation.CallRates {
	out := make(map[federation.ClusterName]federation.CallRates, len(presence))
	for name := range presence {
		out[name] = presence[name].Rates
	}
	return out
}
