package httpproxy

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"sync"
	"time"
)

// MaxReplay is how much of a request's body is kept for another try.
const MaxReplay = 16 << 10

// client is where a request comes from: an HTTP/1 connection, an HTTP/2 stream or a tunnel stream.
type client interface {
	// read waits for more of the request's body.
	read() (Part, error)
	// write sends more of the response.
	write(Part) error
}

// Request is one request, from its head to the end of its response.
type Request struct {
	Head *Head
	// Admission is zero unless the request has had to wait at a Gate.
	Admission Admission

	client   client
	ctx      context.Context
	end      context.CancelCauseFunc
	uploads  sync.WaitGroup // the goroutines that may be in client.read
	reading  sync.Mutex     // held around client.read; comes before mu
	declared int64          // the length of an HTTP/2 body; negative if the request does not say
	read     bool           // the service's owner has declared that it changes nothing

	// The handler's.
	responded bool  // the client has the whole response
	begun     bool  // it has the final head
	refused   bool  // no pod has processed it, and its HTTP/2 client is to be told so by a reset
	failure   error // what has broken the response off
	written   written
	first     Try  // most requests have no other, and need no allocation for it
	last      bool // its client is asked to connect again
	filters   filterChain
	editor    ResponseEditor // nil is none
	filtered  *Head          // Head after Filter and EditRequest; nil if those have changed nothing

	mu           sync.Mutex
	current      *Try  // nil between tries
	outgoing     *Head // what the next try sends: Head, or a copy after Filter and SetTraceParent
	kept         Part  // the body so far, without a Head
	received     int64 // bytes of it
	dropped      bool  // kept no longer has its beginning
	waiting      bool  // for the client to send more
	halfClosed   bool
	halfClosedAt time.Time
	tee          func([]byte) // nil unless the request is mirrored
}

// newRequest takes the first part of a request. length is as requestHead returns it.
// Its server calls cancel when the client has gone.
func newRequest(c client, first Part, length int64) *Request {
	r := &Request{Head: first.Head, outgoing: first.Head, client: c, declared: length}
	r.written.post = first.Head.Method == http.MethodPost
	r.ctx, r.end = context.WithCancelCause(context.Background())
	if err := r.keep(first); err != nil {
		r.cancel(err)
	}
	return r
}

// Context ends when the client has gone. Its cause is an *Error where the client's request is at fault.
func (r *Request) Context() context.Context { return r.ctx }

// Cancel ends the request from any goroutine. The client gets e, unless the response has begun.
func (r *Request) Cancel(e *Error) { r.cancel(e) }

// cancel ends the request and its open try.
func (r *Request) cancel(cause error) {
	r.end(cause)
	r.mu.Lock()
	t := r.current
	r.mu.Unlock()
	if t != nil {
		t.x.Abort()
	}
}

// GRPC says whether the request is a gRPC call.
func (r *Request) GRPC() bool { return r.Head.isGRPC() }

// Repeatable says whether the request may be sent again after a pod has seen it: it is idempotent, its body
// is known to fit into MaxReplay, and its client does not wait for 100 Continue.
func (r *Request) Repeatable() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	length := r.length()
	return (r.read || r.Head.idempotent()) && length >= 0 && length <= MaxReplay && (r.kept.End || r.Head.Get("expect") == "")
}

// Size is how many bytes the request has on a tunnel stream, about; negative is unknown.
func (r *Request) Size() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if length := r.length(); length >= 0 {
		return int64(r.outgoing.size()) + min(length, math.MaxInt32)
	}
	return -1
}

// length is the body's; negative is unknown. The caller holds the lock.
func (r *Request) length() int64 {
	switch {
	case r.kept.End:
		return r.received
	case r.Head.HTTP2():
		return r.declared
	}
	return r.Head.v1.Length
}

// Small says whether the whole request is in memory, and has at most limit bytes on a tunnel stream.
func (r *Request) Small(limit int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.small(limit)
}

func (r *Request) small(limit int) bool {
	const records = 3 * recordHeader
	return r.kept.End && !r.dropped && r.kept.Trailer == nil && r.outgoing.size()+len(r.kept.Data)+records <= limit
}

// Replayable says whether the request can be sent from its beginning. It is final only while no try is open.
func (r *Request) Replayable() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.dropped
}

