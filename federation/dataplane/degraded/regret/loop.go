package regret

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"
)

// loop is callers that each wait for an answer before their next call. Without workers, calls come as a Poisson process.
type loop struct {
	workers int
	think   time.Duration
	// tcp says that each worker keeps a connection, for lifetime or until a call fails. Gateways see only its first call.
	tcp      bool
	lifetime time.Duration
	// frozen says that a hung server does not react to a probe either.
	frozen bool
}

// connection is a worker's in a TCP pool.
type connection struct {
	open             bool
	cluster, gateway int
	opened           time.Duration
}

func (c *connection) isOpen() bool { return c != nil && c.open }

func (c *connection) displaced(now time.Duration) bool {
	return c.isOpen() && c.cluster != 0 && now-c.opened >= time.Second
}

func (w *World) drawLoop(d dice) {
	w.loop = loop{workers: int(d.between(2, 64)), think: d.seconds(0.05, 1)}
	w.gateways = min(w.gateways, 1+d.IntN(4))
	w.rate = float64(w.loop.workers) / (w.loop.think + w.latency).Seconds()
	w.onset = d.seconds(20, 60) + scale(time.Second, 200/w.rate)
}

func (w *World) drawPool(d dice) {
	w.drawLoop(d)
	w.loop.tcp, w.loop.lifetime, w.loop.frozen = true, d.seconds(1, 600), d.chance(0.5)
	w.illness.symptom = oneOf(d, none, refuses, hangs, hangs, fails, slows, waits, idles)
}

func (l loop) String() string {
	switch {
	case l.tcp:
		return fmt.Sprintf(", a pool of %d connections that last %.0f s", l.workers, l.lifetime.Seconds())
	case l.workers > 0:
		return fmt.Sprintf(", %d workers", l.workers)
	}
	return ""
}

// calls yields each request with its answer. In a loop, the requests' times follow from the answers.
func (w *World) calls(requests []request, serve func(*request) answer) iter.Seq2[*request, answer] {
	if w.loop.workers > 0 {
		return w.loopCalls(requests, serve)
	}
	return func(yield func(*request, answer) bool) {
		for i := range requests {
			if !yield(&requests[i], serve(&requests[i])) {
				return
			}
		}
	}
}

func (w *World) loopCalls(requests []request, serve func(*request) answer) iter.Seq2[*request, answer] {
	type worker struct {
		next time.Duration
		conn connection
	}
	return func(yield func(*request, answer) bool) {
		workers := make([]*worker, w.loop.workers)
		for i := range workers {
			workers[i] = &worker{next: requests[i%len(requests)].at}
		}
		for n := 0; ; n++ {
			by, q := slices.MinFunc(workers, func(a, b *worker) int { return cmp.Compare(a.next, b.next) }), requests[n%len(requests)]
			if q.at = by.next; w.loop.tcp {
				q.conn = &by.conn
				if !by.conn.open || q.at-by.conn.opened > w.loop.lifetime {
					by.conn = connection{opened: q.at, gateway: q.gateway}
				}
			}
			if q.at >= w.onset+scored {
				return
			}
			a := serve(&q)
			if by.next += a.took + w.loop.think; !yield(&q, a) {
				return
			}
		}
	}
}

// weight is what a call counts for in a score. In a loop that is its worker's time, or a hang would hide behind its few calls.
func (w *World) weight(a answer) float64 {
	if w.loop.workers == 0 {
		return 1
	}
	return (a.took + w.loop.think).Seconds()
}
