package admission

import (
	"context"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

const (
	// shedFrom is the part of the memory budget from which on nothing new is taken, and
	// shedUntil where that ends.
	shedFrom, shedUntil = 0.95, 0.90
	// lookEvery bounds how much can be taken between two looks when memory is nearly short.
	// Before that a look comes when half of what is left could be gone, and lookRest after
	// the last one at most: a look costs some 100 µs, and an idle gateway has little else to do.
	lookEvery, lookRest = 100 * time.Millisecond, 2 * time.Second
	// fastest is how fast memory is taken at most, in bytes per second: by 5,000 connections
	// of 20 KiB each.
	fastest = 100 << 20
	// collectEvery is how often garbage is collected while nothing new is taken: nobody
	// else would find out that there is room again.
	collectEvery = 2 * time.Second
	// goShare of a container's limit is Go's, where GOMEMLIMIT does not say less; what
	// the kernel needs for sockets beyond the rest is taken from it.
	goShare = 0.90
)

// Memory knows whether memory is too short for anything new. The budget is GOMEMLIMIT,
// or nine tenths of the container's limit, whichever is less; without either there is
// always room. Run makes it look.
type Memory struct {
	shedding atomic.Bool
	use      atomic.Uint64 // of the budget, as float64's bits
	look     func() memory
	collect  func()
	relax    func(percent int) // the collector, see collector
	rush     rush
	credit   credit
	limit    atomic.Int64 // of the last look
	promised func() int64 // see Room.CountPromised; nil is nothing
}

// memory is one look at it, in bytes.
type memory struct {
	needed  uint64 // what the last collection found alive with its gaps, stacks, the runtime's own
	total   uint64 // needed, and garbage
	scanned uint64 // by the last collection, stacks included: what GOGC is a part of
	limit   uint64 // of total; 0 is none
	group   group
}

// NewMemory watches this process.
func NewMemory() *Memory {
	configured := debug.SetMemoryLimit(-1)
	root := os.DirFS("/sys/fs/cgroup")
	own, _ := os.ReadFile("/proc/self/cgroup") // without it those at the top are left
	groups := controllers(root, string(own))
	return &Memory{look: func() memory { return look(readGroup(root, groups), configured) }, collect: runtime.GC,
		relax: collector(), rush: rush{begun: make(chan struct{}, 1)}}
}

// Shedding says whether nothing new should be taken.
func (m *Memory) Shedding() bool { return m.shedding.Load() }

// Use is the part of the budget that is needed: 0 without a limit, 1 when it is full.
func (m *Memory) Use() float64 { return math.Float64frombits(m.use.Load()) }

// Run looks until ctx ends.
func (m *Memory) Run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	defer m.relax(0)
	collected := time.Now()
	for {
		now := m.withPromised(m.look())
		use := now.use()
		m.use.Store(math.Float64bits(use))
		shed := use >= shedFrom || m.Shedding() && use >= shedUntil
		m.shedding.Store(shed)
		m.credit.grant(now, time.Now())
		if shed && time.Since(collected) >= collectEvery {
			m.collect()
			collected = time.Now()
		}
		percent, lasts := 0, now.lasts()
		if m.rush.on() {
			percent, lasts = now.rushPercent(), lookEvery
		}
		m.relax(percent)
		timer.Reset(lasts)
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-m.rush.begun:
		}
	}
}

// left is how many bytes may still be taken before nothing new is.
func (m memory) left() (bytes float64, bounded bool) {
	limit := m.limit
	if limit == 0 || m.group.limit > 0 && m.group.limit < limit {
		limit = m.group.limit
	}
	return (shedFrom - m.use()) * float64(limit), limit > 0
}

// lasts is how long there surely is room, and so when to look again.
func (m memory) lasts() time.Duration {
	left, bounded := m.left()
	if !bounded {
		return lookRest
	}
	return max(lookEvery, min(lookRest, time.Duration(left/2/fastest*float64(time.Second))))
}

// use is the part that is needed of the tighter of the two limits. Garbage does not
// count: Go collects it before its limit is reached.
func (m memory) use() float64 {
	use := 0.0
	if m.limit > 0 {
		use = float64(m.needed) / float64(m.limit)
	}
	if m.group.limit > 0 {
		garbage := min(m.group.used, m.total-min(m.total, m.needed))
		use = max(use, float64(m.group.used-garbage)/float64(m.group.limit))
	}
	return use
}

var samples = [...]string{"/gc/heap/live:bytes", "/memory/classes/heap/objects:bytes", "/memory/classes/total:bytes", "/memory/classes/heap/released:bytes",
	"/memory/classes/heap/free:bytes", "/memory/classes/heap/unused:bytes", "/gc/scan/stack:bytes"}

// look reads the runtime's figures, and keeps Go's limit at what the
// container leaves to it. configured is GOMEMLIMIT.
func look(container group, configured int64) memory {
	var read [len(samples)]metrics.Sample
	for i, name := range samples {
		read[i].Name = name
	}
	metrics.Read(read[:])
	live, objects, total := read[0].Value.Uint64(), read[1].Value.Uint64(), read[2].Value.Uint64()
	released, free, unused := read[3].Value.Uint64(), read[4].Value.Uint64(), read[5].Value.Uint64()
	m := memory{total: total - released, scanned: live + read[6].Value.Uint64(), group: container}
	// Of the heap what lives is needed, and half as much again: the gaps that connections leave between
	// others take no stack and no socket, and the collector cannot give them back.
	m.needed = m.total - min(m.total, objects+free+unused) + live + live/2
	limit := goLimit(configured, m)
	if now := debug.SetMemoryLimit(-1); limit != now && math.Abs(float64(limit-now)) > float64(now)/64 {
		debug.SetMemoryLimit(limit)
	}
	if limit != math.MaxInt64 {
		m.limit = uint64(limit) //nolint:gosec // positive
	}
	return m
}

// goLimit is what Go may use: what was configured, and no more than the container's
// limit leaves beside the kernel's part.
func goLimit(configured int64, m memory) int64 {
	if m.group.limit == 0 {
		return configured
	}
	kernel := m.group.used - min(m.group.used, m.total)
	left := min(goShare*float64(m.group.limit), shedFrom*float64(m.group.limit)-float64(kernel))
	return min(configured, int64(max(left, float64(m.group.limit)/4)))
}
