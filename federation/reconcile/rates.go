package reconcile

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/explain/diagnosis"
)

// Every member reads every other's rates. These bounds keep the cost about the same in a federation of any size.
const (
	// ratesEvery is the pause between two measurements, for each member. It is at least table.UseWindow.
	ratesEvery = 2 * time.Second
	// ratesInAll bounds the ports and pairs that all members tell of together.
	ratesInAll = 4096
	// rateTolerance is by how much a rate may change before it is told again.
	rateTolerance = 0.04
)

// callRates is what the other members were last told of our callers.
type callRates struct {
	told federation.CallRates
	next time.Duration
}

func (c *callRates) update(r *round, seen *diagnosis.Report) federation.CallRates {
	if r.now < c.next {
		return c.told
	}
	members := max(len(r.stored.Members), 1)
	c.next = r.now + max(table.UseWindow, time.Duration(members)*ratesEvery)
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
	now.Pairs, now.MorePairs = busiestPairs(seen, min(federation.MaxCallRates, ratesInAll/members-len(now.Ports)))
	near := func(a, b float64) bool { return math.Abs(a-b) <= rateTolerance*b }
	if now.Complete != c.told.Complete || now.MorePairs != c.told.MorePairs || !maps.EqualFunc(now.Ports, c.told.Ports, near) || !maps.EqualFunc(now.Pairs, c.told.Pairs, near) {
		c.told = now
	}
	return c.told
}

// busiestPairs returns the rates of at most limit pairs, and whether there are more. Pairs get only the entries that
// ports have left: those decide verdicts, and pairs only explain.
func busiestPairs(seen *diagnosis.Report, limit int) (rates map[federation.CallPair]float64, more bool) {
	if seen == nil {
		return nil, false
	}
	pairs := slices.DeleteFunc(slices.Collect(maps.Keys(seen.Pairs)), func(p federation.CallPair) bool { return !p.Known() })
	slices.SortFunc(pairs, func(a, b federation.CallPair) int {
		return cmp.Or(cmp.Compare(seen.Pairs[b].Count, seen.Pairs[a].Count), a.Compare(b))
	})
	for _, p := range pairs[:min(len(pairs), limit)] {
		if rates == nil {
			rates = map[federation.CallPair]float64{}
		}
		rates[p] = seen.Pairs[p].Rate()
	}
	return rates, len(pairs) > limit
}

// ratesOf are those that the present members have told.
func ratesOf(presence map[federation.ClusterName]federation.Presence) map[federation.ClusterName]federation.CallRates {
	out := make(map[federation.ClusterName]federation.CallRates, len(presence))
	for name := range presence {
		out[name] = presence[name].Rates
	}
	return out
}
