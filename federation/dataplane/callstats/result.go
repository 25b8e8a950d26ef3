package callstats

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Protocol is what a client has spoken.
type Protocol string

// The protocols. With TCP and UDP a call is a connection or a flow.
const (
	HTTP Protocol = "http"
	GRPC Protocol = "grpc"
	TCP  Protocol = "tcp"
	UDP  Protocol = "udp"
)

// End is how a call has ended. The values are those of the metrics' label result.
type End string

// The ends of a call.
const (
	Success  End = "success"
	Failure  End = "failure"
	Canceled End = "canceled" // the client left before the end
	Denied   End = "denied"   // access rules have refused a connection or flow
)

// Result is the record of one call of a local client: a request, a connection or a flow.
type Result struct {
	// Cluster has answered, or was tried last; empty if none was tried.
	Cluster  federation.ClusterName
	Protocol Protocol
	// Status is the HTTP status that the client was sent; 0 if none.
	Status int
	// GRPCStatus is the value of grpc-status that the client was sent; empty if none.
	GRPCStatus string
	// End says whether the exchange was completed, whatever its status.
	End End
	// AccessDenied says that the response is the gateway's own, to a caller that access rules refuse.
	AccessDenied bool
	// Duration lasts until the end of the response or, with TCP and UDP, until an endpoint's acceptance.
	Duration time.Duration
	// Waited lasts until the head of the response; 0 is Duration. Late says that this misses an objective that is about responses.
	Waited time.Duration
	Late   bool
	// Left says that the client had given up earlier, and that what it got was counted then.
	Left bool
	// TraceID, if not empty, becomes the exemplar of the duration's bucket.
	TraceID string
	// Write says that its method is not safe.
	Write bool
	// FailedBy is who has made the call fail, if it has.
	FailedBy table.Source
	// Failure is the way in which it has failed. Its Status is set for StatusNoRule too.
	Failure table.Failure
	// Own says that the response is the gateway's, and no pod's.
	Own bool
	// Client is the address that it has come from.
	Client netip.Addr
}

// Verdict is what a Result means. All counters of a call use the same one.
type Verdict struct {
	// Class is that of the response's status.
	Class Class
	// End is the Result's, or Failure if the status reports a fault of the server.
	End End
	// Answer is what the caller has got, with or without a response.
	Answer federation.AnswerClass
	// Waited is how long the caller has waited for that.
	Waited time.Duration
}

// Verdict classifies the call.
func (r *Result) Verdict() Verdict {
	v := Verdict{Class: Of(r.Status, r.GRPCStatus), End: r.End, Waited: cmp.Or(r.Waited, r.Duration)}
	switch {
	case r.End == Failure, v.Class.Answer == federation.AnswerFailed:
		v.End, v.Answer = Failure, federation.AnswerFailed
	case r.End == Denied:
		v.Answer = federation.AnswerUnauthorized
	case r.Status != 0:
		v.Answer = v.Class.Answer
	case r.End == Canceled:
		v.Answer = federation.AnswerAbandoned
	default:
		v.Answer = federation.AnswerConnected
	}
	return v
}
