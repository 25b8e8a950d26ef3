// Package callstats says what became of a call, for everything in a gateway that counts or judges calls.
//
// It owns the record of a call, and the meaning of HTTP statuses and gRPC codes. It leaves counting to its callers. Pure; any goroutine.
//
// A status has two meanings, because they answer different questions. Answer is what the caller got. Outcome is what that says
// of the server. They differ for 501 and 505, for a gRPC status that is not defined, and for DeadlineExceeded: the caller has
// failed, but any server might answer so. Only the proxy knows whether a deadline has left the server time enough.
package callstats

import (
	"net/http"
	"strconv"

	"google.golang.org/grpc/codes"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Class is the meaning of a response's status.
type Class struct {
	// Answer counts for metrics, drills and drains.
	Answer federation.AnswerClass
	// Outcome counts for outlier detection, budgets and probes.
	Outcome degraded.Outcome
	// Status is the HTTP status, or the one that corresponds to the gRPC code.
	Status int
	// Code is the gRPC code. One that is not defined is Unknown, as for gRPC's clients: a pod must not invent label values.
	Code codes.Code
}

// Of classifies a response. grpcStatus is empty if it has none.
func Of(status int, grpcStatus string) Class {
	c, defined := Class{Status: status}, true
	if grpcStatus != "" {
		n, err := strconv.ParseUint(grpcStatus, 10, 8)
		if c.Code, defined = codes.Code(n), err == nil && codes.Code(n) <= codes.Unauthenticated; !defined {
			c.Code = codes.Unknown
		}
	}
	failed := status >= http.StatusInternalServerError
	switch {
	case !defined, c.Code == codes.DeadlineExceeded:
		c.Status, failed = http.StatusBadRequest, true
	case c.Code != codes.OK:
		c.Status = equivalent(c.Code)
	}
	if c.Outcome = degraded.OfStatus(c.Status); failed {
		c.Answer = federation.AnswerFailed
	} else {
		c.Answer = answerOf(c.Outcome)
	}
	return c
}

// Reported is the status under which a response of this class is reported; httpStatus is that of its head.
func (c Class) Reported(httpStatus int) table.Status {
	if c.Code != codes.OK {
		return table.Status(c.Code) //nolint:gosec // a defined code
	}
	return table.Status(httpStatus) //nolint:gosec // three digits
}

func equivalent(code codes.Code) int {
	switch code {
	case codes.Unknown, codes.Internal, codes.Unavailable, codes.DataLoss:
		return http.StatusInternalServerError
	case codes.NotFound:
		return http.StatusNotFound
	case codes.PermissionDenied:
		return http.StatusForbidden
	case codes.ResourceExhausted:
		return http.StatusTooManyRequests
	case codes.Unimplemented:
		return http.StatusNotImplemented
	case codes.Unauthenticated:
		return http.StatusUnauthorized
	default:
		return http.StatusBadRequest
	}
}

func answerOf(o degraded.Outcome) federation.AnswerClass {
	switch o {
	case degraded.Served:
		return federation.AnswerOK
	case degraded.Redirected:
		return federation.AnswerRedirected
	case degraded.Unauthorized:
		return federation.AnswerUnauthorized
	case degraded.NotFound:
		return federation.AnswerNotFound
	case degraded.Throttled:
		return federation.AnswerThrottled
	case degraded.Rejected:
		return federation.AnswerRejected
	default:
		return federation.AnswerFailed
	}
}
