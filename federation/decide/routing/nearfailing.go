package routing

import (
	"cmp"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// A policy can leave calls at a cluster that fails them, with degraded: Report, onPartition: Keep, or a mode other than
// Automatic. Nearness must bring no further calls to such a cluster. So it counts as no nearer than any working cluster
// that the policy puts before it, or with which it shares calls.

// callHealth is how a cluster would serve calls, whether or not its rank shows that. Smaller is better.
type callHealth uint8

const (
	serves    callHealth = iota
	failsMost            // most of its pods fail the health check, and the policy moves no calls for that
	failsAll
)

func (w *weighing) healthOf(c *Candidate) callHealth {
	switch {
	case !c.Rank().Works():
		return failsAll
	case FailsCheck(c.Failing) && !movesDegraded(w.rules.Degraded, w.rules.Mode):
		return failsMost
	}
	return serves
}

// precedesOrShares says whether a policy puts the cluster at p before the one at o, or lets the two share calls. It does
// not depend on the caller's round trips.
func (p place) precedesOrShares(o place, sameArea bool, rules *federation.Rules) bool {
	order := cmp.Or(compareBools(p.standby, o.standby), cmp.Compare(p.listed, o.listed))
	weighted := len(rules.Weights)+len(rules.ClusterWeights) > 0 && !p.standby
	return order < 0 || order == 0 && (sameArea || weighted)
}

// lagFailing returns the closeness that each failing candidate counts as at least. gaining is the result of mayGain.
func (w *weighing) lagFailing(cs []Candidate, gaining []federation.ClusterName, closenessOf func(federation.ClusterName) closeness) map[federation.ClusterName]closeness {
	var lagging map[federation.ClusterName]closeness
	for i := range cs {
		c := &cs[i]
		mayGetCalls := w.takes(c) || c.In && w.rules.Mode != federation.ModeAutomatic
		if !mayGetCalls || w.healthOf(c) == serves {
			continue
		}
		own := w.ground.sites[c.Cluster]
		at := placed(c.Cluster, own, &w.rules)
		for j := range cs {
			o := &cs[j]
			if w.healthOf(o) >= w.healthOf(c) || !slices.Contains(gaining, o.Cluster) {
				continue
			}
			theirs := w.ground.sites[o.Cluster]
			p := placed(o.Cluster, theirs, &w.rules)
			if p.compare(at) > 0 && !p.precedesOrShares(at, areaOf(o.Cluster, theirs) == areaOf(c.Cluster, own), &w.rules) {
				continue
			}
			if lagging == nil {
				lagging = map[federation.ClusterName]closeness{}
			}
			lagging[c.Cluster] = max(lagging[c.Cluster], closenessOf(o.Cluster))
		}
	}
	return lagging
}

// levelFailing does for the choices of any caller what mayGain and lagFailing do for our own candidates.
func levelFailing(all []choice, rules *federation.Rules) {
	for i := range all {
		c := &all[i]
		if c.health == serves {
			continue
		}
		closest, found := apart, false
		for _, o := range all {
			if o.rank != c.rank || o.health >= c.health {
				continue
			}
			closest, found = min(closest, o.locality.closeness), true
			if o.precedesOrShares(c.place, o.area == c.area, rules) {
				c.apart = max(c.apart, o.locality.closeness)
			}
		}
		if found {
			c.apart = max(c.apart, closest)
		}
	}
}
