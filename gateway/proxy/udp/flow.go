package udp

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/gateway/admission/share"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// lookupDatagrams is the most that a lookup sends from one port: the queries for A and AAAA.
const lookupDatagrams = 2

// Flow is one client's datagrams at one gateway. Put queues those of the near socket, and Carry
// exchanges them with a link.
type Flow struct {
	table   *shared
	metrics *telemetry.UDP
	holder  share.Key
	ctx     context.Context
	cancel  context.CancelFunc
	remove  func()        // from the table
	more    chan struct{} // from Put to a search; buffer 1, full = already told

	last              atomic.Int64 // the table's clock at the latest datagram
	requests, answers atomic.Int64 // datagrams from the client, and to it

	mu    sync.Mutex
	queue queue
	relay *relay // nil without a link
	ended bool
}

func newFlow(ctx context.Context, table *shared, metrics *telemetry.UDP) *Flow {
	f := &Flow{table: table, metrics: metrics, holder: share.KeyOf(metrics.Of), more: make(chan struct{}, 1), queue: queue{cfg: &table.cfg, total: &table.queued, metrics: metrics}}
	f.ctx, f.cancel = context.WithCancel(ctx)
	f.last.Store(int64(table.now()))
	return f
}

// Context ends with the flow.
func (f *Flow) Context() context.Context { return f.ctx }

// Put queues a copy of a datagram for the link. It returns false if the flow has ended.
func (f *Flow) Put(datagram []byte) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ended {
		return false
	}
	f.queue.push(datagram, f.count(f.table.egress))
	if f.relay != nil {
		f.relay.flush()
		return true
	}
	select {
	case f.more <- struct{}{}:
	default:
	}
	return true
}

// count notes a datagram, and returns the time.
func (f *Flow) count(fromClient bool) time.Duration {
	now := f.table.now()
	f.last.Store(int64(now))
	if fromClient {
		f.requests.Add(1)
		f.metrics.Out.Inc()
	} else {
		f.answers.Add(1)
		f.metrics.In.Inc()
	}
	return now
}

// More signals that Early may find something. Only Put sends on it.
func (f *Flow) More() chan struct{} { return f.more }

// Early takes queued datagrams, framed for a stream that is being opened: at most limit bytes.
func (f *Flow) Early(limit int) (frames []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for {
		next := f.queue.pop(limit-len(frames), f.table.now())
		if len(next) == 0 {
			return frames
		}
		frames = append(frames, next...)
	}
}

// Discard drops what Early has given and what is queued: no link was found for it.
func (f *Flow) Discard(early []byte) {
	f.metrics.Dropped(telemetry.DropUnreachable, countFrames(early))
	f.mu.Lock()
	defer f.mu.Unlock()
	f.queue.clear(telemetry.DropUnreachable)
}

// Quiet is the time since the latest datagram in either direction.
func (f *Flow) Quiet() time.Duration { return f.table.now() - time.Duration(f.last.Load()) }

func (f *Flow) lookupDone() bool {
	n := f.requests.Load()
	return n > 0 && n <= lookupDatagrams && f.answers.Load() == n
}

func (f *Flow) awaitsAnswer() bool {
	n := f.requests.Load()
	return (n == 0 || f.answers.Load() < n) && f.Quiet() < shutdownGrace
}

func (f *Flow) idle(crowded bool) bool {
	quiet, cfg := f.Quiet(), &f.table.cfg
	return quiet >= cfg.Idle || (quiet >= cfg.AnsweredIdle || crowded && quiet >= cfg.CrowdedIdle) && f.lookupDone()
}

// check drops late datagrams, and ends a link that may no longer be used.
func (f *Flow) check(now time.Duration) {
	f.mu.Lock()
	f.queue.expire(now)
	r := f.relay
	f.mu.Unlock()
	if r == nil {
		return
	}
	if err := r.Check(); err != nil {
		r.stop(err)
	}
}

// End ends the flow, unless it has ended.
func (f *Flow) End() { f.end(endClosed) }

// EndIfEmpty ends the flow unless datagrams wait for a link, and says whether it has ended.
func (f *Flow) EndIfEmpty() bool {
	return f.endIf(endClosed, func() bool { return f.queue.bytes == 0 || f.ctx.Err() != nil })
}

func (f *Flow) end(reason string) { f.endIf(reason, func() bool { return true }) }

func (f *Flow) endIf(reason string, due func() bool) bool {
	f.mu.Lock()
	if !f.ended && due() {
		f.ended = true
		f.queue.clear(telemetry.DropFlowEnded)
		f.metrics.Ended(reason)
	}
	ended := f.ended
	f.mu.Unlock()
	if ended {
		f.cancel()
		f.remove()
	}
	return ended
}
