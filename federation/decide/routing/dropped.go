package routing

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// Dropped describes the settings that services lose because p decides in the place of a broader policy: policies do not merge.
// policies are sorted by Order, and may have an earlier version of p.
func Dropped(p *federation.Policy, policies []*federation.Policy, exports map[federation.ServiceName][]federation.Export) (out []string) {
	broader := slices.DeleteFunc(slices.Clone(policies), func(o *federation.Policy) bool { return o.Scope <= p.Scope || o.ID == p.ID })
	if len(broader) == 0 || p.OnlyResidency() {
		return nil
	}
	services := slices.Values(p.Targets)
	if p.Scope != federation.ScopeName {
		services = maps.Keys(exports)
	}
	taken := map[*federation.Policy][]string{}
	for service := range services {
		all := exports[service]
		if !reaches(p, service, all[:min(1, len(all))], has) {
			continue
		}
		if winner := Rule(policies, service, all).Policy; winner == nil || winner.ID == p.ID || winner.Scope > p.Scope {
			from := Rule(broader, service, all).Policy
			taken[from] = append(taken[from], service.String())
		}
	}
	for _, from := range broader {
		rules := unsaid(&from.Rules, &p.Rules)
		if len(taken[from]) == 1 { // a service is not kept near itself
			rules.Near = slices.DeleteFunc(slices.Clone(rules.Near), func(s federation.ServiceName) bool { return s.String() == taken[from][0] })
		}
		if lost := rules.Words(); len(taken[from]) > 0 && len(lost) > 0 {
			out = append(out, fmt.Sprintf("policies do not merge, so %s no longer gets from %s: %s. Repeat here what should still hold",
				firstNames(taken[from]), from.ID, strings.Join(lost, "; ")))
		}
	}
	return out
}

// unsaid returns those of a broader policy's settings about which a narrower one says nothing. It leaves out the active cluster,
// the residency and the action on degraded clusters, which hold whoever decides.
func unsaid(broad, narrow *federation.Rules) (lost federation.Rules) {
	if !narrow.Active.IsSet() {
		if len(narrow.Regions)+len(narrow.Weights)+len(narrow.Clusters)+len(narrow.ClusterWeights)+len(narrow.Callers) == 0 {
			lost.Regions, lost.Weights, lost.Clusters, lost.ClusterWeights = broad.Regions, broad.Weights, broad.Clusters, broad.ClusterWeights
			lost.Callers = broad.Callers
		}
		if len(narrow.Near) == 0 {
			lost.Near = broad.Near
		}
		lost.Unlisted, lost.HoldAfter = unless(narrow.Unlisted, broad.Unlisted, federation.UnlistedLast), unless(narrow.HoldAfter, broad.HoldAfter, 0)
	}
	if len(narrow.FailureCodes) == 0 {
		lost.FailureCodes = broad.FailureCodes
	}
	if narrow.MaxAddedLatency == 0 {
		lost.MaxAddedLatency, lost.BeyondLatency = broad.MaxAddedLatency, broad.BeyondLatency
	}
	lost.OnPartition = unless(narrow.OnPartition, broad.OnPartition, federation.PartitionDemote)
	lost.Mode = unless(narrow.Mode, broad.Mode, federation.ModeAutomatic)
	lost.Priority = unless(narrow.Priority, broad.Priority, federation.PriorityNormal)
	lost.MaxRecordAge = unless(narrow.MaxRecordAge, broad.MaxRecordAge, 0)
	lost.SilenceTimeout = unless(narrow.SilenceTimeout, broad.SilenceTimeout, 0)
	lost.ConnectionDrain = unless(narrow.ConnectionDrain, broad.ConnectionDrain, 0)
	lost.Spill = unless(narrow.Spill, broad.Spill, federation.Spill{})
	lost.Objectives = unless(narrow.Objectives, broad.Objectives, federation.Objectives{})
	n, b := &narrow.HTTP, &broad.HTTP
	lost.HTTP = federation.HTTPPolicy{
		Timeout: unless(n.Timeout, b.Timeout, 0), PerTryTimeout: unless(n.PerTryTimeout, b.PerTryTimeout, 0), Retries: unless(n.Retries, b.Retries, nil),
		Reads: unless(n.Reads, b.Reads, nil), Session: unless(n.Session, b.Session, federation.HTTPSession{}),
	}
	return lost
}

// unless returns the broader value, unless the narrower one is set to something else than its default.
func unless[T comparable](narrow, broad, byDefault T) (lost T) {
	if narrow == lost || narrow == byDefault {
		return broad
	}
	return lost
}
