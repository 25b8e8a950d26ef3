package pool

import (
	"context"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/process/worker"
)

const (
	// maxAhead bounds the dials under way: a few shared tunnels serve any number of streams that wait.
	maxAhead = 4
	// maxGrowth bounds them instead while a path has fewer tunnels than it lately had streams.
	maxGrowth = 16
	// maxWarm bounds how many empty tunnels are dialled ahead of demand. Those that demand has left
	// behind may be more.
	maxWarm = 64
	// minShared is up to how many shared tunnels are dialled ahead even while CPU is short.
	minShared = 2
	// shrinkPause is how long nothing is dialled ahead after Shrink, only to be closed again.
	shrinkPause = time.Second
	// growthPause is how long after Shrink the pool does not grow to its peak of streams.
	growthPause = time.Minute
)

// size is how many tunnels there are, and should be.
type size struct {
	dialled     int           // stand, or are being dialled
	dialing     int           // of them, are being dialled
	target      int           // empty ones that are wanted
	peak        int           // streams that the path has lately had at once: as many shared tunnels are wanted
	notAhead    time.Duration // before this nothing is dialled ahead of demand
	noGrowth    time.Duration // before this peak stays 0
	lastDialled time.Duration // when a dial last succeeded
}

// Fill dials what is missing.
func (p *Pool[T]) Fill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dialMore()
}

// Pause dials nothing ahead of demand for a while.
func (p *Pool[T]) Pause(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pause(d)
}

func (p *Pool[T]) pause(d time.Duration) {
	p.size.notAhead = max(p.size.notAhead, p.deps.Now()+d)
	time.AfterFunc(d, p.Fill)
}

// dialMore dials for those who wait, and a few ahead of demand. The caller holds the lock.
func (p *Pool[T]) dialMore() {
	if p.ctx == nil {
		return
	}
	want, growth := len(p.waiting), 0
	if p.state != table.PathDown && !p.retired && p.deps.Now() >= p.size.notAhead && !p.deps.Draining() && !p.sparesCPU() {
		p.size.target = max(p.size.target, p.deps.Warm())
		want += max(0, min(maxAhead, p.size.target-len(p.own.empty), p.cfg.MaxShared-len(p.own.shared)))
		growth = min(maxGrowth, p.size.peak-p.size.dialled+p.size.dialing)
	}
	want = max(min(want, maxAhead), growth)
	for ctx := p.ctx; p.size.dialing < want && p.size.dialing < p.deps.Parallel() && p.size.dialled < p.cfg.MaxTunnels; {
		p.size.dialing++
		p.size.dialled++
		p.work.Go(func() { worker.Deepen(); p.dialOne(ctx) })
	}
}

// sparesCPU says whether streams share the tunnels that there are, because a handshake costs as much as dozens of calls.
// The caller holds the lock.
func (p *Pool[T]) sparesCPU() bool {
	return len(p.own.shared) >= minShared && p.deps.Lagging != nil && p.deps.Lagging()
}

// dialOne dials a tunnel for whoever needs it next. A dial that fails speaks for all who have waited
// since it began, unless another one has succeeded meanwhile.
func (p *Pool[T]) dialOne(ctx context.Context) {
	began := p.deps.Now()
	t, err := p.dial(ctx)
	p.mu.Lock()
	spare := err == nil && len(p.waiting) == 0
	switch {
	case err != nil:
		if p.size.dialled--; p.size.lastDialled <= began {
			p.giveUp(began, err)
		}
		p.pause(p.deps.Backoff()) // heartbeats say when the path is back
	case !spare: // whatever the peer says on it already: that is the answer
		p.give(claim[T]{tunnel: t})
		fallthrough
	default:
		p.size.lastDialled = p.deps.Now()
	}
	p.mu.Unlock()
	if spare {
		p.Release(t)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.size.dialing--
	p.dialMore()
}

// dial is called off when the path goes down. One that is down already is still tried: it may be the last.
func (p *Pool[T]) dial(ctx context.Context) (T, error) {
	p.mu.Lock()
	up, down := p.up, p.state == table.PathDown
	p.mu.Unlock()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if !down {
		defer context.AfterFunc(up, func() { cancel(ErrDown) })()
	}
	return p.deps.Dial(ctx)
}

// Decay forgets old demand, and ends the empty tunnels that were used least lately: one, or a
// sixteenth of those that are too many.
func (p *Pool[T]) Decay() {
	p.mu.Lock()
	if over := p.size.target - p.deps.Warm(); over > 0 {
		p.size.target -= (over + 15) / 16
	}
	p.size.peak -= (p.size.peak + 15) / 16
	p.retireOldest((len(p.own.empty) - p.size.target + 15) / 16)
}

// Shrink ends all empty tunnels beyond the warm ones at once. If the peer depends on them, as many
// stay as it may need.
func (p *Pool[T]) Shrink(peerDepends bool) {
	p.mu.Lock()
	keep := maxWarm
	p.size.peak, p.size.noGrowth = 0, p.deps.Now()+growthPause
	if !peerDepends {
		keep = p.deps.Warm()
		if p.size.target = keep; len(p.own.empty) > keep {
			p.pause(shrinkPause)
		}
	}
	p.retireOldest(len(p.own.empty) - keep)
}

// retireOldest ends n empty tunnels. The caller holds the lock, which it gives up.
func (p *Pool[T]) retireOldest(n int) {
	oldest := p.own.removeOldest(n)
	p.mu.Unlock()
	for _, t := range oldest {
		t.Retire()
	}
}

// Retire ends the empty tunnels now and the others as they become empty, and dials nothing ahead any more.
func (p *Pool[T]) Retire() {
	p.mu.Lock()
	p.retired = true
	p.retireOldest(len(p.own.empty))
}

// TakeWorn takes some of the tunnels out that worn names, for the caller to end: a sixteenth, or a
// few. Called again and again, it replaces all of them little by little.
func (p *Pool[T]) TakeWorn(worn func(T) bool) []T {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := slices.Concat(p.own.empty, p.own.shared)
	var old []T
	for _, t := range all {
		if len(old) < max(maxAhead, len(all)/16) && !slices.Contains(old, t) && worn(t) {
			old = append(old, t)
			p.own.remove(t)
		}
	}
	p.dialMore()
	return old
}
