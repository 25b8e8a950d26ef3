package httpproxy

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"

	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"
)

// Outcome is what a try says of the pod.
type Outcome uint8

// The outcomes.
const (
	Unknown Outcome = iota // not yet known, or the client's doing
	Served
	Failed
	Abandoned // the client has left while it was waiting for the pod
)

// Judge learns what a try has brought its client, as soon as that is known and again if it changes.
type Judge interface {
	Tell(degraded.Outcome)
	// Excuse says that so much of the try's time was not spent waiting for the pod.
	Excuse(time.Duration)
}

func (t *Try) tell(o Outcome) {
	told := [...]degraded.Outcome{Unknown: degraded.Declined, Served: degraded.Served, Failed: degraded.Failed, Abandoned: degraded.Abandoned}[o]
	status := 0
	if o == Served {
		class := t.seen.class()
		if status, told = class.Status, class.Outcome; t.r.Head.Get("user-agent") == probeAgent {
			status, told = 0, degraded.Reached
		}
	}
	if t.limits.Pod != nil {
		t.limits.Pod.tell(told, status)
	}
	if slices.Contains(t.limits.Failures, status) {
		told = degraded.Failed
	}
	if t.limits.Cluster != nil {
		t.limits.Cluster.Tell(told)
	}
}

// tellHead tells of a response as it begins. One of a known length is an answer only when it is whole or its body
// flows, and a gRPC call's status may still undo it.
func (t *Try) tellHead(p Part) {
	if t.sized = !p.End && !t.seen.grpc && p.Head.Get("content-length") != ""; !t.sized {
		t.tellAnswer()
		return
	}
	t.download.begin()
	t.tellProgress(p)
}

func (t *Try) tellAnswer() {
	if o := t.outcome(); o != Unknown {
		t.tell(o)
	} else {
		t.tell(Served)
	}
}

// Result is how a try has ended.
type Result struct{ Outcome Outcome }

// The gRPC statuses that the gateway itself answers with.
const (
	grpcDeadlineExceeded = "4"
	grpcInternal         = "13"
	grpcUnavailable      = "14"
)

// observed is what has come of a response.
type observed struct {
	status     int  // 0 before the head
	post       bool // the request is a POST
	grpc       bool
	grpcStatus string
	data       bool
	err        error
}

func (o *observed) part(p Part) {
	if p.Head != nil {
		if o.status, o.grpc = p.Head.Status, p.Head.Status == http.StatusOK && p.Head.isGRPC(); o.grpc {
			o.grpcStatus = p.Head.Get("grpc-status")
		} else if o.post && o.status == http.StatusOK { // gRPC-Web has the status of a call without a message in its header
			o.grpcStatus = p.Head.Get("grpc-status")
			o.grpc = o.grpcStatus != ""
		}
	}
	if o.grpc && p.Trailer != nil {
		o.grpcStatus = p.Trailer.Get("grpc-status")
	}
	o.data = o.data || len(p.Data) > 0
}

func (o *observed) class() callstats.Class { return callstats.Of(o.status, o.grpcStatus) }

// Result is what the try says of the pod so far. For gRPC that is known only at the end of the response.
func (t *Try) Result() Result { return Result{t.outcome()} }

func (t *Try) outcome() Outcome {
	switch status := t.seen.status; {
	case t.left.Load(): // some servers answer a client that has gone
		return Abandoned
	case status == 0:
		return t.unanswered()
	case t.seen.grpc:
		return t.grpcOutcome()
	case t.seen.class().Outcome == degraded.Failed:
		return Failed
	case t.sized && t.seen.err != nil && t.clientGone() && t.download.stalled():
		return Abandoned
	case t.sized && t.seen.err != nil && t.ctx.Err() == nil:
		return Failed
	}
	return Served
}

// Broke says that the connection has ended without a response, and not by a timeout or with the request unread.
func (t *Try) Broke() bool {
	err := t.seen.err
	return t.seen.status == 0 && err != nil && t.ctx.Err() == nil && !errors.Is(err, ErrTimeout) && !errors.Is(err, ErrUnprocessed)
}

// PodDied says that the pod had worked on the request for a second or more when its connection broke.
func (t *Try) PodDied() bool {
	return t.seen.status == 0 && t.seen.err != nil && !errors.Is(t.seen.err, ErrTimeout) && time.Since(t.began) >= time.Second
}

func (t *Try) clientGone() bool { return errors.Is(context.Cause(t.r.ctx), errClientGone) }

func (t *Try) unanswered() Outcome {
	t.r.mu.Lock()
	waiting, halfClosed := t.r.waiting, t.r.halfClosed
	t.r.mu.Unlock()
	switch err := t.seen.err; {
	case !waiting && t.clientGone() && (!t.overdue() || !t.fair()):
		return Abandoned
	case err == nil, halfClosed, errors.Is(err, ErrUnprocessed), errors.Is(err, h2.ErrRequestHeaderTooLarge):
		return Unknown
	case errors.Is(err, ErrStale) && !t.PodDied(): // the pod was probably closing an idle connection
		return Unknown
	case errors.Is(err, ErrTimeout) || t.ctx.Err() != nil:
		return failedIf(!waiting && t.overdue() && t.fair())
	}
	return failedIf(!t.overdue() || t.fair()) // a gRPC server resets a call at its deadline
}

// grpcOutcome blames a call without a status only where the pod has broken it before the first message.
// Otherwise it may be a watch with nothing to say.
func (t *Try) grpcOutcome() Outcome {
	switch class := t.seen.class(); {
	case class.Outcome == degraded.Failed:
		return Failed
	case class.Code == codes.DeadlineExceeded:
		return failedIf(t.fair())
	case t.seen.grpcStatus == "":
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
