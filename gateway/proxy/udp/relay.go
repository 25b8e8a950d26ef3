package udp

import (
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// ErrMove ends a link politely: datagrams that are under way still arrive.
var ErrMove = errors.New("the flow has to move")

// closeTimeout is how long the other end of a link has to answer a polite end.
const closeTimeout = time.Second

// Link is the far side of a flow: a Stream or a Pod.
type Link interface {
	// send writes whole frames, and may block.
	send(frames []byte) error
	// Receive calls deliver with each datagram until the link ends; nil is a polite end.
	Receive(deliver func([]byte)) error
	// closeWrite asks the other end to finish.
	closeWrite()
	// abort makes send and Receive return.
	abort()
	// Close releases the link.
	Close()
}

// Relay is what Carry works with.
type Relay struct {
	Link Link
	// Early is what Flow.Early has given. Its first EarlySent bytes have gone out with OPEN, and the rest
	// is written before the queue.
	Early     []byte
	EarlySent int
	// Deliver sends a datagram of the link on the near socket. An error drops that datagram.
	Deliver func([]byte) error
	// Check is called five times a second. An error ends the link: politely if it is ErrMove.
	Check func() error
}

// Result is the payload that one link has carried, in bytes.
type Result struct{ Sent, Received int64 }

// relay is a Carry under way.
type relay struct {
	Relay
	flow    *Flow
	stop    context.CancelCauseFunc
	writer  sync.WaitGroup
	writing bool // guarded by the flow's lock
	result  Result
}

// Carry exchanges datagrams with a link until that ends, the flow does, or ctx, which is derived from
// the flow's. It closes the link. The error is nil after a polite end, by either side. A cause of ctx
// other than ErrMove resets the link, and is returned.
func (f *Flow) Carry(ctx context.Context, with Relay) (Result, error) {
	ctx, stop := context.WithCancelCause(ctx)
	r := &relay{Relay: with, flow: f, stop: stop}
	defer r.Link.Close()
	f.mu.Lock()
	f.relay = r
	r.flush()
	f.mu.Unlock()

	received, finished := make(chan struct{}), make(chan struct{})
	context.AfterFunc(ctx, func() {
		defer close(finished)
		r.finish(context.Cause(ctx), received)
	})
	stop(r.Link.Receive(r.deliver))
	close(received)
	<-finished
	if cause := context.Cause(ctx); !polite(cause) {
		return r.result, cause
	}
	return r.result, nil
}

func polite(cause error) bool { return errors.Is(cause, context.Canceled) || errors.Is(cause, ErrMove) }

// finish takes the link from the flow, and waits until nothing uses it.
func (r *relay) finish(cause error, received <-chan struct{}) {
	r.flow.mu.Lock()
	r.flow.relay = nil
	r.flow.mu.Unlock()
	if !polite(cause) {
		r.Link.abort()
		r.writer.Wait()
		return
	}
	late := time.AfterFunc(closeTimeout, r.Link.abort)
	defer late.Stop()
	r.writer.Wait()
	r.Link.closeWrite()
	<-received
}

func (r *relay) deliver(datagram []byte) {
	r.flow.count(!r.flow.table.egress)
	r.result.Received += int64(len(datagram))
	if r.Deliver(datagram) != nil {
		r.flow.metrics.Dropped(telemetry.DropSendError, 1)
	}
}

// flush starts a writer if there is work for one, so that an idle flow has none. The caller holds the
// flow's lock.
func (r *relay) flush() {
	if !r.writing && (r.flow.queue.bytes > 0 || len(r.Early) > 0) {
		r.writing = true
		r.writer.Go(r.write)
	}
}

func (r *relay) write() {
	for frames := r.next(); len(frames) > 0; frames = r.next() {
		n := countFrames(frames)
		unsent := frames[r.EarlySent:]
		r.EarlySent = 0
		if err := r.Link.send(unsent); err != nil {
			r.flow.metrics.Dropped(telemetry.DropFlowEnded, n)
			r.stop(err)
			return // writing stays set: no other writer starts on this link
		}
		r.result.Sent += int64(len(frames) - n*prefixLen)
	}
}

func (r *relay) next() (frames []byte) {
	f := r.flow
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(r.Early) > 0 {
		frames, r.Early = r.Early, nil
	} else if f.relay == r {
		frames = f.queue.pop(math.MaxInt, f.table.now())
	}
	r.writing = len(frames) > 0
	return frames
}
