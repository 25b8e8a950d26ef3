package admission

import (
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

// A gateway in reserve has a heap of a few megabytes. When a region's clients come, Go would collect
// its garbage each time that it has doubled, and go through thousands of new stacks while they wait:
// a quarter of a burst's time. So the collector is held back during a rush, if memory is plenty.

const (
	// A rush is rushOf connections within rushWithin, and lasts for rushLasts after the last such.
	rushOf, rushWithin, rushLasts = 64, 100 * time.Millisecond, 2 * time.Second
	// rushBytes may be allocated between two collections then: what a thousand new tunnels take.
	rushBytes = 48 << 20
	// leastHeap is what Go's collector takes any smaller heap for.
	leastHeap = 4 << 20
)

// rush knows whether many connections come at once.
type rush struct {
	count   atomic.Uint64
	counted atomic.Pointer[time.Time] // when the first of the latest rushOf came; nil is never
	until   atomic.Pointer[time.Time] // when the rush is over; nil is that there was none
	begun   chan struct{}             // from took to Memory.Run; buffer 1, full = already told
}

// took counts a connection.
func (r *rush) took() {
	n := r.count.Add(1) % rushOf
	if n > 1 {
		return
	}
	now := time.Now()
	if n == 1 {
		r.counted.Store(&now)
		return
	}
	if first := r.counted.Load(); first == nil || now.Sub(*first) > rushWithin {
		return
	}
	r.renew(now)
}

// waits notes a call that waits for the CPU. That is a rush too: with little CPU time, a collection stalls all calls.
func (r *rush) waits() {
	if now, until := time.Now(), r.until.Load(); until == nil || until.Sub(now) < rushLasts-rushWithin {
		r.renew(now)
	}
}

func (r *rush) renew(now time.Time) {
	if last := r.until.Swap(new(now.Add(rushLasts))); last == nil || now.After(*last) {
		select {
		case r.begun <- struct{}{}:
		default:
		}
	}
}

func (r *rush) on() bool {
	until := r.until.Load()
	return until != nil && time.Now().Before(*until)
}

// rushPercent is GOGC for a rush, in whole hundreds: each change stops the world. It lets garbage
// fill the first half of the budget at most.
func (m memory) rushPercent() int {
	room := float64(rushBytes)
	if m.limit > 0 {
		room = min(room, (0.5-m.use())*float64(m.limit))
	}
	return 100 * int(room/float64(max(m.scanned, leastHeap)))
}

// collector returns what raises GOGC to a value; a lower one is what the process has begun with.
func collector() func(percent int) {
	read := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(read)
	configured := int(read[0].Value.Uint64()) //nolint:gosec // "off" is -1 again
	now := configured
	return func(percent int) {
		if percent = max(percent, configured); percent != now && configured >= 0 {
			now = percent
			debug.SetGCPercent(percent)
		}
	}
}
