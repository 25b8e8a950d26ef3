//go:build !race

package regret

import (
	"container/heap"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

// condition is how a cluster answers during a phase.
type condition struct {
	// symptom is none, refuses, hangs, fails, failsLate, slows, rejects or overloads.
	symptom    symptom
	share      float64
	writesOnly bool
	// An overloaded cluster serves a share of the rate, and queues the rest or sheds it with a status.
	status int
}

var healthy = condition{symptom: none}

func drawOutage(d dice) condition {
	return condition{symptom: oneOf(d, fails, fails, hangs, refuses, failsLate), share: 1}
}

func drawCondition(d dice) condition {
	switch d.IntN(8) {
	case 0, 1:
		return healthy
	case 2, 3, 4:
		return drawOutage(d)
	case 5:
		return condition{symptom: overloads, share: d.between(0.15, 0.9), status: oneOf(d, 0, http.StatusTooManyRequests, http.StatusServiceUnavailable)}
	}
	return condition{symptom: oneOf(d, fails, hangs, refuses, slows, rejects), share: oneOf(d, 1, d.between(0.1, 0.9)), writesOnly: d.chance(0.3)}
}

// phase gives each cluster a condition. The first is the home.
type phase struct {
	lasts    time.Duration
	clusters []condition
}

// history is a service whose clusters go through phases, under open-loop calls or a pool of connections.
type history struct {
	seed     uint64
	gateways int
	// reads and writes are calls a second, over all gateways.
	reads, writes float64
	// workers each keep a TCP connection, and together make the reads; 0 is HTTP.
	workers          int
	latency, timeout time.Duration
	phases           []phase
	policy           federation.DegradedPolicy
	pods             bool
}

// drawHistory begins well, and then has up to five phases of any kind.
func drawHistory(seed uint64) *history {
	d := newDice(seed, 6)
	h := &history{seed: seed, gateways: 1 + d.IntN(4), latency: d.seconds(0.005, 0.2), timeout: d.seconds(1, 10), policy: federation.DegradedPolicy{FailuresOnly: true}}
	if h.reads, h.writes = d.between(3, 60), d.between(3, 30); d.chance(0.3) {
		h.writes = 0
	} else if d.chance(0.2) {
		h.reads = 0
	}
	clusters := oneOf(d, 2, 2, 3)
	h.add(d.seconds(10, 120), clusters, func(int) condition { return healthy })
	for range d.IntN(6) {
		h.add(d.seconds(3, 90), clusters, func(int) condition { return drawCondition(d) })
	}
	return h
}

func (h *history) add(lasts time.Duration, clusters int, of func(cluster int) condition) {
	p := phase{lasts: lasts}
	for i := range clusters {
		p.clusters = append(p.clusters, of(i))
	}
	h.phases = append(h.phases, p)
}

func (h *history) String() string {
	text := fmt.Sprintf("seed %d: %.0f reads and %.0f writes a second, %d workers, %d gateways, timeout %.1f s", h.seed, h.reads, h.writes, h.workers, h.gateways, h.timeout.Seconds())
	for _, p := range h.phases {
		text += fmt.Sprintf("\n\t%3.0f s:", p.lasts.Seconds())
		for _, c := range p.clusters {
			text += fmt.Sprintf(" [%s %.2f %t %d]", c.symptom, c.share, c.writesOnly, c.status)
		}
	}
	return text
}

// played is one call of a history. at counts from the beginning of the last phase.
type played struct {
	at                       time.Duration
	gateway, cluster, status int
	write, failed            bool
}

// stage is the state of a history while it is played.
type stage struct {
	*history
	dice     dice
	gateways []gateway
	ends     ends
	ticked   time.Duration
	now      *phase
	free     []time.Duration // when each cluster's queue is empty
	pool     []connection
}

// play calls each for every call.
func (h *history) play(each func(*stage, played)) {
	s := &stage{history: h, dice: newDice(h.seed, 7), free: make([]time.Duration, len(h.phases[0].clusters)), pool: make([]connection, h.workers)}
	for range h.gateways {
		g := gateway{group: degraded.NewGroup(degraded.DefaultConfig())}
		g.group.Connections, g.group.Replicas = h.workers > 0, h.pods
		g.group.SetPolicy(h.policy)
		for i := range s.free {
			g.targets = append(g.targets, g.group.Add(strconv.Itoa(i)))
		}
		s.gateways = append(s.gateways, g)
	}
	at, end, last := time.Second, time.Second, time.Second
	for _, p := range h.phases[:len(h.phases)-1] {
		last += p.lasts
	}
	for i := range h.phases {
		s.now, end = &h.phases[i], end+h.phases[i].lasts
		for ; at < end; at += scale(time.Second, s.dice.ExpFloat64()/(h.reads+h.writes)) {
			s.advance(at)
			call := s.call(at)
			call.at = at - last
			each(s, call)
		}
	}
}

// advance does what gateways do each second.
func (s *stage) advance(now time.Duration) {
	for s.ticked+time.Second <= now {
		s.ticked += time.Second
		if s.ends.until(s.ticked); len(s.gateways) > 1 && !s.pods {
			operator{}.relay(s.ticked, s.gateways)
		}
		for i, g := range s.gateways {
			if slices.ContainsFunc(s.pool, func(c connection) bool { return c.gateway == i && c.displaced(s.ticked) }) {
				if _, probe := g.targets[0].ReviewRecall(s.ticked); probe {
					home := s.now.clusters[0].symptom
					g.targets[0].NoteProbe(s.ticked, home != refuses, home != refuses && home != hangs)
				}
			}
		}
	}
	s.ends.until(now)
}

func (s *stage) call(now time.Duration) played {
	p := played{gateway: s.dice.IntN(len(s.gateways)), write: s.dice.chance(s.writes / (s.reads + s.writes))}
	conn := new(connection)
	if s.workers > 0 {
		conn = &s.pool[s.dice.IntN(s.workers)]
		if conn.displaced(now) && s.gateways[conn.gateway].targets[0].TakeRecall(now) {
			conn.open = false
		}
	}
	if conn.open {
		a := s.answer(conn.cluster, false, now)
		p.gateway, p.cluster, p.failed, conn.open = conn.gateway, conn.cluster, a.failed(), !a.failed()
		return p
	}
	g, kind := s.gateways[p.gateway], degraded.Kind{Client: 1 + s.dice.Uint32N(5), Path: 1 + s.dice.Uint32N(3), Write: p.write}
	for _, i := range s.order(g, now, kind) {
		call, a := g.targets[i].Begin(now, kind), s.answer(i, p.write, now)
		if p.cluster, p.status, p.failed = i, a.status, a.failed(); a.refused {
			call.End(now, degraded.Refused)
			continue
		}
		call.Accepted()
		outcome := degraded.OfStatus(a.status)
		if a.status == 0 {
			outcome = degraded.Abandoned
		} else if s.workers > 0 && !a.failed() {
			outcome = degraded.Served
		}
		heap.Push(&s.ends, &end{now + a.took, call, outcome})
		break
	}
	*conn = connection{open: !p.failed, cluster: p.cluster, gateway: p.gateway, opened: now}
	return p
}

// order is a model of gateway/upstream/balance: the target that takes a call, then those that would as a fallback, then the rest.
func (s *stage) order(g gateway, now time.Duration, k degraded.Kind) []int {
	order := []int{g.pick(now, k, s.dice)}
	for _, all := range []bool{false, true} {
		for i, t := range g.targets {
			if !slices.Contains(order, i) && (all || t.Takes(now, degraded.Fallback, k, 0)) {
				order = append(order, i)
			}
		}
	}
	return order
}

func (s *stage) answer(cluster int, write bool, now time.Duration) answer {
	c, a := s.now.clusters[cluster], answer{status: http.StatusOK, took: scale(s.latency, 0.5+0.7*min(s.dice.ExpFloat64(), 4)) + time.Duration(cluster)*40*time.Millisecond}
	switch wait := max(0, s.free[cluster]-now); {
	case c.symptom == overloads && c.status != 0 && wait > time.Second/2:
		a.status, a.took = c.status, 0
	case c.symptom == overloads:
		if a.took += wait; wait < s.timeout {
			s.free[cluster] = now + wait + scale(time.Second, 1/(c.share*(s.reads+s.writes)))
		}
	case c.writesOnly && !write || !s.dice.chance(c.share):
	case c.symptom == refuses:
		a.refused = true
	case c.symptom == hangs:
		a.took = time.Hour
	case c.symptom == fails:
		a.status = http.StatusInternalServerError
	case c.symptom == failsLate:
		a.status, a.took = http.StatusGatewayTimeout, s.timeout*3/4
	case c.symptom == slows:
		a.took += s.timeout / 2
	case c.symptom == rejects:
		a.status = http.StatusNotFound
	}
	if a.took > s.timeout {
		a.status, a.took = 0, s.timeout
	}
	return a
}
