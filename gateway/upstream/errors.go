package upstream

import (
	"errors"
	"fmt"

	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// Why a client has not been accepted.
var (
	ErrNoRoute = errors.New("no route for the service")
	// ErrNoTarget wraps the last failure of a search that has tried all candidates.
	ErrNoTarget      = errors.New("no target has accepted")
	ErrEmptyRoute    = errors.New("the route has no target")
	ErrNoAnswer      = errors.New("no answer to OPEN in time")
	ErrConnectBudget = errors.New("connect budget is used up")
	ErrShed          = errors.New("no target has headroom: the service's priority class is shed")
	ErrNoCapacity    = errors.New("this gateway is at capacity")
	ErrNoCPU         = errors.New("this gateway is short of CPU")

	// errServiceSilent is an ErrNoAnswer for which the peer gateway is not to blame.
	errServiceSilent = fmt.Errorf("%w, though the gateway has read it", ErrNoAnswer)
	errOnlyDownLeft  = errors.New("every reachable target has refused, and the others do not answer")
)

// ClientGoneError ends a search whose client has left.
type ClientGoneError struct{ Cause error }

func (e *ClientGoneError) Error() string { return "client is gone: " + e.Cause.Error() }
func (e *ClientGoneError) Unwrap() error { return e.Cause }

// ClientGone says whether err is a *ClientGoneError.
func ClientGone(err error) bool {
	_, gone := errors.AsType[*ClientGoneError](err)
	return gone
}

// Denied says whether access rules are the cause of an error, ours or a peer's.
func Denied(err error) bool { return errors.Is(err, tunnel.ErrDenied) }

// NeedsDedicated says whether a peer wants a connection for each HTTP client, because
// the service's pods want the PROXY protocol.
func NeedsDedicated(err error) bool {
	return NackReason(err) == tunnel.Dedicated
}

// NackReason is why a peer gateway has refused; 0 if err is no refusal.
func NackReason(err error) tunnel.Reason {
	if nack, ok := errors.AsType[*tunnel.NackError](err); ok {
		return nack.Reason
	}
	return 0
}
