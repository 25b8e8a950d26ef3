package check

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/explain"
)

// checkFailedDestinations warns about each cluster where a service's calls would fail after a failover. It skips clusters that
// the local gateways find degraded, because another check reports those.
func checkFailedDestinations(j judge) (out []Result) {
	for _, d := range j.Status.Value.FailedDestinations {
		if j.concerns(d.Service) && !findsDegraded(j, d) {
			out = append(out, destination.warn("%s", d.Text).
				fix("A failover would send callers there. Repair the service in %s, and prove it with a drill.", d.Cluster))
		}
	}
	return bounded(destination, out)
}

func findsDegraded(j judge, d explain.Destination) bool {
	there := func(c explain.Candidate) bool {
		return c.Cluster == d.Cluster && c.Degraded != nil && !c.Degraded.Advisory
	}
	return slices.ContainsFunc(j.Status.Value.Services, func(s explain.Service) bool {
		return s.Service == d.Service && s.Port == d.Port && slices.ContainsFunc(s.Candidates, there)
	})
}

func checkHolds(j judge) (out []Result) {
	for _, u := range j.Status.Value.Unheld {
		if j.concerns(u.Service) && u.Reason == explain.UnheldOverLimit {
			out = append(out, failbackHold.fail("%s", u).fix("Release other holds, or run `causewayctl drain service %s --cluster %s`.", u.Service, u.Cluster))
		}
	}
	for _, h := range j.Status.Value.Holds {
		if j.concerns(h.Service) {
			out = append(out, failbackHold.warn("%s has been awaiting failback to %s since %s (%s)", h.Service, h.Cluster, h.Since.Format(time.RFC3339), h.Cause).
				fix("Once its data has caught up, run `causewayctl failback %s`.", h.Service))
		}
	}
	return bounded(failbackHold, out)
}
