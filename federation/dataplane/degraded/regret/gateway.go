package regret

import (
	"container/heap"
	"slices"
	"strconv"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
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
	ticked   time.Duration
	ends     ends
	// pool is the connections that the gateways have carried.
	pool []*connection
	// failed says that the illness has made a call fail, and movedEarly counts the calls that went elsewhere before.
	failed     bool
	movedEarly int
}

func newFleet(w *World, action federation.DegradedAction) *fleet {
	f := &fleet{world: w, dice: newDice(w.seed, 3), clusters: w.clusters()}
	policy := federation.DegradedPolicy{FailuresOnly: action != federation.DegradedMove}
	if w.objective {
		policy.Objectives.LatencyP99 = w.deadline
	}
	for range w.gateways {
		g := gateway{group: degraded.NewGroup(degraded.DefaultConfig())}
		g.group.Connections = w.loop.tcp
		g.group.SetPolicy(policy)
		for i := range f.clusters {
			g.targets = append(g.targets, g.group.Add(strconv.Itoa(i)))
		}
		f.gateways = append(f.gateways, g)
	}
	return f
}

// advance does what gateways do each second, up to a time.
func (f *fleet) advance(now time.Duration) {
	for f.ticked+time.Second <= now {
		f.ticked += time.Second
		if f.ends.until(f.ticked); f.world.pooled && len(f.gateways) > 1 {
			f.operator.relay(f.ticked, f.gateways)
		}
		for i := range f.gateways {
			f.recall(i)
		}
	}
	f.ends.until(now)
}

// recall is a model of how a gateway reviews the home of displaced connections.
func (f *fleet) recall(gateway int) {
	if !slices.ContainsFunc(f.pool, func(c *connection) bool { return c.gateway == gateway && c.displaced(f.ticked) }) {
		return
	}
	w := f.world
	silent := w.strikes(&request{at: f.ticked, illness: f.dice.Float32()}) && (w.illness.symptom == refuses || w.illness.symptom == hangs && w.loop.frozen)
	home := f.gateways[gateway].targets[0]
	if _, probe := home.ReviewRecall(f.ticked); probe {
		home.NoteProbe(f.ticked, !silent || w.illness.symptom != refuses, !silent)
	}
}

// serve sends a request where its gateway says, and on to the next cluster if that refuses.
func (f *fleet) serve(q *request) (a answer) {
	w := f.world
	if f.advance(q.at); q.conn.displaced(q.at) && f.gateways[q.conn.gateway].targets[0].TakeRecall(q.at) {
		*q.conn = connection{opened: q.at}
	}
	if q.conn.isOpen() {
		return serveOn(f.clusters, q.conn.cluster, q)
	}
	g, kind := f.gateways[q.gateway], degraded.Kind{Client: q.client, Path: q.path, Write: w.routes[q.route].write}
	if q.conn != nil {
		if kind, q.conn.gateway = (degraded.Kind{Client: q.client}), q.gateway; !slices.Contains(f.pool, q.conn) {
			f.pool = append(f.pool, q.conn)
		}
	}
	if w.illness.symptom == idles && w.strikes(q) { // a spare connection, which is closed unused
		call := g.targets[f.pick(g, q.at, kind)].Begin(q.at, kind)
		call.Note(q.at, degraded.Idle)
		heap.Push(&f.ends, &end{q.at + 2*w.timeout, call, degraded.Abandoned})
	}
	first := f.pick(g, q.at, kind)
	for n := range g.targets {
		i := (first + n) % len(g.targets)
		call := g.targets[i].Begin(q.at, kind)
		a = serveOn(f.clusters, i, q)
		if f.failed = f.failed || a.resets() || w.objective && a.took > w.deadline; !a.refused {
			call.Accepted()
			if f.ends.schedule(call, q, a); q.conn != nil && !q.conn.open && a.took < time.Second {
				call.Note(q.at, degraded.Closed)
			}
			break
		}
		call.End(q.at, degraded.Refused)
	}
	return a
}

func (f *fleet) pick(g gateway, now time.Duration, k degraded.Kind) int {
	first := g.pick(now, k, f.dice)
	if first != 0 && !f.failed {
		f.movedEarly++
	}
	return first
}

// pick is a model of gateway/upstream/balance.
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

func (e *ends) schedule(call degraded.Call, q *request, a answer) {
	if !call.Sampled() {
		return
	}
	began, outcome := q.at, degraded.OfStatus(a.status)
	if a.status == 0 {
		outcome = degraded.Abandoned
	} else if q.conn.isOpen() || q.conn != nil && a.turnedAway {
		outcome = degraded.Served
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
