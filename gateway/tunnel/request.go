package tunnel

import (
	"encoding/binary"
	"math"
	"sync"
	"time"
)

// HTTPRequest is what a peer needs to know of a request to pick a pod and a connection for it.
type HTTPRequest struct {
	// Version is 1 or 2; 0 is a stream of plain bytes.
	Version uint8
	// Repeatable says that the opener can send the request again.
	Repeatable bool
	// Timeout is how long the opener waits for the response; 0 is for ever. Millisecond resolution.
	Timeout time.Duration
	// Avoid are pods that have failed the request, as the peer has named them; 0 is none.
	Avoid [4]uint32
}

func (r HTTPRequest) append(b []byte) []byte {
	var repeatable byte
	if r.Repeatable {
		repeatable = 1
	}
	b = append(b, r.Version, repeatable)
	b = binary.BigEndian.AppendUint32(b, uint32(min(r.Timeout.Milliseconds(), math.MaxUint32))) //nolint:gosec // bounded
	for _, pod := range r.Avoid {
		b = binary.BigEndian.AppendUint32(b, pod)
	}
	return b
}

func decodeHTTPRequest(d *decoder) HTTPRequest {
	r := HTTPRequest{Version: d.byte(), Repeatable: d.byte()&1 != 0, Timeout: time.Duration(d.uint32()) * time.Millisecond}
	for i := range r.Avoid {
		r.Avoid[i] = d.uint32()
	}
	d.bad = d.bad || r.Version != 1 && r.Version != 2
	return r
}

// alone says whether a stream writes its frames itself. A request leaves that to the tunnel's goroutine in any
// case: its frames follow each other at once, and then take one write. The caller holds the tunnel's lock.
func (s *Stream) alone() bool { return !s.request && len(s.t.streams.byID) == 1 }

const (
	// A request joins a batch if the one before it has come within batchGap.
	batchGap = 2 * time.Millisecond
	// A batch ends when its tunnel has batchStreams, or has carried batchBytes since it began. So a lost
	// segment delays few requests, and they leave a tunnel that has got bulk.
	batchStreams, batchBytes = 64, 1 << 20
)

// batch keeps requests that follow each other closely on one tunnel, where one write carries many of them.
// The pool would give each an empty tunnel.
type batch struct {
	mu      sync.Mutex
	on      *Tunnel // nil is no batch
	traffic int64   // the tunnel's, when the batch began
	last    time.Duration
}

// tunnel returns the batch's tunnel if o may join it, else nil.
func (b *batch) tunnel(o Open, clock func() time.Duration) *Tunnel {
	if o.HTTP.Version == 0 {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	now := clock()
	if t := b.on; t != nil && (now-b.last > batchGap || t.traffic.Load()-b.traffic > batchBytes || t.streamCount() >= batchStreams) {
		b.on = nil
	}
	b.last = now
	return b.on
}

// begin starts a batch with a request that the pool has given a tunnel of our own.
func (b *batch) begin(o Open, t *Tunnel, clock func() time.Duration) {
	if o.HTTP.Version != 0 && t.cfg.Dialer {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.on, b.traffic, b.last = t, t.traffic.Load(), clock()
	}
}

func (t *Tunnel) streamCount() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.streams.byID)
}
