package tunnel

import (
	"encoding/binary"
	"math"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/mux"
)

// HTTPRequest is what a peer needs to know of a request to pick a pod and a connection for it.
type HTTPRequest struct {
	// Version is 1 or 2; 0 is a stream of plain bytes.
	Version uint8
	// Repeatable says that the opener can send the request again.
	Repeatable bool
	// Fresh asks for a new connection to the pod: the request has met a pooled one that was closing.
	Fresh bool
	// Complete says that the request fits into the first window and is sent in one piece. The acceptor's FIN
	// then ends both directions. It is sent only to a peer whose HELLO has Sizes.
	Complete bool
	// Timeout is how long the opener waits for the response; 0 is for ever. Millisecond resolution.
	Timeout time.Duration
	// Avoid are pods that have failed the request, as the peer has named them; 0 is none.
	Avoid [4]uint32
}

// The flags of a request in OPEN.
const (
	flagRepeatable = 1
	flagComplete   = 2
	flagUpload     = 4 // the expected upload and the claim follow the pods to avoid
	flagFresh      = 8
)

func (o Open) appendRequest(b []byte) []byte {
	r := o.HTTP
	var flags byte
	if r.Repeatable {
		flags |= flagRepeatable
	}
	if r.Fresh {
		flags |= flagFresh
	}
	if r.Complete {
		flags |= flagComplete
	}
	if o.Upload > mux.BaseWindow {
		flags |= flagUpload
	}
	b = append(b, r.Version, flags)
	b = binary.BigEndian.AppendUint32(b, uint32(min(r.Timeout.Milliseconds(), math.MaxUint32))) //nolint:gosec // bounded
	for _, pod := range r.Avoid {
		b = binary.BigEndian.AppendUint32(b, pod)
	}
	if flags&flagUpload != 0 {
		b = binary.BigEndian.AppendUint32(b, uint32(min(o.Upload, mux.MaxExpected))) //nolint:gosec // bounded
		b = binary.BigEndian.AppendUint32(b, uint32(o.claim))                        //nolint:gosec // about as much at most
	}
	return b
}

func (o *Open) decodeRequest(d *decoder) {
	version, flags := d.byte(), d.byte()
	o.HTTP = HTTPRequest{Version: version, Repeatable: flags&flagRepeatable != 0, Fresh: flags&flagFresh != 0,
		Complete: flags&flagComplete != 0, Timeout: time.Duration(d.uint32()) * time.Millisecond}
	for i := range o.HTTP.Avoid {
		o.HTTP.Avoid[i] = d.uint32()
	}
	if flags&flagUpload != 0 {
		o.Upload, o.claim = min(int64(d.uint32()), mux.MaxExpected), int64(d.uint32())
		d.bad = d.bad || o.Upload <= mux.BaseWindow
	}
	d.bad = d.bad || version != 1 && version != 2
}

const (
	// A request joins a batch if the one before it has come within batchGap.
	batchGap = 2 * time.Millisecond
	// A batch ends when its tunnel has batchStreams, or has carried batchBytes since it began. So a lost
	// segment delays few requests, and they leave a tunnel that has got bulk.
	batchStreams, batchBytes = 64, 1 << 20
	// batchMessage is up to what expected size a request and its response are batched.
	batchMessage = 64 << 10
)

// batch keeps requests that follow each other closely on one tunnel, where one write carries many of them.
// The pool would give each an empty tunnel.
type batch struct {
	on   atomic.Pointer[batchTunnel] // nil is no batch
	last atomic.Int64                // our clock at the latest request
}

type batchTunnel struct {
	t       *Tunnel
	traffic int64 // its count when the batch began
}

// batched says whether o is a request that is known to be small. Any other needs a congestion window of its own.
func (o Open) batched() bool {
	return o.HTTP.Version != 0 && o.Download > 0 && o.Upload+o.Download <= batchMessage
}

// tunnel returns the batch's tunnel if o may join it, else nil.
func (b *batch) tunnel(o Open, clock func() time.Duration) *Tunnel {
	if !o.batched() {
		return nil
	}
	now := clock()
	gap, on := now-time.Duration(b.last.Swap(int64(now))), b.on.Load()
	if on == nil {
		return nil
	}
	if gap > batchGap || on.t.traffic.Load()-on.traffic > batchBytes || on.t.streamCount() >= batchStreams {
		b.on.CompareAndSwap(on, nil)
		return nil
	}
	return on.t
}

// begin starts a batch with a request that the pool has given a tunnel of our own.
func (b *batch) begin(o Open, t *Tunnel, clock func() time.Duration) {
	if o.batched() && t.cfg.Dialer {
		b.last.Store(int64(clock()))
		b.on.Store(&batchTunnel{t, t.traffic.Load()})
	}
}
