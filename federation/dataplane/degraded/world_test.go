package degraded_test

import (
	"container/heap"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

// never is the time of an answer that does not come.
const never = time.Hour

// request is what a client sends. It gives up after timeout.
type request struct {
	kind    degraded.Kind
	timeout time.Duration
}

// server answers a request after some time.
type server func(w *world, r request) (time.Duration, degraded.Outcome)

func well(*world, request) (time.Duration, degraded.Outcome) {
	return 10 * time.Millisecond, degraded.Served
}

func always(took time.Duration, o degraded.Outcome) server {
	return func(*world, request) (time.Duration, degraded.Outcome) { return took, o }
}

// sometimes is ill for a share of the requests.
func sometimes(share float64, ill server) server {
	return func(w *world, r request) (time.Duration, degraded.Outcome) {
		if w.rng.Float64() < share {
			return ill(w, r)
		}
		return well(w, r)
	}
}

// only is ill for one client or path.
func only(k degraded.Kind, ill server) server {
	return func(w *world, r request) (time.Duration, degraded.Outcome) {
		if r.kind.Client == k.Client || r.kind.Path == k.Path {
			return ill(w, r)
		}
		return well(w, r)
	}
}

// queue serves one request after the other, at a rate. It drops what has waited for 3 s.
func queue(perSecond float64) server {
	var free time.Duration
	return func(w *world, _ request) (time.Duration, degraded.Outcome) {
		if free-w.now > 3*time.Second {
			return never, degraded.Served
		}
		free = max(free, w.now) + time.Duration(float64(time.Second)/perSecond)
		return free - w.now, degraded.Served
	}
}

var (
	fails = always(10*time.Millisecond, degraded.Failed)
	hangs = always(never, degraded.Served)
)

// world is one gateway that calls clusters tier by tier, in virtual time.
type world struct {
	rng     *rand.Rand
	now     time.Duration
	rate    int // calls a second
	perTier int // clusters that share a tier's calls
	group   *degraded.Group
	targets []*degraded.Target
	servers []server
	client  func(*world) request
	// idle says whether a call is a connection that its client closes unused; nil is never.
	idle func(*world) bool
	// lag is what the gateway adds to each call, and excuses.
	lag  time.Duration
	ends ends
}

// newWorld has a cluster for each server. Each tier is 60 ms further away than the one before.
func newWorld(seed uint64, rate int, policy federation.DegradedPolicy, servers ...server) *world {
	w := &world{rng: rand.New(rand.NewPCG(seed, 1)), now: time.Hour, rate: rate, perTier: 1, group: degraded.NewGroup(degraded.DefaultConfig()), servers: servers}
	w.client = clients(1, 1, 3*time.Second)
	w.group.SetPolicy(policy)
	for i := range servers {
		w.targets = append(w.targets, w.group.Add("c"+strconv.Itoa(i)))
	}
	return w
}

// newTiers has perTier clusters for each server. Like a gateway, it adds a target when it first asks it.
func newTiers(seed uint64, rate, perTier int, servers ...server) *world {
	w := newWorld(seed, rate, noPolicy)
	w.perTier, w.targets = perTier, make([]*degraded.Target, perTier*len(servers))
	w.setTiers(servers...)
	return w
}

func (w *world) setTiers(servers ...server) {
	w.servers = nil
	for _, s := range servers {
		w.servers = append(w.servers, slices.Repeat([]server{s}, w.perTier)...)
	}
}

func (w *world) target(i int) *degraded.Target {
	if w.targets[i] == nil {
		w.targets[i] = w.group.Add("c" + strconv.Itoa(i))
	}
	return w.targets[i]
}

// clients draws each request from so many clients and paths, which are numbered from 1.
func clients(n, paths uint32, timeout time.Duration) func(*world) request {
	return func(w *world) request {
		return request{degraded.Kind{Client: 1 + w.rng.Uint32N(n), Path: 1 + w.rng.Uint32N(paths)}, timeout}
	}
}

// result counts the calls of a period.
type result struct {
	calls, bad int
	at         [4]int // by tier
}

func (r result) badPercent() float64   { return 100 * float64(r.bad) / float64(r.calls) }
func (r result) movedPercent() float64 { return 100 - 100*float64(r.at[0])/float64(r.calls) }

func (w *world) run(d time.Duration) (r result) {
	for end := w.now + d; w.now < end; w.now += time.Second / time.Duration(w.rate) {
		for len(w.ends) > 0 && w.ends[0].at <= w.now {
			e := heap.Pop(&w.ends).(ending)
			e.call.End(e.at, e.outcome)
		}
		req := w.client(w)
		i := w.pick(req.kind)
		took, outcome := w.servers[i](w, req)
		if took += w.lag + time.Duration(i/w.perTier+1)*60*time.Millisecond; took > req.timeout {
			took, outcome = req.timeout, degraded.Abandoned
		}
		call := w.targets[i].Begin(w.now, req.kind)
		if call.Excuse(w.lag); outcome != degraded.Refused {
			call.Accepted()
		}
		if w.idle != nil && w.idle(w) {
			call.Note(w.now, degraded.Idle)
			took, outcome = time.Duration(w.rng.Int64N(int64(time.Minute))), degraded.Abandoned
		}
		heap.Push(&w.ends, ending{w.now + took, call, outcome})
		r.calls++
		if r.at[i/w.perTier]++; outcome != degraded.Served || took > time.Second {
			r.bad++
		}
	}
	return r
}

// pick returns the first target that takes the call, or the first that would as a fallback, or the first of all.
func (w *world) pick(k degraded.Kind) int {
	order := make([]int, len(w.targets))
	for i := range order {
		order[i] = i
	}
	for tier := range slices.Chunk(order, w.perTier) {
		w.rng.Shuffle(len(tier), func(i, j int) { tier[i], tier[j] = tier[j], tier[i] })
	}
	turn := degraded.Own
	for _, i := range order {
		if w.target(i).Takes(w.now, turn, k, w.rng.Float64()) {
			return i
		}
		for _, other := range order {
			w.target(other)
		}
		turn = degraded.Instead
	}
	return order[max(0, slices.IndexFunc(order, func(i int) bool { return w.targets[i].Takes(w.now, degraded.Fallback, k, 0) }))]
}

// until runs second by second until done, and returns how long that took; never if it is over limit.
func (w *world) until(limit time.Duration, done func(result) bool) time.Duration {
	for began := w.now; w.now-began < limit; {
		if at := w.now; done(w.run(time.Second)) {
			return at - began
		}
	}
	return never
}

type ending struct {
	at      time.Duration
	call    degraded.Call
	outcome degraded.Outcome
}

type ends []ending

func (e ends) Len() int           { return len(e) }
func (e ends) Less(i, j int) bool { return e[i].at < e[j].at }
func (e ends) Swap(i, j int)      { e[i], e[j] = e[j], e[i] }
func (e *ends) Push(x any)        { *e = append(*e, x.(ending)) }

func (e *ends) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}
