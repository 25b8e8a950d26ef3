package downstream

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/egress/forward"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// timeoutError is the cause with which a request ends at its deadline.
type timeoutError struct {
	after time.Duration // 0 is no timeout
	by    string
}

// What has set a timeout.
const (
	byPolicy  = "the RoutingPolicy's http.timeout"
	byRule    = "the route's timeouts.request"
	byBackend = "the route's timeouts.backendRequest"
	byMirror  = "the limit of a mirrored request"
	byClient  = "the call's grpc-timeout"
)

func (e timeoutError) Error() string {
	return fmt.Sprintf("no response within %s (%s)", e.after, e.by)
}

func (e timeoutError) Unwrap() error { return context.DeadlineExceeded }

// orSooner returns the timeout that ends first.
func (e timeoutError) orSooner(after time.Duration, by string) timeoutError {
	if after > 0 && (e.after == 0 || after < e.after) {
		return timeoutError{after, by}
	}
	return e
}

// backendTimeoutError ends one try at its rule's BackendTimeout.
type backendTimeoutError time.Duration

func (e backendTimeoutError) Error() string {
	return fmt.Sprintf("its response has not ended within %s (%s)", time.Duration(e), byBackend)
}

func (backendTimeoutError) Unwrap() []error {
	return []error{httpproxy.ErrTimeout, context.DeadlineExceeded}
}

// ProxyError is the response to a request that has got none, for err.
func ProxyError(route *table.Route, err error) *httpproxy.Error {
	if lost, ok := errors.AsType[*forward.LostError](err); ok {
		if upstream.Denied(lost) {
			return deniedError(maybeSeen)
		}
		e := httpproxy.Lost(lost.Cause)
		e.Detail = lost.Error()
		return e
	}
	if upstream.Denied(err) {
		return deniedError(unseen)
	}
	if errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, upstream.ErrNoTarget) {
		return &httpproxy.Error{Status: http.StatusGatewayTimeout, Type: "http_response_timeout", Detail: err.Error()}
	}
	kind, why := unavailable(route, err)
	if last, ok := errors.AsType[*forward.ClusterError](err); ok {
		why += fmt.Sprintf(" (last tried: cluster %s)", last.Cluster)
	}
	return &httpproxy.Error{Status: http.StatusServiceUnavailable, Type: kind, Detail: why + "; " + unseen}
}

// What became of a request that has got no response.
const unseen, maybeSeen = "no pod has seen the request", "a pod may have seen the request"

// deniedError is the response to a caller that access rules refuse; fate says what became of the request.
func deniedError(fate string) *httpproxy.Error {
	return &httpproxy.Error{Status: http.StatusForbidden, Type: "http_request_denied", Detail: tunnel.ErrDenied.Error() + "; " + fate}
}

// isDeniedError says whether a response of the gateway's own is a deniedError. No other has its status.
func isDeniedError(e *httpproxy.Error) bool { return e != nil && e.Status == http.StatusForbidden }

// revokedError is the response to a request that a review has ended with cause.
func revokedError(cause error) *httpproxy.Error {
	if upstream.Denied(cause) {
		return deniedError(maybeSeen)
	}
	if fenced(cause) {
		return &httpproxy.Error{Status: http.StatusServiceUnavailable, Type: "destination_unavailable", Detail: byFence + "; " + maybeSeen}
	}
	return &httpproxy.Error{Status: http.StatusServiceUnavailable, Type: "http_request_denied", Detail: byResidency + "; " + maybeSeen}
}

const (
	byResidency = "a residency rule forbids the clusters that export the service"
	byFence     = "the service's active cluster is closed: a promotion is under way, or it has no lease"
)

func fenced(err error) bool {
	why, forbidden := errors.AsType[*table.Forbidden](err)
	return forbidden && (why.Rule == table.RuleActive || why.Rule == table.RuleLease)
}

// unavailable says why no pod has taken a request: as a proxy error type, and in words.
func unavailable(route *table.Route, err error) (kind, why string) {
	reason := upstream.NackReason(err)
	_, forbidden := errors.AsType[*table.Forbidden](err)
	switch {
	case errors.Is(err, upstream.ErrNoRoute):
		return "destination_not_found", "the service is no longer imported"
	case route.Fence.On && (route.Fence.Active == "" || reason == tunnel.Refused || fenced(err)):
		return "destination_unavailable", byFence
	case forbidden, errors.Is(err, upstream.ErrEmptyRoute) && len(route.Forbidden) > 0:
		return "http_request_denied", byResidency
	case reason == tunnel.Refused:
		return "http_request_denied", "the cluster does not export the service to this one"
	case errors.Is(err, upstream.ErrShed):
		return "connection_limit_reached", "no cluster has headroom for the service's priority class"
	case errors.Is(err, upstream.ErrNoCapacity):
		return "connection_limit_reached", "this gateway is short of memory or file descriptors"
	case errors.Is(err, resilience.ErrBacklog):
		return "connection_limit_reached", resilience.ErrBacklog.Error()
	case reason == tunnel.Overloaded, reason == tunnel.Full, errors.Is(err, resilience.ErrFull), errors.Is(err, resilience.ErrBudget):
		return "connection_limit_reached", "the service is at a limit of its connections, requests or retries"
	case reason == tunnel.NoEndpoint, errors.Is(err, endpoint.ErrNone), errors.Is(err, upstream.ErrEmptyRoute):
		return "destination_unavailable", "the service has no ready pod that accepts connections"
	case errors.Is(err, upstream.ErrNoAnswer), errors.Is(err, upstream.ErrConnectBudget), reason == tunnel.Expired:
		return "connection_timeout", "no cluster has accepted the request in time"
	}
	if last, ok := errors.AsType[*forward.ClusterError](err); ok {
		err = last.Cause
	}
	return "destination_unavailable", "no cluster can be reached: " + err.Error()
}

func forbidden(err error) bool {
	_, is := errors.AsType[*table.Forbidden](err)
	return is
}
