package table

import (
	"slices"
	"strconv"
	"time"
)

// ErrorKind is the way in which a call or a try has failed. Its values are part of the wire formats of the route feed and the tunnel.
type ErrorKind uint8

// The kinds.
const (
	// ErrorUnknown is any failure of which its Source tells all that is known. It is not counted.
	ErrorUnknown ErrorKind = iota
	// ErrorStatus is a pod's own response with a status that says failure.
	ErrorStatus
	// ErrorRefused, ErrorConnectTimeout and ErrorUnreachable are the ends of a dial to a pod.
	ErrorRefused
	ErrorConnectTimeout
	ErrorUnreachable
	// ErrorNotHTTP is an answer that is not of the HTTP version that the client speaks.
	ErrorNotHTTP
	// ErrorReset is a connection that the pod has ended before an answer, and ErrorBrokenOff one that it has ended during one.
	ErrorReset
	ErrorBrokenOff
	// The timeouts are those of the policy, of one try, and of a route's rule.
	ErrorPolicyTimeout
	ErrorTryTimeout
	ErrorRouteTimeout
	ErrorBackendTimeout
	// ErrorInvalidRoute is a route's rule or backend that cannot be applied.
	ErrorInvalidRoute
	// ErrorNotExported is a cluster that does not serve the port to this one.
	ErrorNotExported
	// ErrorPodLimit is the export's limit on the connections of its pods, and ErrorCircuitBreaker that of the caller's gateway.
	ErrorPodLimit
	ErrorCircuitBreaker
	errorKinds
)

// IsDial says whether no connection to a pod has come about.
func (k ErrorKind) IsDial() bool { return k >= ErrorRefused && k <= ErrorUnreachable }

// IsTimeout says whether a configured timeout has ended the call.
func (k ErrorKind) IsTimeout() bool { return k >= ErrorPolicyTimeout && k <= ErrorBackendTimeout }

// Errors counts by ErrorKind.
type Errors [errorKinds]uint32

// Failure is what is known of one failed call or try.
type Failure struct {
	Kind ErrorKind
	// PodPort is the port on which the pod was dialed; 0 is unknown.
	PodPort uint16
	// Status is that of an ErrorStatus, and Timeout the time after which a timeout has struck.
	Status  Status
	Timeout time.Duration
}

// Status is an HTTP status, a gRPC code from 1 to 16, or one of the constants. 0 is none.
type Status uint16

// The statuses that stand for no single code of a pod.
const (
	StatusOther4xx Status = 1400
	StatusOther5xx Status = 1500
	// StatusNoRule is the gateway's own 404 to a request that no rule of the port's routes matches.
	StatusNoRule Status = 1404
)

// countedStatuses is sorted.
var countedStatuses = [...]Status{
	1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16,
	301, 302, 303, 307, 308, 400, 401, 403, 404, 405, 408, 409, 410, 413, 415, 422, 429, 500, 501, 502, 503, 504,
	StatusOther4xx, StatusNoRule, StatusOther5xx,
}

// grpcNames are by code.
var grpcNames = [...]string{
	"OK", "Canceled", "Unknown", "InvalidArgument", "DeadlineExceeded", "NotFound", "AlreadyExists", "PermissionDenied", "ResourceExhausted",
	"FailedPrecondition", "Aborted", "OutOfRange", "Unimplemented", "Internal", "Unavailable", "DataLoss", "Unauthenticated",
}

// IsGRPC says whether it is a gRPC code.
func (s Status) IsGRPC() bool { return s > 0 && int(s) < len(grpcNames) }

// Fails says whether it counts as a failure of the call. Every other one blames the request, or sends it elsewhere.
func (s Status) Fails() bool {
	if s.IsGRPC() {
		return slices.Contains([]string{"Unknown", "DeadlineExceeded", "Internal", "Unavailable", "DataLoss"}, grpcNames[s])
	}
	return s/100 == 5 || s == StatusOther5xx
}

// String is such as "401", "the gRPC status Unavailable" or "a rare 4xx status".
func (s Status) String() string {
	switch {
	case s.IsGRPC():
		return "the gRPC status " + grpcNames[s]
	case s == StatusOther4xx:
		return "a rare 4xx status"
	case s == StatusOther5xx:
		return "a rare 5xx status"
	case s == StatusNoRule:
		return "404"
	}
	return strconv.Itoa(int(s))
}

// StatusCounts counts the responses that report no success. StatusAt tells the status of an index.
type StatusCounts [len(countedStatuses)]uint32

// StatusAt is the status that an index of StatusCounts stands for.
func StatusAt(i int) Status { return countedStatuses[i] }

// Add counts n responses. It ignores a status that reports success, and one of a later release.
func (c *StatusCounts) Add(s Status, n uint32) {
	i, listed := slices.BinarySearch(countedStatuses[:], s)
	switch {
	case listed:
		c[i] += n
	case s/100 == 4:
		c.Add(StatusOther4xx, n)
	case s/100 == 5:
		c.Add(StatusOther5xx, n)
	}
}

// Outcomes tells in which ways the calls to one cluster have ended other than well.
type Outcomes struct {
	// Calls and Tries divide the counts of those names in Split further.
	Calls, Tries Errors
	// Statuses counts the pods' responses, also those whose call was retried.
	Statuses StatusCounts
	// Own5xx is the part of RequestStats.Statuses' 5xx that the gateway has sent in the place of a pod.
	Own5xx uint32
	// PodPort and Timeout are those of one of the failures.
	PodPort uint16
	Timeout time.Duration
	// Outliers is what another cluster's gateways have told with their responses.
	Outliers Outliers
}

// Note keeps a failure's port and timeout.
func (o *Outcomes) Note(f Failure) {
	o.PodPort, o.Timeout = max(o.PodPort, f.PodPort), max(o.Timeout, f.Timeout)
}

// Add adds another count.
func (o *Outcomes) Add(other *Outcomes) {
	add(o.Calls[:], other.Calls[:])
	add(o.Tries[:], other.Tries[:])
	add(o.Statuses[:], other.Statuses[:])
	o.Note(Failure{PodPort: other.PodPort, Timeout: other.Timeout})
	o.Own5xx, o.Outliers = o.Own5xx+other.Own5xx, o.Outliers.Graver(other.Outliers)
}
