package pace

import (
	"maps"
	"slices"
	"time"
)

const (
	// MaxWait is after how long a transfer goes on whatever the rate, so that nobody takes it for stalled.
	MaxWait = 2 * time.Second
	// pacedTick is how often a round ends while there is a limit, and watchTick while transfers move without one.
	pacedTick, watchTick = 10 * time.Millisecond, 20 * time.Millisecond
	// A port may save the pieces of burstSpan, and at least minBurst.
	burstSpan, minBurst = 20 * time.Millisecond, 4
)

// Pacer has a queue for each key. All times are of one monotonic clock, and positive.
type Pacer[K comparable] struct {
	limit  limit
	queues map[K]*queue
	busy   []*queue // those with waiters
	// budget is how many pieces the rate has left; a debt carries over. level is how many a weight of 1 has been given so far.
	budget, level float64
	// spare is how many seconds of CPU time the limit has left; a debt carries over too.
	spare float64
	// endedAt is when the latest round has ended, and cpuAtEnd the CPU clock then.
	endedAt, cpuAtEnd time.Duration

	// The current span. Its beginning is 0 while no transfer moves.
	sample            sample
	began, cpuAtBegin time.Duration
}

// queue is the transfers of one key.
type queue struct {
	weight, credit float64
	level          float64 // the Pacer's, when credit was last refilled
	waiting        []Waiter
}

// Waiter is a transfer in a queue.
type Waiter struct {
	Pieces  int
	Arrived time.Duration
	// Ready is closed by EndRound or Flush.
	Ready chan<- struct{}
}

// Pacing says whether there is a limit.
func (p *Pacer[K]) Pacing() bool { return p.limit.cores > 0 }

// Idle says that the Pacer has asked for no further round. After a Move, the caller has to end one soon.
func (p *Pacer[K]) Idle() bool { return p.began == 0 }

// Move counts the pieces if their transfer may go on at once. Otherwise the caller may pass it to Wait, before EndRound.
func (p *Pacer[K]) Move(key K, weight float64, pieces int) bool {
	if !p.Pacing() {
		p.sample.pieces += pieces
		return true
	}
	q := p.queues[key]
	if q == nil {
		q = &queue{credit: p.burst(), level: p.level}
		p.queues[key] = q
	}
	q.weight = weight
	if p.refill(q); q.credit <= 0 || len(q.waiting) > 0 {
		return false
	}
	p.charge(q, pieces)
	return true
}

// Wait adds a transfer to its key's queue.
func (p *Pacer[K]) Wait(key K, w Waiter) {
	q := p.queues[key]
	if len(q.waiting) == 0 {
		p.busy = append(p.busy, q)
	}
	q.waiting = append(q.waiting, w)
}

// Waiting says whether some transfer is.
func (p *Pacer[K]) Waiting() bool { return len(p.busy) > 0 }

// EndRound takes by how much a round was late and the process's CPU clock, and lets waiting transfers go on. It returns the
// time until the next round should end; 0 is no matter.
func (p *Pacer[K]) EndRound(now, late time.Duration, cpuTime func() time.Duration) time.Duration {
	if p.measure(now, late, cpuTime); p.Pacing() {
		p.earn(now, late, cpuTime())
		p.share(now)
		return pacedTick
	}
	if p.Flush(); p.Idle() {
		return 0
	}
	return watchTick
}

// Flush lets all transfers go on, and ends pacing.
func (p *Pacer[K]) Flush() {
	for _, q := range p.busy {
		for _, w := range q.waiting {
			close(w.Ready)
		}
	}
	p.limit.lift()
	p.queues, p.busy = nil, nil
}

// measure adjusts the limit at the end of each span.
func (p *Pacer[K]) measure(now, late time.Duration, cpuTime func() time.Duration) {
	if p.Idle() {
		if p.sample.pieces > 0 {
			p.beginSpan(now, cpuTime())
		}
		return
	}
	s := &p.sample
	if s.waited = s.waited || p.Waiting(); late >= minStall {
		s.stalled += late
	}
	if s.elapsed = now - p.began; s.elapsed < span {
		return
	}
	cpu := cpuTime()
	s.cpu = cpu - p.cpuAtBegin
	if p.limit.adjust(*s); s.pieces == 0 && !p.Pacing() {
		now = 0
	}
	p.beginSpan(now, cpu)
	maps.DeleteFunc(p.queues, func(_ K, q *queue) bool {
		p.refill(q)
		return len(q.waiting) == 0 && q.credit >= p.burst() // a new queue is the same
	})
}

func (p *Pacer[K]) beginSpan(now, cpu time.Duration) {
	p.sample, p.began, p.cpuAtBegin = sample{}, now, cpu
}

// earn adds the time since the previous round to the budget. What a stall has taken is not made up for: that would
// cause the next one.
func (p *Pacer[K]) earn(now, late, cpu time.Duration) {
	l := &p.limit
	if p.queues == nil {
		p.queues, p.budget, p.level, p.spare, p.endedAt, p.cpuAtEnd = map[K]*queue{}, 0, 0, 0, now, cpu
	}
	elapsed, running := now-p.endedAt, now-p.endedAt
	if late >= minStall {
		running = max(0, elapsed-late)
	}
	p.spare += l.cores*running.Seconds() - (cpu - p.cpuAtEnd).Seconds()
	p.spare = min(max(p.spare, -l.cores*period.Seconds()), l.cores*pacedTick.Seconds())
	earned := l.floor * elapsed.Seconds()
	if p.spare >= 0 {
		earned = max(earned, l.rate*running.Seconds())
	}
	p.budget = min(max(p.budget, -l.rate*period.Seconds()), 0) + earned
	p.endedAt, p.cpuAtEnd = now, cpu
}

// share gives the budget to the queues that wait. The others get as much for their weight, up to a burst.
func (p *Pacer[K]) share(now time.Duration) {
	weights := 0.0
	for _, q := range p.busy {
		weights += q.weight
	}
	p.level += max(0, p.budget) / max(1, weights)
	p.busy = slices.DeleteFunc(p.busy, func(q *queue) bool {
		p.release(q, now)
		return len(q.waiting) == 0
	})
}

func (p *Pacer[K]) release(q *queue, now time.Duration) {
	for p.refill(q); len(q.waiting) > 0; q.waiting = q.waiting[1:] {
		w := q.waiting[0]
		switch {
		case q.credit > 0:
			p.charge(q, w.Pieces)
		case now-w.Arrived < MaxWait:
			return
		default: // a port with very many transfers would take the budget from all others
			p.sample.pieces += w.Pieces
		}
		close(w.Ready)
	}
}

func (p *Pacer[K]) burst() float64 {
	return max(minBurst, p.limit.rate*burstSpan.Seconds(), p.limit.floor*period.Seconds())
}

func (p *Pacer[K]) refill(q *queue) {
	q.credit, q.level = min(p.burst(), q.credit+q.weight*(p.level-q.level)), p.level
}

func (p *Pacer[K]) charge(q *queue, pieces int) {
	q.credit, p.budget = q.credit-float64(pieces), p.budget-float64(pieces)
	p.sample.pieces += pieces
}
