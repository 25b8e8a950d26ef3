package httpproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/http2/hpack"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/gateway/process/panics"
	"github.com/causeway-mesh/causeway/gateway/process/stopwatch"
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

// newRequest is begin for a request with an allocation of its own.
func newRequest(c client, first Part, length int64) *Request {
	return new(Request).begin(c, first, length)
}

// begin gives an unused request its first part, and returns r. length is as Head.setRequest returns it.
// Its server calls cancel when the client has gone.
func (r *Request) begin(c client, first Part, length int64) *Request {
	r.Head, r.outgoing, r.client, r.declared = first.Head, first.Head, c, length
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
	} else {
		r.Respond(e.response(r.Head))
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

// Filter applies the filters of a rule that a Matcher has returned, then those of its backend, which may be nil.
// Tries send the changed request, and the final response is changed too, even if it is our own. port is the
// service port that the client has called. Filter leaves mirrors to its caller, and comes before SetTraceParent
// and the first try.
//
// It returns true if it has answered the request: with a redirect, or because the filters cannot be applied.
func (r *Request) Filter(rule *httprule.Rule, backend *httprule.Backend, port uint16) (answered bool) {
	filters := filtersOf(rule, backend)
	r.filters = filters
	var (
		head     *Head
		response Part
		e        *Error
	)
	redirect := cmp.Or(filters[0].Redirect, filters[1].Redirect)
	if panics.Do(panics.Route, func() {
		if redirect != nil {
			response, e = r.Head.redirect(&rule.Match, redirect, port)
		} else {
			head, e = r.Head.Filtered(rule, backend)
		}
	}) != nil {
		r.filters, e = filterChain{}, Panicked()
	}
	if e != nil {
		r.Fail(e)
		return true
	}
	if redirect != nil {
		r.Respond(response)
		return true
	}
	if head != r.Head {
		r.mu.Lock()
		r.filtered, r.outgoing = head, head
		r.mu.Unlock()
	}
	return false
}

// Send begins a try, which ends with ctx at the latest. The request must be Replayable, and have no open
// try. The caller calls Close.
func (r *Request) Send(ctx context.Context, x Exchange, limits Limits) *Try {
	t := &r.first
	if t.r != nil { // others may still hold a try that has been closed
		t = new(Try)
	}
	*t = Try{r: r, x: x, ctx: ctx, limits: limits, began: stopwatch.Start(), seen: observed{post: r.written.post}}
	if ctx != r.ctx { // cancel sees to that one
		t.unwatch = context.AfterFunc(ctx, x.Abort)
	}
	r.mu.Lock()
	r.current = t
	first, small := r.kept, r.small(MaxReplay)
	first.Head = r.outgoing
	r.mu.Unlock()
	if ctx.Err() != nil {
		x.Abort()
	}
	if small { // no transport makes that wait for long
		t.upload(first)
		return t
	}
	t.streamed = true
	r.uploads.Add(1)
	t.uploader.Go(func() {
		defer r.uploads.Done()
		t.upload(first)
	})
	return t
}

// MaxCopy bounds the body of a request that is copied.
const MaxCopy = 1 << 20

// Tee passes the body to collect as it is read, under the request's lock. It comes before the first try. Tee(nil) ends that.
func (r *Request) Tee(collect func([]byte)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tee = collect; collect != nil {
		collect(r.kept.Data)
	}
}

// Copyable says whether the whole request has been read, and whether its body exceeds MaxCopy.
func (r *Request) Copyable() (whole, tooLarge bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.kept.End, max(r.received, r.length()) > MaxCopy
}

// Copy returns a request for ServeProbe that has the head after Filter, and the whole body that Tee has passed on.
func (r *Request) Copy(body []byte) *Request {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := &probeClient{Part{Data: body, Trailer: r.kept.Trailer, End: true}}
	first, _ := c.read()                          // it never fails
	first.Head = new(*cmp.Or(r.filtered, r.Head)) // a pointer into the client would keep the whole request in memory
	return newRequest(c, first, int64(len(body)))
}

// DeclareRead makes the request idempotent if it is among a service's reads, as its pod will get it. It follows Filter, and comes
// before the first try.
func (r *Request) DeclareRead(reads []federation.HTTPRead) bool {
	h := cmp.Or(r.filtered, r.Head)
	r.read = httprule.IsRead(reads, h.Method, h.Target, strings.HasPrefix(h.Get("content-type"), "application/grpc"))
	return r.read
}

// IsRead says what DeclareRead has found.
func (r *Request) IsRead() bool { return r.read }

// IsWrite says whether the request may change something: its method is not safe, and it is no declared read.
func (r *Request) IsWrite() bool { return !r.read && !r.Head.Safe() }

// Movable says whether the request loses nothing if its stream ends now. Any goroutine may call it.
func (r *Request) Movable() bool { return !r.hasTry() || r.Repeatable() }

// RetryStatus is the status by which a response is retried. For a declared read, gRPC's Unavailable stands for 503, if it
// comes before anything else.
func (r *Request) RetryStatus(response *Head) int {
	if r.read && response.Status == http.StatusOK && response.Get("grpc-status") == grpcUnavailable {
		return http.StatusServiceUnavailable
	}
	return response.Status
}

// SetTraceParent makes the following tries carry that traceparent in place of the client's. Unless keepState
// is set they carry no tracestate. Head stays as it is: an earlier try may still be writing it.
func (r *Request) SetTraceParent(value string, keepState bool) {
	drop := []string{traceParent, traceState}
	if keepState {
		drop = drop[:1]
	}
	head := *cmp.Or(r.filtered, r.Head)
	if head.v1 != nil {
		head.v1 = head.v1.With(traceParent, value, drop...)
	} else {
		head.fields = slices.DeleteFunc(slices.Clone(head.fields), func(f hpack.HeaderField) bool { return slices.Contains(drop, f.Name) })
		// Never indexed: each value is sent once, and would push useful ones out of the HPACK table.
		head.fields = append(head.fields, hpack.HeaderField{Name: traceParent, Value: value, Sensitive: true})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outgoing = &head
}

// Summary describes the request so far. Only the handler may call it.
func (r *Request) Summary() Summary {
	r.mu.Lock()
	received := r.received
	r.mu.Unlock()
	cause := context.Cause(r.ctx)
	s := Summary{Status: r.written.status, GRPCStatus: r.written.grpcStatus, RequestBytes: received, ResponseBytes: r.written.bytes,
		Complete: r.responded, ClientGone: !r.responded && cause != nil, Own: r.written.own, Failure: r.failure}
	if e, ok := errors.AsType[*Error](cause); ok && !r.begun { // serve sends it once the handler has returned
		s.Own, s.Status, s.Complete, s.ClientGone = e, e.Status, true, false
	}
	if s.Own != nil && r.Head.isGRPC() {
		s.Status, s.GRPCStatus = http.StatusOK, s.Own.grpcStatus()
	}
	return s
}

// EditResponse has e change the final response.
func (r *Request) EditResponse(e ResponseEditor) { r.editor = e }

// EditRequest changes the header that tries send, unless changes returns nil. It follows Filter, and comes before the first try.
func (r *Request) EditRequest(changes func(httprule.Header) *httprule.HeaderChanges) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := changes(r.outgoing); c != nil {
		r.filtered, r.outgoing = cmp.Or(r.filtered, r.Head).edited(c), r.outgoing.edited(c) // SetTraceParent begins with the former
	}
}

// Uploading is how long the open try has taken to send a request that was not at hand. The client may set that pace, so
// the time belongs to no part of the way. It is 0 until the request has ended.
func (r *Request) Uploading() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current == nil {
		return 0
	}
	return r.current.uploading
}

// ResponseEditor changes the header of a final response, after the filters of its rule.
type ResponseEditor interface {
	// Changes returns nil to leave the header as it is.
	Changes(status int, h httprule.Header) *httprule.HeaderChanges
}

// EditResponse has e change the response to the handshake. It comes before the first Write.
func (c *UpgradeConn) EditResponse(e ResponseEditor) { c.editor = e }

// editedBy returns a response's head after the changes of e, which may be nil.
func (h *Head) editedBy(e ResponseEditor) *Head {
	if e == nil {
		return h
	}
	if c := e.Changes(h.Status, h); c != nil {
		return h.edited(c)
	}
	return h
}
