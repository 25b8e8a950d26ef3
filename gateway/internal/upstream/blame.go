package upstream

import (
	"context"
	"errors"

	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/endpoint"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// CountAttempt counts the end of an attempt, unless that only has to be made in another form.
func (c *Connector) CountAttempt(cand balance.Candidate, err error) {
	if !NeedsDedicated(err) {
		c.deps.Recorder.Attempt(cand.Cluster, outcome(err))
	}
}

// outcome names an attempt's end for metrics and traces.
func outcome(err error) string {
	if err == nil {
		return "accepted"
	}
	switch nack, refused := errors.AsType[*tunnel.NackError](err); {
	case refused:
		return nack.Reason.String()
	case Denied(err):
		return tunnel.Denied.String()
	case errors.Is(err, ErrNoAnswer):
		return "silent"
	case errors.Is(err, tunnel.ErrSuspect):
		return "path_suspect"
	case errors.Is(err, tunnel.ErrPathDown):
		return "path_down"
	case errors.Is(err, resilience.ErrFull), errors.Is(err, resilience.ErrBacklog):
		return "breaker"
	case errors.Is(err, resilience.ErrBudget):
		return "retry_budget"
	default:
		return "failed"
	}
}

// MayHaveReached says whether a failed attempt may have got as far as the cluster's service.
func MayHaveReached(err error) bool {
	if nack, refused := errors.AsType[*tunnel.NackError](err); refused {
		return nack.Reason != tunnel.Draining && nack.Reason != tunnel.Full && nack.Reason != tunnel.Dedicated && nack.Reason != tunnel.Denied
	}
	return errors.Is(err, ErrNoAnswer) || errors.Is(err, endpoint.ErrNone)
}

// Refused ends an attempt that a candidate did not accept. One that only has to be made in another form was no call.
// A gateway without capacity is remembered; its cluster is blamed only if it has no other.
func (c *Connector) Refused(ctx context.Context, a *resilience.Attempt, cand balance.Candidate, err error) {
	if NeedsDedicated(err) || tunnel.AskAgain(err) {
		a.Tell(degraded.Void)
	}
	if NackReason(err) != tunnel.Full {
		a.Refused(blame(ctx, cand, err))
		return
	}
	if p := c.Path(cand); p != nil {
		p.Full()
	}
	switch {
	case c.AnyAvailable(cand.Cluster):
		a.Refused(resilience.Nobodys)
	case errors.Is(err, resilience.ErrBacklog):
		a.Refused(resilience.Backlogged)
	default:
		a.Refused(resilience.TooMuch)
	}
}

// blame says whose fault it is that a candidate did not accept. The tunnels judge gateways and links; here only
// what the service did counts.
func blame(ctx context.Context, cand balance.Candidate, err error) resilience.Verdict {
	switch reason := NackReason(err); {
	case ClientGone(err), ctx.Err() != nil, errors.Is(err, ErrNoCapacity), admission.Scarce(err): // the last two are ours
		return resilience.Nobodys
	case cand.Local, errors.Is(err, errServiceSilent), reason == tunnel.NoEndpoint, reason == tunnel.Refused:
		return resilience.Services
	case reason == tunnel.Overloaded:
		return resilience.TooMuch
	}
	return resilience.Nobodys
}
