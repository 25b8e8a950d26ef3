package udp

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/gateway/admission/share"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

const (
	// sweepEvery is how often flows are checked, while there are any.
	sweepEvery = 200 * time.Millisecond
	// shutdownGrace is how long a gateway that shuts down waits for outstanding answers.
	shutdownGrace = time.Second
	// evictSample is how many flows are compared for an eviction. Sampling keeps a shared list, and
	// its lock, off the path of each datagram.
	evictSample = 32
	// evictAfter is how long a flow that may still get an answer is safe from eviction.
	evictAfter = time.Second
)

// The reasons why a flow ends, as the metrics name them.
const (
	endIdle     = "idle"
	endEvicted  = "evicted"
	endClosed   = "closed"
	endShutdown = "shutdown"
)

// Table holds the flows of one side of a gateway, and ends those that are idle.
type Table[K comparable] struct {
	shared
	leaving func() bool

	mu       sync.RWMutex
	flows    map[K]*Flow
	shares   share.Counts  // of flows
	sweeper  *time.Timer   // nil without flows
	deadline time.Duration // of the shutdown; 0 is none
}

// shared is what the flows of a table have in common.
type shared struct {
	cfg    Config
	egress bool // Put takes what clients send; else what pods answer
	start  time.Time
	queued atomic.Int64
}

func (s *shared) now() time.Duration { return time.Since(s.start) }

// NewTable makes an empty table for telemetry.Egress or telemetry.Ingress. Once leaving returns true,
// each flow ends when it has its answers, or after a second.
func NewTable[K comparable](cfg Config, side string, leaving func() bool) *Table[K] {
	return &Table[K]{shared: shared{cfg: cfg, egress: side == telemetry.Egress, start: time.Now()}, leaving: leaving, flows: map[K]*Flow{}}
}

// Get returns the flow of a key, or nil.
func (t *Table[K]) Get(key K) *Flow {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.flows[key]
}

// Open adds a flow for a key that has none, or an ended one. It returns nil if the table is full of
// flows in use. The flow's context ends with ctx. The caller must end the flow.
func (t *Table[K]) Open(ctx context.Context, key K, metrics *telemetry.UDP) *Flow {
	f := newFlow(ctx, &t.shared, metrics)
	f.remove = func() { t.remove(key, f) }
	for !t.add(key, f) {
		if !t.evictFor(f) {
			f.cancel()
			return nil
		}
	}
	return f
}

func (t *Table[K]) add(key K, f *Flow) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.shares.Held(f.holder).Fits(t.cfg.MaxFlows - len(t.flows)) {
		return false
	}
	if ended := t.flows[key]; ended != nil {
		t.shares.Add(ended.holder, -1)
	}
	t.shares.Add(f.holder, 1)
	t.flows[key] = f
	f.metrics.Flows.Inc()
	if t.sweeper == nil {
		t.sweeper = time.AfterFunc(sweepEvery, t.sweep)
	}
	return true
}

func (t *Table[K]) remove(key K, f *Flow) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.flows[key] == f {
		delete(t.flows, key)
		t.shares.Add(f.holder, -1)
	}
	if len(t.flows) == 0 && t.sweeper != nil {
		t.sweeper.Stop()
		t.sweeper = nil
	}
}

// Evict ends a flow that is not in use, and says whether it found one. It prefers a finished lookup,
// so that a busy resolver does not displace long-lived flows; then the least recently used flow.
func (t *Table[K]) Evict() bool { return t.evictFor(nil) }

// evictFor is Evict for a new flow, or for nil.
func (t *Table[K]) evictFor(next *Flow) bool {
	victim := t.victim(next)
	if victim != nil {
		victim.end(endEvicted)
	}
	return victim != nil
}

func (t *Table[K]) victim(next *Flow) (oldest *Flow) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	longest, seen := evictAfter, 0
	for _, f := range t.flows { // from a random one on
		if next != nil && !t.mayDisplace(next, f) {
			continue
		}
		if f.lookupDone() {
			return f
		}
		if quiet := f.Quiet(); quiet >= longest {
			oldest, longest = f, quiet
		}
		if seen++; seen == evictSample {
			break
		}
	}
	return oldest
}

// mayDisplace keeps a flow that exceeds a share from displacing those outside that share. The caller holds the lock.
func (t *Table[K]) mayDisplace(next, f *Flow) bool {
	free := t.cfg.MaxFlows - len(t.flows)
	if free == 0 || f.holder == next.holder {
		return true
	}
	return f.metrics.Of.Namespace == next.metrics.Of.Namespace && share.Held{Service: t.shares.Held(next.holder).Service}.Fits(free)
}

func (t *Table[K]) sweep() {
	leaving, now := t.leaving(), t.now()
	t.mu.Lock()
	if leaving && t.deadline == 0 {
		t.deadline = now + shutdownGrace
	}
	flows, overdue := slices.Collect(maps.Values(t.flows)), now >= t.deadline
	if t.sweeper != nil {
		t.sweeper.Reset(sweepEvery)
	}
	t.mu.Unlock()
	for _, f := range flows {
		switch {
		case leaving && (overdue || !f.awaitsAnswer()):
			f.end(endShutdown)
		case f.idle(len(flows) > t.cfg.MaxFlows/8):
			f.end(endIdle)
		default:
			f.check(now)
		}
	}
}
