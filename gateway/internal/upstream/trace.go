package upstream

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/internal/tracing"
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

// TraceAttempt notes that a candidate is being tried.
func (s *Search) TraceAttempt(cand balance.Candidate) {
	if s.Trace == nil {
		return
	}
	previous := s.Trace.Previous()
	if previous == "" {
		s.Trace.SetRoute(describe(&s.Route))
	}
	region := s.Table.Peers[cand.Cluster].Region
	if cand.Local {
		region = s.Table.Place.Region
	}
	s.Trace.Attempt(tracing.Target{Cluster: cand.Cluster, Region: region, Gateway: cand.Gateway.Instance, Reason: reason(&s.Route, cand, previous)})
}

// TraceAcceptance ends an attempt: a connection's, or that of a request which the candidate has not accepted.
func (s *Search) TraceAcceptance(err error) {
	switch {
	case s.Trace == nil:
	case err == nil:
		s.Trace.Answered(0, "")
	default:
		s.Trace.Failed(outcome(err), err, "")
	}
}
