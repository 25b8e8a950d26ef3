package telemetry

import (
	"net/netip"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Protocol is what a client has spoken.
type Protocol string

// The protocols. With TCP and UDP a request is a connection or a flow.
const (
	ProtocolHTTP Protocol = "http"
	ProtocolGRPC Protocol = "grpc"
	ProtocolTCP  Protocol = "tcp"
	ProtocolUDP  Protocol = "udp"
)

// Result is how a request has ended.
type Result string

// The results.
const (
	Success  Result = "success"
	Failure  Result = "failure"
	Canceled Result = "canceled" // the client left before the end
	Denied   Result = "denied"   // access rules have refused a connection or flow
)

// Request is one ended request of a local client.
type Request struct {
	// Cluster has answered, or was tried last; empty if none was tried.
	Cluster  federation.ClusterName
	Protocol Protocol
	// Status is the HTTP status that the client was sent; 0 if none.
	Status int
	// GRPCStatus is the value of grpc-status that the client was sent; empty if none.
	GRPCStatus string
	// Result says whether the exchange was completed. A Success whose status reports a fault of the
	// server is counted as a Failure.
	Result Result
	// AccessDenied says that the response is the gateway's own, to a caller that access rules refuse.
	AccessDenied bool
	// Duration lasts until the end of the response or, with TCP and UDP, until an endpoint's acceptance.
	Duration time.Duration
	// Waited lasts until the head of the response; 0 is Duration. Late says that this misses an objective that is about responses.
	Waited time.Duration
	Late   bool
	// Left says that Service.Left has counted what its caller got.
	Left bool
	// TraceID, if not empty, becomes the exemplar of the duration's bucket.
	TraceID string
	// Write says that its method is not safe.
	Write bool
	// FailedBy is who has made the request fail, if it has.
	FailedBy table.Source
	// Failure is the way in which it has failed. Its Status is set for StatusNoRule too.
	Failure table.Failure
	// Own says that the response is the gateway's, and no pod's.
	Own bool
	// Client is the address that it has come from.
	Client netip.Addr
}

// outcome holds the label values that tell the requests of one target apart.
type outcome struct {
	code, grpcCode string
	result         Result
}

func (r *Request) outcome() outcome {
	o := outcome{result: r.Result}
	if r.Protocol == ProtocolHTTP || r.Protocol == ProtocolGRPC {
		o.code = statusClass(r.Status)
	}
	class := callstats.Of(r.Status, r.GRPCStatus)
	if class.Answer == federation.AnswerFailed {
		o.result = Failure
	}
	if r.GRPCStatus != "" {
		o.grpcCode = class.Code.String()
	}
	return o
}

// countOutcome adds an ended request. TryFailed has counted the status of a pod that has failed it.
func (r *Request) countOutcome(to *table.Outcomes, result Result) {
	failure := r.Failure
	switch class := callstats.Of(r.Status, r.GRPCStatus); {
	case r.Own && r.Status/100 == 5:
		to.Own5xx++
	case r.Own && failure.Status == table.StatusNoRule:
		to.Statuses.Add(table.StatusNoRule, 1)
	case r.Own, r.Cluster == "", r.Left, class.Outcome == degraded.Served:
	case class.Outcome != degraded.Failed:
		to.Statuses.Add(class.Reported(r.Status), 1)
	}
	if result == Failure && failure.Kind != table.ErrorUnknown {
		to.Calls[failure.Kind]++
		to.Note(failure)
	}
}

var statusClasses = [...]string{"none", "1xx", "2xx", "3xx", "4xx", "5xx", "6xx", "7xx", "8xx", "9xx"}

func statusClass(status int) string {
	return statusClasses[min(max(status/100, 0), len(statusClasses)-1)]
}
