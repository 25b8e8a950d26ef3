package access

import (
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// EveryCluster stands for all members in the Clusters of a rule.
const EveryCluster federation.ClusterName = "*"

// MaxCombinedRules bounds the rules that Combine makes of the differing policies of several owners.
const MaxCombinedRules = 1024

// Combine returns one policy that allows the calls that every owner's policies allow. Its name lists them as policy@owner.
// If some are unknown, or the result would exceed MaxCombinedRules, it allows nobody and complete is false.
func Combine(all []Inherited) (combined Policy, complete bool) {
	var names []string
	complete = true
	for i, one := range all {
		var allow []Rule
		for _, p := range one.Policies {
			names = append(names, p.Name+"@"+string(one.Owners[0]))
			combined.CallerHeader = combined.CallerHeader || p.CallerHeader
			allow = append(allow, p.Allow...)
		}
		switch {
		case len(one.Policies) == 0:
			names, complete = append(names, "@"+string(one.Owners[0])), false
		case i == 0:
			combined.Allow = allow
		case complete:
			combined.Allow, complete = intersect(combined.Allow, allow)
		}
	}
	if combined.Name = strings.Join(names, "+"); !complete {
		combined.Allow = nil
	}
	return combined, complete
}

// intersect returns the rules that match the calls that a rule of each list matches.
func intersect(first, second []Rule) (out []Rule, complete bool) {
	for _, a := range first {
		for _, b := range second {
			if both, possible := a.and(b); possible && !slices.ContainsFunc(out, both.Equal) {
				if out = append(out, both); len(out) > MaxCombinedRules {
					return nil, false
				}
			}
		}
	}
	return out, true
}

// and returns the rule that matches what both match, unless no call does.
func (r Rule) and(o Rule) (both Rule, possible bool) {
	if r.Equal(Rule{}) || o.Equal(Rule{}) {
		return Rule{}, false
	}
	var clusters, regions, callers bool
	both.Clusters, clusters = common(r.Clusters, o.Clusters, func(wide, narrow federation.ClusterName) bool { return wide == narrow || wide == EveryCluster })
	both.Regions, regions = common(r.Regions, o.Regions, func(wide, narrow federation.Region) bool { return wide == narrow })
	both.Callers, callers = common(r.Callers, o.Callers, func(wide, narrow Caller) bool { return wide == narrow || wide == Caller{Namespace: narrow.Namespace} })
	return both, clusters && regions && callers
}

// common intersects one field of two rules, in which an empty list matches everything.
func common[T comparable](a, b []T, covers func(wide, narrow T) bool) (out []T, possible bool) {
	if len(a) == 0 || len(b) == 0 {
		return slices.Concat(a, b), true
	}
	for _, pair := range [][2][]T{{a, b}, {b, a}} {
		for _, narrow := range pair[0] {
			if !slices.Contains(out, narrow) && slices.ContainsFunc(pair[1], func(wide T) bool { return covers(wide, narrow) }) {
				out = append(out, narrow)
			}
		}
	}
	return out, len(out) > 0
}
