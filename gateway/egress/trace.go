package egress

import (
	"cmp"
	"errors"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/internal/forward"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/internal/tracing"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// Why an attempt goes to its cluster. docs/reference/traces.md lists them for users.
const (
	reasonFirstTier  = "first_tier"
	reasonShare      = "share"
	reasonDemotion   = "demotion"
	reasonAffinity   = "affinity"
	reasonPod        = "pod"
	reasonFallback   = "fallback"
	reasonFailover   = "failover"
	reasonRetry      = "retry"
	reasonLastResort = "last_resort"
)

// maxDemoted bounds the demoted clusters that a span names.
const maxDemoted = 16

// reason says why a candidate is tried. previous is the cluster of the attempt before, or "".
func reason(route *table.Route, cand balance.Candidate, previous federation.ClusterName) string {
	switch {
	case previous == cand.Cluster:
		return reasonRetry
	case previous != "":
		return reasonFailover
	case route.Pod != "":
		return reasonPod
	case cand.LastResort:
		return reasonLastResort
	}
	tier, target := place(route, cand.Cluster)
	hasShares := balance.Pick(route, 0) != nil
	switch {
	case hasShares && target.Share == 0:
		return reasonFallback
	case tier > 0 && allDemoted(route.Tiers[:tier]):
		return reasonDemotion
	case !hasShares && tier > 0:
		return reasonFallback
	case route.Affinity:
		return reasonAffinity
	case tier > 0:
		return reasonShare
	}
	return reasonFirstTier
}

func allDemoted(tiers []table.Tier) bool {
	return !slices.ContainsFunc(tiers, func(tier table.Tier) bool {
		return slices.ContainsFunc(tier.Targets, func(t table.Target) bool { return !t.LastResort })
	})
}

// place finds a cluster among a route's targets.
func place(route *table.Route, c federation.ClusterName) (tier int, target table.Target) {
	for i, t := range route.Tiers {
		if j := slices.IndexFunc(t.Targets, func(t table.Target) bool { return t.Cluster == c }); j >= 0 {
			return i, t.Targets[j]
		}
	}
	return 0, table.Target{}
}

func describe(route *table.Route) tracing.Route {
	out := tracing.Route{Rule: route.Rule}
	for _, tier := range route.Tiers {
		for _, t := range tier.Targets {
			if t.LastResort && len(out.Demoted) < maxDemoted {
				out.Demoted = append(out.Demoted, string(t.Cluster))
			}
		}
	}
	return out
}

// traceAttempt notes that a candidate is being tried.
func (s *search) traceAttempt(cand balance.Candidate) {
	if s.call == nil {
		return
	}
	previous := s.call.Previous()
	if previous == "" {
		s.call.SetRoute(describe(&s.route))
	}
	region := s.table.Peers[cand.Cluster].Region
	if cand.Local {
		region = s.table.Place.Region
	}
	s.call.Attempt(tracing.Target{Cluster: cand.Cluster, Region: region, Gateway: cand.Gateway.Instance, Reason: reason(&s.route, cand, previous)})
}

// traceAcceptance ends an attempt: a connection's, or that of a request which the candidate has not accepted.
func (s *search) traceAcceptance(err error) {
	switch {
	case s.call == nil:
	case err == nil:
		s.call.Answered(0, "")
	default:
		s.call.Failed(failureKind(err), err, "")
	}
}

func failureKind(err error) string {
	if lost, ok := errors.AsType[*forward.LostError](err); ok && !errors.Is(err, errSilence) {
		return httpproxy.Lost(lost.Cause).Type
	}
	return outcome(err)
}

// traceResponse ends the attempt of a request that has been sent; err says why it has no response.
func (w *request) traceResponse(l *leg, err error) {
	call, endpoint := w.way.call, ""
	if call == nil {
		return
	}
	if l.up.pooled != nil {
		endpoint = l.up.pooled.Address()
	}
	switch {
	case err == nil:
		call.Answered(l.First.Head.Status, endpoint)
	case w.req.Context().Err() != nil:
		call.Failed(tracing.FailureCanceled, err, endpoint)
	default:
		call.Failed(proxyError(w.way.route, cmp.Or(w.ctx.Err(), forward.Lost(l.Cluster, err))).Type, err, endpoint)
	}
}

// traceRequest samples a request. The result is nil for most.
func (s *session) traceRequest(req *httpproxy.Request) *tracing.Call {
	return s.e.deps.Tracer.Request(tracing.Origin{Side: telemetry.Egress, Service: s.port, Client: s.client}, req)
}

// traceConnect samples the search for a connection's endpoint. The result is nil for most.
func (v *visit) traceConnect() *tracing.Call {
	v.call = v.e.deps.Tracer.Connect(tracing.Origin{Side: telemetry.Egress, Service: v.port, Client: v.rec.Client, Began: v.began})
	v.rec.TraceID = v.call.TraceID()
	return v.call
}
