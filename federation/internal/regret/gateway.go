package regret

import (
	"container/heap"
	"strconv"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/degraded"
)

// gateway is the real rule, with a target for each cluster.
type gateway struct {
	group   *degraded.Group
	targets []*degraded.Target
}

// fleet is the gateways of the calling cluster.
type fleet struct {
	world    *World
	dice     dice
	clusters []cluster
	gateways []gateway
	operator operator
	reported time.Duration
	ends     ends
}

func newFleet(w *World) *fleet {
	f := &fleet{world: w, dice: newDice(w.seed, 3), clusters: w.clusters()}
	for range w.gateways {
		g := gateway{group: degraded.NewGroup(degraded.DefaultConfig())}
		if w.objective {
			g.group.SetPolicy(federation.DegradedPolicy{Objectives: federation.Objectives{LatencyP99: w.deadline}})
		}
		for i := range f.clusters {
			g.targets = append(g.targets, g.group.Add(strconv.Itoa(i)))
		}
		f.gateways = append(f.gateways, g)
	}
	return f
}

// serve sends a request where its gateway says, and on to the next cluster if that refuses.
func (f *fleet) serve(q *request) (a answer) {
	for f.world.pooled && len(f.gateways) > 1 && f.reported+time.Second <= q.at {
		f.reported += time.Second
		f.ends.until(f.reported)
		f.operator.relay(f.reported, f.gateways)
	}
	f.ends.until(q.at)
	g, kind := f.gateways[q.gateway], kindOf(q, f.world.routes[q.route].write)
	first := g.pick(q.at, kind, f.dice)
	for n := range g.targets {
		i := (first + n) % len(g.targets)
		call := g.targets[i].Begin(q.at, kind)
		if a = f.clusters[i].serve(q); !a.refused {
			call.Accepted()
			f.ends.schedule(call, q.at, a)
			break
		}
		call.End(q.at, degraded.Refused)
	}
	return a
}

// pick is a model of gateway/balance.
func (g gateway) pick(now time.Duration, k degraded.Kind, d dice) int {
	turn := degraded.Own
	for i, t := range g.targets {
		if t.Takes(now, turn, k, d.Float64()) {
			return i
		}
		turn = degraded.Instead
	}
	for i, t := range g.targets {
		if t.Takes(now, degraded.Fallback, k, 0) {
			return i
		}
	}
	return 0
}

type end struct {
	at      time.Duration
	call    degraded.Call
	outcome degraded.Outcome
}

// ends is a heap of the outcomes that gateways have yet to see.
type ends []*end

func (e *ends) schedule(call degraded.Call, began time.Duration, a answer) {
	if !call.Sampled() {
		return
	}
	outcome := degraded.Abandoned
	if a.status != 0 {
		outcome = outcomeOf(a.status)
	}
	if heap.Push(e, &end{began + a.took, call, outcome}); a.breaksAfter > 0 {
		heap.Push(e, &end{began + a.took + a.breaksAfter, call, degraded.Failed})
	}
}

func (e *ends) until(now time.Duration) {
	for len(*e) > 0 && (*e)[0].at <= now {
		next := heap.Pop(e).(*end)
		next.call.End(next.at, next.outcome)
	}
}

func (e *ends) Len() int           { return len(*e) }
func (e *ends) Less(i, j int) bool { return (*e)[i].at < (*e)[j].at }
func (e *ends) Swap(i, j int)      { (*e)[i], (*e)[j] = (*e)[j], (*e)[i] }
func (e *ends) Push(x any)         { *e = append(*e, x.(*end)) }

func (e *ends) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}