// keep notes a part that has been read.
func (r *Request) keep(p Part) error {
	r.received += int64(len(p.Data))
	if r.declared >= 0 && (r.received > r.declared || p.End && r.received < r.declared) {
		return badRequest("the body's length is not the one in content-length")
	}
	if !r.dropped {
		r.kept.Data = append(r.kept.Data, p.Data...)
	}
	if r.tee != nil {
		r.tee(p.Data)
	}
	r.kept.Trailer, r.kept.End = p.Trailer, p.End
	return nil
}

var errSuperseded = errors.New("the try has been closed")

// next returns the body behind its first offset bytes. A try that was closed may still be waiting for the
// client: what it gets is kept for the next one.
func (r *Request) next(t *Try, offset int) (Part, error) {
	if p, ok, err := r.replay(t, offset); ok {
		return p, err
	}
	r.reading.Lock()
	defer r.reading.Unlock()
	if p, ok, err := r.replay(t, offset); ok {
		return p, err
	}
	p, err := r.client.read()
	r.mu.Lock()
	if r.waiting = false; err == nil {
		err = r.keep(p)
	}
	if err == nil && !r.dropped { // the next try may read on while this one still writes
		p.Data = r.kept.Data[len(r.kept.Data)-len(p.Data):]
	}
	r.mu.Unlock()
	if err != nil {
		r.cancel(err)
	}
	return p, err
}

// replay is next from memory. Unless ok, the client has to be waited for.
func (r *Request) replay(t *Try, offset int) (p Part, ok bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.current != t:
		return p, true, errSuperseded
	case r.ctx.Err() != nil:
		return p, true, r.ctx.Err()
	case r.dropped || offset == len(r.kept.Data) && !r.kept.End:
		r.waiting = true
		return p, false, nil
	}
	r.waiting = false
	return Part{Data: slices.Clip(r.kept.Data[offset:]), Trailer: r.kept.Trailer, End: r.kept.End}, true, nil
}

// halfClosedTimeout is how long the response may take to begin after the client has closed its sending side.
// Most such clients have gone, and a pod that hangs would otherwise collect their requests.
const halfClosedTimeout = time.Minute

// halfClose notes that an HTTP/1 client has closed its sending side. Only the pod knows whether it takes
// that for the client's departure, so it is told.
func (r *Request) halfClose() {
	r.mu.Lock()
	r.halfClosed, r.halfClosedAt = true, time.Now()
	t := r.current
	r.mu.Unlock()
	if t != nil {
		t.passHalfClose()
	}
}

// giveUpUnanswered ends a request whose response has not begun.
func (r *Request) giveUpUnanswered() {
	r.mu.Lock()
	answered := r.current != nil && r.current.answered
	r.mu.Unlock()
	if !answered {
		r.cancel(&Error{Status: http.StatusGatewayTimeout, Type: "http_response_timeout",
			Detail: fmt.Sprintf("no response within %s after the client closed its sending side", halfClosedTimeout)})
	}
}

// HalfClosed says whether the client has closed its sending side. It may have gone altogether.
func (r *Request) HalfClosed() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.halfClosed
}

func (r *Request) hasTry() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current != nil
}

func (r *Request) uploaded() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.kept.End
}

// Respond sends a whole response that Try.Hold has kept.
func (r *Request) Respond(p Part) { _ = r.write(p) } // a client that has gone needs nothing more

// Reconnect asks the client to send later requests on a new connection: by Connection: close, or by GOAWAY.
func (r *Request) Reconnect() { r.last = true }

// Fail answers with an error of our own, unless the response has begun.
func (r *Request) Fail(e *Error) {
	if r.begun {
		return
	}
	if r.written.own = e; r.Head.HTTP2() && e.Unprocessed {
		r.refused = true
	} else if r.Head.HTTP2() {
		r.Respond(e.http2(r.Head))
	} else {
		r.Respond(e.http1(r.Head.Method))
	}
}

func (r *Request) write(p Part) error {
	r.written.part(p)
	if p.Head != nil && !p.Head.informational() {
		r.begun, p.Head = true, r.filters.response(p.Head).editedBy(r.editor)
	}
	if err := r.client.write(p); err != nil {
		r.cancel(errClientGone)
		return errClientGone
	}
	r.responded = p.End
	return nil
}

// serve runs a handler, and answers what it has left unanswered through the client's fault.
func (r *Request) serve(handle func(*Request)) {
	if r.ctx.Err() == nil {
		handle(r)
	}
	if e, ok := errors.AsType[*Error](context.Cause(r.ctx)); ok {
		r.Fail(e)
	}
	r.end(nil)
}
