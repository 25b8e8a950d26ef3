package admission

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/gateway/admission/internal/backlog"
	"github.com/causeway-mesh/causeway/gateway/process/batch"
)

const (
	// Without a backlog, a round ends every busyTick while calls come, and else every idleTick, to measure the delay.
	// busyTick is no divisor of a CPU quota's period, 100 ms.
	busyTick, idleTick = 40 * time.Millisecond, time.Second
	// minDelay is the least delay that counts: a process that has all the CPU it needs is late by less.
	minDelay = 20 * time.Millisecond
	// maxLag bounds Lag, which a process that was frozen would otherwise report in minutes.
	maxLag = 3 * time.Second
)

// CPU starts new calls only as fast as the process gets through its work, and measures how late that is.
// Outside Run it holds nothing back.
type CPU struct {
	// CatchUp returns when the work that was ready has run. It is nil, which asks Go's scheduler, except in tests.
	CatchUp func()
	// Used is how much CPU time the process has used. It is CPUTime, except in tests.
	Used func() time.Duration

	born time.Time
	wake chan struct{} // from calls to Run; buffer 1, full = already told

	// due is when Run should have ended the next round; 0 outside Run.
	due atomic.Int64
	// delay is by how much rounds were late, and inboundWait how long the calls of peers have waited.
	delay, inboundWait peak
	waited             atomic.Int64 // the sum of the delays

	mu        sync.Mutex
	scheduler backlog.Scheduler[queueKey]
	calledAt  time.Duration

	transfers transfers
}

// NewCPU starts nothing.
func NewCPU() *CPU { return &CPU{Used: CPUTime, born: time.Now(), wake: make(chan struct{}, 1)} }

func (c *CPU) now() time.Duration { return time.Since(c.born) + 1 }

// Run serves until ctx ends. It fails only at once, for want of a file descriptor.
func (c *CPU) Run(ctx context.Context) error {
	if c.CatchUp != nil {
		c.run(ctx, c.CatchUp)
		return nil
	}
	round, err := batch.NewRound()
	if err != nil {
		return err
	}
	c.run(ctx, round.Wait)
	return round.Close()
}

func (c *CPU) run(ctx context.Context, catchUp func()) {
	defer c.stop()
	defer c.transfers.flush()
	timer := time.NewTimer(idleTick)
	defer timer.Stop()
	for due := c.now(); ctx.Err() == nil; due = min(due, c.now()) {
		c.due.Store(int64(due))
		catchUp()
		now := c.now()
		c.delay.note(now, now-due)
		c.waited.Add(int64(now - due))
		pause := c.endTransfersRound(now, now-due, c.endRound(now))
		if due = now + pause; pause == 0 {
			continue
		}
		c.due.Store(int64(due))
		timer.Reset(pause)
		select {
		case <-ctx.Done():
		case <-c.wake:
		case <-timer.C:
		}
	}
}

func (c *CPU) stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.due.Store(0)
	c.scheduler.Flush(c.now())
}

// endRound returns the time until the next one should end.
func (c *CPU) endRound(now time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case <-c.wake: // it was meant for this round
	default:
	}
	switch {
	case c.scheduler.EndRound(now):
		return 0
	case now-c.calledAt < idleTick:
		return busyTick
	}
	return idleTick
}

// hurry has Run end the round.
func (c *CPU) hurry() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Waited is for how long in all the process has had work that waited for the CPU.
func (c *CPU) Waited() time.Duration { return time.Duration(c.waited.Load()) }

// Lag is how much this process may lately have added to an exchange for want of CPU: its longest delay, once for the
// request and once for the answer. It is 0 in a process that keeps up.
func (r *Room) Lag() time.Duration {
	if r == nil || r.CPU == nil {
		return 0
	}
	now, due := r.CPU.now(), time.Duration(r.CPU.due.Load())
	delay := max(r.CPU.delay.recent(now), now-due) // after a stall, the caller may run before Run does
	if due == 0 || delay < minDelay {
		return 0
	}
	return min(2*delay, maxLag)
}

// InboundLag is Lag for a peer's new call, which may also have to wait for its start.
func (r *Room) InboundLag() time.Duration {
	if r == nil || r.CPU == nil {
		return 0
	}
	return r.Lag() + r.CPU.inboundWait.recent(r.CPU.now())
}

// peak is the longest delay of this second and the one before. Each slot holds its second above the delay's
// milliseconds, so that the larger number is the one to keep.
type peak [2]atomic.Int64

const delayBits = 16

func (p *peak) note(now, delay time.Duration) {
	second := int64(now / time.Second)
	slot, next := &p[second%2], second<<delayBits|min(delay, maxLag).Milliseconds()
	for old := slot.Load(); delay >= minDelay && next > old && !slot.CompareAndSwap(old, next); {
		old = slot.Load()
	}
}

func (p *peak) recent(now time.Duration) (delay time.Duration) {
	for i := range p {
		if slot := p[i].Load(); slot>>delayBits >= int64(now/time.Second)-1 {
			delay = max(delay, time.Duration(slot%(1<<delayBits))*time.Millisecond)
		}
	}
	return delay
}

// Limit is the process's memory limit in bytes as of the last look; 0 is none.
func (r *Room) Limit() int64 {
	if r == nil || r.Memory == nil {
		return 0
	}
	return r.Memory.limit.Load()
}

// CountPromised makes each look at memory count so many more bytes as in use: those that others may
// make the process hold at any moment, without asking again. Call it before Memory.Run.
func (r *Room) CountPromised(bytes func() int64) {
	if r != nil && r.Memory != nil {
		r.Memory.promised = bytes
	}
}

// withPromised is a look at memory as if the promised bytes had come.
func (m *Memory) withPromised(now memory) memory {
	m.limit.Store(int64(now.limit)) //nolint:gosec // it has come from an int64
	if m.promised == nil {
		return now
	}
	bytes := uint64(max(0, m.promised())) //nolint:gosec // not negative
	now.needed, now.total, now.group.used = now.needed+bytes, now.total+bytes, now.group.used+bytes
	return now
}
