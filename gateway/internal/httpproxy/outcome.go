package httpproxy

import (
	"errors"
	"hash/maphash"
	"net/http"
	"time"

	"golang.org/x/net/http2"

	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy/h2"
)

// Outcome is what a try says of the pod.
type Outcome uint8

// The outcomes.
const (
	Unknown Outcome = iota // not yet known, or the client's doing
	Served
	Failed
)

// Result is an outcome, and the request that had it.
type Result struct {
	Outcome Outcome
	// Path is a hash of the request's path. A path that fails at every pod says nothing against one of them.
	Path uint64
}

// The gRPC status codes that are the server's failure. The others are about the call.
const (
	grpcUnknown          = "2"
	grpcDeadlineExceeded = "4"
	grpcInternal         = "13"
	grpcUnavailable      = "14"
	grpcDataLoss         = "15"
)

// observed is what has come of a response.
type observed struct {
	status     int // 0 before the head
	grpc       bool
	grpcStatus string
	data       bool
	err        error
}

func (o *observed) part(p Part) {
	if p.Head != nil {
		if o.status, o.grpc = p.Head.Status, p.Head.Status == http.StatusOK && p.Head.isGRPC(); o.grpc {
			o.grpcStatus = p.Head.Get("grpc-status")
		}
	}
	if o.grpc && p.Trailer != nil {
		o.grpcStatus = p.Trailer.Get("grpc-status")
	}
	o.data = o.data || len(p.Data) > 0
}

var pathSeed = maphash.MakeSeed()

// Result is what the try says of the pod so far. For gRPC that is known only at the end of the response.
func (t *Try) Result() Result {
	return Result{Outcome: t.outcome(), Path: maphash.String(pathSeed, t.r.Head.Path())}
}

func (t *Try) outcome() Outcome {
	switch status := t.seen.status; {
	case status == 0:
		return t.unanswered()
	case t.seen.grpc:
		return t.grpcOutcome()
	case status >= 500 && status != http.StatusNotImplemented && status != http.StatusHTTPVersionNotSupported:
		return Failed
	}
	return Served
}

func (t *Try) unanswered() Outcome {
	t.r.mu.Lock()
	waiting, halfClosed := t.r.waiting, t.r.halfClosed
	t.r.mu.Unlock()
	switch err := t.seen.err; {
	case err == nil, halfClosed, errors.Is(err, ErrUnprocessed), errors.Is(err, ErrStale), errors.Is(err, h2.ErrRequestHeaderTooLarge):
		return Unknown
	case errors.Is(err, ErrTimeout) || t.ctx.Err() != nil:
		return failedIf(!waiting && t.overdue() && t.fair())
	}
	return failedIf(!t.overdue() || t.fair()) // a gRPC server resets a call at its deadline
}

// grpcOutcome blames a call without a status only where the pod has broken it before the first message.
// Otherwise it may be a watch with nothing to say.
func (t *Try) grpcOutcome() Outcome {
	switch t.seen.grpcStatus {
	case grpcUnknown, grpcInternal, grpcUnavailable, grpcDataLoss:
		return Failed
	case grpcDeadlineExceeded:
		return failedIf(t.fair())
	case "":
		if reset, ok := errors.AsType[http2.StreamError](t.seen.err); !t.seen.data || t.seen.err == nil {
			return failedIf(ok && reset.Code == http2.ErrCodeInternal && !t.overdue())
		}
	}
	return Served
}

// overdue says whether the pod's time is up, or nearly: a client gives up a moment before its deadline
// passes here.
func (t *Try) overdue() bool {
	timeout := t.limits.Timeout()
	return timeout > 0 && time.Since(t.began) >= timeout-timeout/10
}

func (t *Try) fair() bool { return t.limits.Timeout() == 0 || t.limits.Timeout() >= t.limits.Fair }

func failedIf(failed bool) Outcome {
	if failed {
		return Failed
	}
	return Unknown
}
