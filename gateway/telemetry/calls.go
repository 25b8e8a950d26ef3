package telemetry

import (
	"math/bits"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Calls counts what became of what local clients asked of imported services lately: of each
// connection or, where it speaks HTTP, of each request. Safe for concurrent use.
type Calls struct {
	now func() time.Duration

	mu    sync.Mutex
	ports map[federation.ServicePort]*callCount // only those that have something to say
}

type callCount struct {
	outcomes window
	waits    histogram
	// responses counts the late ones as failed.
	responses window
	heads     histogram
}

// NewCalls counts nothing yet; now is a monotonic clock.
func NewCalls(now func() time.Duration) *Calls {
	return &Calls{now: now, ports: map[federation.ServicePort]*callCount{}}
}

// Taken counts a connection that an endpoint has accepted, wait after it was opened.
func (c *Calls) Taken(sp federation.ServicePort, wait time.Duration) {
	c.Served(sp)
	c.Waited(sp, wait)
}

// Waited counts how long an endpoint took to accept a connection whose requests count by themselves.
func (c *Calls) Waited(sp federation.ServicePort, wait time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.of(sp).waits.add(c.now(), wait)
}

// Responded counts how long a request waited for the head of its response, or in vain, against a promise.
func (c *Calls) Responded(sp federation.ServicePort, wait, promised time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n, now := c.of(sp), c.now()
	n.responses.add(now, wait > promised)
	n.heads.add(now, wait)
}

// Served counts a connection that was taken, or a request that was answered.
func (c *Calls) Served(sp federation.ServicePort) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.of(sp).outcomes.add(c.now(), false)
}

// Failed counts one that nobody took, or that broke, by no doing of its client.
func (c *Calls) Failed(sp federation.ServicePort) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.of(sp).outcomes.add(c.now(), true)
}

func (c *Calls) of(sp federation.ServicePort) *callCount { return entry(c.ports, sp) }

// Calls are the counts of this moment, without the ports that nobody called; never nil.
// promised is how long acceptance may take at a port, 0 for as long as it likes. The map is the
// caller's.
func (c *Calls) Calls(promised func(federation.ServicePort) time.Duration) map[federation.ServicePort]table.PortCalls {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	out := make(map[federation.ServicePort]table.PortCalls, len(c.ports))
	for sp, n := range c.ports {
		var calls table.PortCalls
		calls.Outcomes, calls.Failed = n.outcomes.sum(now)
		calls.Slowest = n.waits.p99(now)
		if bound := promised(sp); bound > 0 && calls.Slowest > 0 {
			calls.Late = min(n.waits.above(now, bound), calls.Outcomes)
		}
		if calls.Responses, calls.LateResponses = n.responses.sum(now); calls.Responses > 0 {
			calls.SlowestResponse = n.heads.p99(now)
		}
		if calls == (table.PortCalls{}) {
			delete(c.ports, sp)
			continue
		}
		out[sp] = calls
	}
	return out
}

// buckets of a histogram are eighths of powers of two of a microsecond: a figure is at
// most 1/8 too high. The last one is for all above 67 s.
const buckets = 8 * 24

// histogram counts durations over the last table.UseWindow. The zero value is empty.
type histogram struct{ ring[map[uint8]uint32] }

func (h *histogram) add(now, d time.Duration) {
	s := h.turn(now)
	if *s == nil {
		*s = map[uint8]uint32{}
	}
	(*s)[bucket(d)]++
}

// p99 is the upper end of the bucket in which the slowest of a hundred lies; 0 if there
// is nothing.
func (h *histogram) p99(now time.Duration) time.Duration {
	h.turn(now)
	var counts [buckets]uint32
	total := uint32(0)
	for _, s := range h.slots {
		for b, n := range s {
			counts[b] += n
			total += n
		}
	}
	above := total / 100 // may be slower
	for b := buckets - 1; b >= 0; b-- {
		if counts[b] > above {
			return upper(uint8(b)) //nolint:gosec // bounded
		}
		above -= counts[b]
	}
	return 0
}

// above counts what took longer than d, but for what shares its bucket.
func (h *histogram) above(now, d time.Duration) (n uint32) {
	h.turn(now)
	for _, s := range h.slots {
		for b, some := range s {
			if b > bucket(d) {
				n += some
			}
		}
	}
	return n
}

// bucket is that of a duration: the power of two below it, and the next three bits.
func bucket(d time.Duration) uint8 {
	us := uint64(max(8, d.Microseconds())) //nolint:gosec // positive
	power := bits.Len64(us) - 1            // 3 and up
	eighth := us >> (power - 3) & 7
	return uint8(min(uint64(power-3)*8+eighth, buckets-1)) //nolint:gosec // bounded
}

// upper is what all durations of a bucket are below.
func upper(b uint8) time.Duration {
	power, eighth := int(b)/8, uint64(b)%8
	return time.Duration((8+eighth+1)<<power) * time.Microsecond //nolint:gosec // bounded
}
