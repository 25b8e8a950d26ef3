package udp

import (
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

const (
	// batchBytes bounds one write to a stream, unless a single datagram is larger.
	batchBytes = 32 << 10
	// batchSpan bounds how much younger than its first datagram the others of a batch are.
	batchSpan = 50 * time.Millisecond
	// reservedBytes is what a queue may hold even if stalled flows have used up TotalQueueBytes.
	reservedBytes = 2 << 10
)

// batch is datagrams that are written, or dropped, together.
type batch struct {
	frames []byte
	since  time.Duration
}

// queue holds the datagrams that wait for a link. Its flow's lock guards it.
type queue struct {
	cfg     *Config
	total   *atomic.Int64 // bytes in all queues of the table
	metrics *telemetry.UDP
	batches []batch // oldest first
	bytes   int
}

// push adds a datagram, for which older ones give way.
func (q *queue) push(datagram []byte, now time.Duration) {
	size := prefixLen + len(datagram)
	for !q.fits(size) {
		if q.bytes == 0 {
			q.metrics.Dropped(telemetry.DropQueueFull, 1)
			return
		}
		q.dropOldest(telemetry.DropQueueFull)
	}
	last := len(q.batches) - 1
	if last < 0 || len(q.batches[last].frames)+size > batchBytes || now-q.batches[last].since > batchSpan {
		q.batches = append(q.batches, batch{frames: make([]byte, 0, size), since: now})
		last++
	}
	q.batches[last].frames = appendFrame(q.batches[last].frames, datagram)
	q.account(size)
}

func (q *queue) fits(size int) bool {
	after := q.bytes + size
	return after <= q.cfg.QueueBytes && (after <= reservedBytes || int(q.total.Load())+size <= q.cfg.TotalQueueBytes)
}

func (q *queue) account(bytes int) {
	q.bytes += bytes
	q.total.Add(int64(bytes))
}

// pop takes whole frames of the oldest batch that is not late, at most limit bytes.
func (q *queue) pop(limit int, now time.Duration) []byte {
	if q.expire(now); q.bytes == 0 {
		return nil
	}
	frames := q.batches[0].frames
	if len(frames) <= limit {
		return q.shift()
	}
	n := 0
	for {
		datagram, _ := cutFrame(frames[n:])
		if n+prefixLen+len(datagram) > limit {
			break
		}
		n += prefixLen + len(datagram)
	}
	q.batches[0].frames = frames[n:]
	q.account(-n)
	return frames[:n:n]
}

func (q *queue) shift() []byte {
	frames := q.batches[0].frames
	q.batches[0] = batch{}
	q.batches = q.batches[1:]
	q.account(-len(frames))
	return frames
}

func (q *queue) dropOldest(reason telemetry.Drop) { q.metrics.Dropped(reason, countFrames(q.shift())) }

func (q *queue) expire(now time.Duration) {
	for q.bytes > 0 && now-q.batches[0].since >= q.cfg.MaxDelay {
		q.dropOldest(telemetry.DropLate)
	}
}

func (q *queue) clear(reason telemetry.Drop) {
	for q.bytes > 0 {
		q.dropOldest(reason)
	}
}
