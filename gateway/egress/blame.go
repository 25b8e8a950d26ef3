package egress

import (
	"context"
	"errors"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/endpoint"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// outcome names an attempt's end for the metrics.
func outcome(err error) string {
	var nack *tunnel.NackError
	switch {
	case err == nil:
		return "accepted"
	case errors.As(err, &nack):
		return nack.Reason.String()
	case denied(err):
		return tunnel.Denied.String()
	case errors.Is(err, errSilence):
		return "silent"
	case errors.Is(err, tunnel.ErrSuspect):
		return "path_suspect"
	case errors.Is(err, tunnel.ErrPathDown):
		return "path_down"
	case errors.Is(err, tunnel.ErrPodsUnsupported):
		return "pods_unsupported"
	case errors.Is(err, tunnel.ErrUDPUnsupported):
		return "udp_unsupported"
	case errors.Is(err, resilience.ErrFull):
		return "breaker"
	case errors.Is(err, resilience.ErrBudget):
		return "retry_budget"
	default:
		return "failed"
	}
}

// reached says whether a failed attempt may have got as far as the cluster's service.
func reached(err error) bool {
	var nack *tunnel.NackError
	if errors.As(err, &nack) {
		return nack.Reason != tunnel.Draining && nack.Reason != tunnel.Busy && nack.Reason != tunnel.Full && nack.Reason != tunnel.Dedicated && nack.Reason != tunnel.Denied
	}
	return errors.Is(err, errSilence) || errors.Is(err, endpoint.ErrNone)
}

// refused ends an attempt that a candidate did not accept. One that is only to be made in another way was no call.
func (e *Egress) refused(ctx context.Context, a *resilience.Attempt, cand balance.Candidate, err error) {
	if needsDedicated(err) || tunnel.WrongTunnel(err) {
		a.Tell(degraded.Void)
	}
	a.Refused(e.blame(ctx, cand, err))
}

// blame is the verdict on a candidate that did not accept, and remembers a gateway that has no
// room. Its cluster has none only if that is true of all its gateways.
func (e *Egress) blame(ctx context.Context, cand balance.Candidate, err error) resilience.Verdict {
	var nack *tunnel.NackError
	if !errors.As(err, &nack) || nack.Reason != tunnel.Full {
		return blame(ctx, cand, err)
	}
	if p := e.deps.Paths.Path(keyOf(cand)); p != nil {
		p.Full()
	}
	another := func(g federation.GatewayAddress) bool { return e.stands(cand.Cluster, g) }
	if slices.ContainsFunc(e.deps.Table().Peers[cand.Cluster].Gateways, another) {
		return resilience.Nobodys
	}
	return resilience.TooMuch
}

// blame says whose fault it is that a candidate did not accept. A gateway or a link is
// judged by the tunnels; here only what its service did counts.
func blame(ctx context.Context, cand balance.Candidate, err error) resilience.Verdict {
	var gone *clientGone
	if errors.As(err, &gone) || ctx.Err() != nil || errors.Is(err, errNoRoom) || admission.Scarce(err) { // the last two are ours
		return resilience.Nobodys
	}
	var nack *tunnel.NackError
	switch {
	case cand.Local, errors.Is(err, errUnanswered):
		return resilience.Services
	case errors.As(err, &nack):
		switch nack.Reason {
		case tunnel.NoEndpoint, tunnel.Refused:
			return resilience.Services
		case tunnel.Overloaded:
			return resilience.TooMuch
		}
	}
	return resilience.Nobodys
}

// blameEnd says whose fault the end of an accepted connection is. One that has got an
// answer was served, however it ended.
func blameEnd(err error, ours bool, received int64) resilience.Verdict {
	switch {
	case err == nil || received > 0:
		return resilience.NoFailure
	case !ours && errors.Is(err, tunnel.ErrReset):
		return resilience.Services
	default:
		return resilience.Nobodys
	}
}
