package sim

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const (
	// A well pod answers after quickAnswer, and a lagging one after slowAnswer. A client gives up after clientTimeout.
	quickAnswer, slowAnswer, clientTimeout = 10 * time.Millisecond, 2 * time.Second, 3 * time.Second
	// wholeShare is what the shares of a route add up to.
	wholeShare = 1000
)

// caller is the model of one gateway's clients of one service, which make a call in every step. The table and
// federation/dataplane/degraded decide where it goes; the order in which targets are asked is a model of gateway/upstream/balance.
// Only the world's goroutine uses it.
type caller struct {
	cluster, service int
	rng              *rand.Rand
	group            *degraded.Group
	targets          map[int]*callee
	underWay         []answer // by time
	equal            moves
	// seenWell counts the calls that its gateway has had answered before the illness.
	seenWell int
}

// callee is a cluster in a caller's route.
type callee struct {
	*degraded.Target
	cluster    int
	lastResort bool
	// exposed counts the calls in a row that were meant for it while it was ill and another was well.
	// stayed are those of them that it got although it should have been left.
	exposed, stayed int
	// lastExposed is when the last of them was made.
	lastExposed time.Duration
	// convalescent is how many more calls that are meant for it may go elsewhere.
	convalescent int
}

// answer is the end of a call.
type answer struct {
	at      time.Duration
	call    degraded.Call
	outcome degraded.Outcome
}

// newCallers has every cluster call the steady service, and the one without a policy, whose endpoints come and go.
func newCallers(p *Plan) (all []*caller) {
	rng := rand.New(rand.NewPCG(p.Seed, 3)) //nolint:gosec // a simulation
	for cluster := range p.Clusters {
		for _, service := range []int{0, steady} {
			all = append(all, &caller{cluster: cluster, service: service, rng: rand.New(rand.NewPCG(rng.Uint64(), 0))}) //nolint:gosec // the same
		}
	}
	return all
}

// call ends the calls that are due, and makes the next.
func (c *caller) call(w *World, now time.Duration) {
	if w.tunnels.gateway(c.cluster) != gatewayUp {
		c.group = nil
		return
	}
	if c.group == nil { // a gateway that starts knows nothing
		c.group, c.targets, c.underWay, c.seenWell = degraded.NewGroup(degraded.DefaultConfig()), map[int]*callee{}, nil, 0
	}
	for ; len(c.underWay) > 0 && c.underWay[0].at <= now; c.underWay = c.underWay[1:] {
		c.underWay[0].call.End(c.underWay[0].at, c.underWay[0].outcome)
	}
	table := w.tunnels.table(c.cluster)
	route := table.Routes[servicePort(c.service)]
	c.group.SetPolicy(route.Degraded)
	turns := c.turns(w, &route, now)
	if len(turns) == 0 {
		return
	}
	order := c.order(turns, now)
	w.checkCall(c, table.Version, turns, order[0], now)
	for _, to := range order {
		if c.attempt(w, to, now) {
			return
		}
	}
}

// turns lists the targets that the network reaches: first the one whose turn it is by the shares, then the
// tiers, then the last resorts. A cluster that has left the route is forgotten.
func (c *caller) turns(w *World, route *table.Route, now time.Duration) (turns []*callee) {
	listed, drawn := map[int]bool{}, c.rng.IntN(wholeShare)
	for _, tier := range route.Tiers {
		for _, t := range tier.Targets {
			to := c.callee(t.Cluster)
			to.lastResort, listed[to.cluster] = t.LastResort, true
			at := len(turns)
			if drawn >= 0 && drawn < int(t.Share) {
				at = 0
			}
			if drawn -= int(t.Share); w.reaches(c.cluster, to.cluster, now) {
				turns = slices.Insert(turns, at, to)
			}
		}
	}
	for cluster, to := range c.targets {
		if !listed[cluster] {
			c.group.Remove(to.Target)
			delete(c.targets, cluster)
		}
	}
	last := func(to *callee) bool { return to.lastResort }
	return slices.Concat(without(turns, last), without(turns, func(to *callee) bool { return !last(to) }))
}

func without(all []*callee, drop func(*callee) bool) []*callee {
	return slices.DeleteFunc(slices.Clone(all), drop)
}

func (c *caller) callee(name federation.ClusterName) *callee {
	cluster := number(name)
	if c.targets[cluster] == nil {
		c.targets[cluster] = &callee{Target: c.group.Add(string(name)), cluster: cluster}
	}
	return c.targets[cluster]
}

// order lists the targets that take the call, those that would rather pass it on, those that are left, and the last resorts.
func (c *caller) order(turns []*callee, now time.Duration) []*callee {
	var taking, passing, held, last []*callee
	turn := degraded.Own
	for _, to := range turns {
		switch {
		case to.lastResort:
			last = append(last, to)
		case to.Takes(now, turn, degraded.Kind{}, c.rng.Float64()):
			taking, turn = append(taking, to), degraded.Fallback
		case to.Takes(now, degraded.Fallback, degraded.Kind{}, 0):
			passing = append(passing, to)
		default:
			held = append(held, to)
		}
		if turn == degraded.Own {
			turn = degraded.Instead
		}
	}
	return slices.Concat(taking, passing, held, last)
}

// attempt sends the call to one cluster, and says whether an endpoint accepts it.
func (c *caller) attempt(w *World, to *callee, now time.Duration) (accepted bool) {
	call := to.Begin(now, degraded.Kind{})
	if !w.ready(to.cluster, c.service) {
		call.End(now, degraded.Refused)
		to.convalescent = returnCalls
		return false
	}
	if call.Accepted(); now < w.plan.illness.from {
		c.seenWell++
	}
	end := answer{now + roundTrip(c.cluster, to.cluster) + quickAnswer, call, degraded.Served}
	if ill := w.plan.illness; ill.strikes(to.cluster, now) && c.rng.Float64() < ill.share {
		if ill.moves(c.service) {
			to.convalescent = returnCalls
		}
		switch ill.symptom {
		case failing:
			end.outcome = degraded.Failed
		case hanging:
			end.at, end.outcome = now+clientTimeout, degraded.Abandoned
		case lagging:
			end.at += slowAnswer
		}
	}
	at, _ := slices.BinarySearchFunc(c.underWay, end.at, func(a answer, at time.Duration) int { return cmp.Compare(a.at, at) })
	c.underWay = slices.Insert(c.underWay, at, end)
	return true
}
