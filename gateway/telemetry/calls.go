package telemetry

import (
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Calls counts what became of what local clients asked of imported services lately: of each
// connection or, where it speaks HTTP, of each request. Safe for concurrent use.
type Calls struct {
	now func() time.Duration

	mu    sync.Mutex                            // comes before that of a callCount
	ports map[federation.ServicePort]*callCount // only those that have something to say
}

type callCount struct {
	mu       sync.Mutex
	dropped  bool // it was idle, and has been taken out of ports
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

// PortCalls counts the calls to one port. It looks the port up again only after that has been idle. Safe for concurrent use.
type PortCalls struct {
	all   *Calls
	port  federation.ServicePort
	count atomic.Pointer[callCount] // nil before the first call
}

// Port returns the counter of a port's calls. A caller may keep it for the life of a connection.
func (c *Calls) Port(sp federation.ServicePort) *PortCalls { return &PortCalls{all: c, port: sp} }

// lock returns the port's counts, whose lock the caller gives up.
func (p *PortCalls) lock() *callCount {
	if n := p.count.Load(); n != nil {
		n.mu.Lock()
		if !n.dropped {
			return n
		}
		n.mu.Unlock()
	}
	p.all.mu.Lock()
	defer p.all.mu.Unlock()
	n := entry(p.all.ports, p.port)
	p.count.Store(n)
	n.mu.Lock()
	return n
}

// Waited counts how long an endpoint took to accept a connection, a flow or a request.
func (p *PortCalls) Waited(wait time.Duration) {
	n := p.lock()
	defer n.mu.Unlock()
	n.waits.add(p.all.now(), wait)
}

// Responded counts how long a request waited for the head of its response, or in vain, against a promise.
func (p *PortCalls) Responded(wait, promised time.Duration) {
	n, now := p.lock(), p.all.now()
	defer n.mu.Unlock()
	n.responses.add(now, wait > promised)
	n.heads.add(now, wait)
}

// Count counts a connection that was taken or a request that was answered or, with failed, one that nobody took or
// that broke, by no doing of its client.
func (p *PortCalls) Count(failed bool) {
	n := p.lock()
	defer n.mu.Unlock()
	n.outcomes.add(p.all.now(), failed)
}

// Calls are the counts of this moment, without the ports that nobody called; never nil.
// promised is how long acceptance may take at a port, 0 for as long as it likes. The map is the
// caller's.
func (c *Calls) Calls(promised func(federation.ServicePort) time.Duration) map[federation.ServicePort]table.PortCalls {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	out := make(map[federation.ServicePort]table.PortCalls, len(c.ports))
	for sp, n := range c.ports {
		if calls := n.report(now, promised(sp)); calls != (table.PortCalls{}) {
			out[sp] = calls
		} else {
			delete(c.ports, sp)
		}
	}
	return out
}

// report sums the window up, and marks the counts as dropped if it is empty.
func (n *callCount) report(now, promised time.Duration) (calls table.PortCalls) {
	n.mu.Lock()
	defer n.mu.Unlock()
	calls.Outcomes, calls.Failed = n.outcomes.sum(now)
	calls.Slowest = n.waits.p99(now)
	if promised > 0 && calls.Slowest > 0 {
		calls.Late = min(n.waits.above(now, promised), calls.Outcomes)
	}
	if calls.Responses, calls.LateResponses = n.responses.sum(now); calls.Responses > 0 {
		calls.SlowestResponse = n.heads.p99(now)
	}
	n.dropped = calls == table.PortCalls{}
	return calls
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
