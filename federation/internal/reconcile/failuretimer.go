package reconcile

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/drill"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// trialPause is the longest time for which a gateway sends no call to a cluster that it has left.
const trialPause = 20 * time.Second

// failureTimer finds the clusters that have served a service with manual failback, and have then failed for its HoldAfter.
type failureTimer struct {
	// serving is the set of exporters whose failure would cause a failover.
	serving map[exporterOf]bool
	// since records when each failing exporter was first seen to fail.
	since map[exporterOf]time.Duration
}

func (t *failureTimer) recall(serving map[federation.ClusterName][]string) {
	if t.serving == nil {
		t.serving = map[exporterOf]bool{}
	}
	for cluster, names := range serving {
		for _, name := range names {
			if service, err := federation.ParseServiceName(name); err == nil {
				t.serving[exporterOf{service, cluster}] = true
			}
		}
	}
}

func (t *failureTimer) record() map[federation.ClusterName][]string {
	if len(t.serving) == 0 {
		return nil
	}
	out := map[federation.ClusterName][]string{}
	for _, at := range slices.SortedFunc(maps.Keys(t.serving), compareExporters) {
		out[at.cluster] = append(out[at.cluster], at.service.String())
	}
	return out
}

// update returns the clusters that are to be held, with the causes.
func (t *failureTimer) update(r *round, g *degradations, paths map[federation.ClusterName][]routing.PathReport) map[exporterOf]string {
	if r.Local.Egress == nil { // no import is decided yet
		return nil
	}
	was, due, faults := *t, map[exporterOf]string{}, faultFinder{r, &g.evidence, paths}
	t.serving, t.since = map[exporterOf]bool{}, map[exporterOf]time.Duration{}
	for port, d := range g.decisions {
		for i := 0; d.HoldAfter > 0 && i < len(d.Candidates); i++ {
			c := &d.Candidates[i]
			at := exporterOf{port.Service, c.Cluster}
			since, failing := was.since[at]
			if !failing && !inService(c, was.serving[at], r.stored.Exports[port.Service]) {
				continue
			}
			t.serving[at] = true
			if cause, seen := faults.of(&d, c); cause != "" {
				t.since[at] = cmp.Or(since, r.now)
				if seen-t.since[at] >= d.HoldAfter && takenOver(&d, c.Cluster) {
					due[at] = cause
				}
			}
		}
	}
	return due
}

// inService reports whether a cluster counts as serving, and so can be held if it fails. That starts when it has a traffic share and is
// known to work, and ends when traffic leaves it for a reason other than failure.
func inService(c *routing.Candidate, was bool, exports []federation.Export) bool {
	healthy := c.Reason == routing.ReasonHealthy
	switch {
	case c.Held:
		return true
	case c.Drain != federation.PolicyID{}, !c.In && !c.Impaired():
		return false
	case healthy && c.Share > 0:
		checked := slices.ContainsFunc(exports, func(e federation.Export) bool {
			return e.Cluster == c.Cluster && e.Properties != nil && e.Properties.CheckPort != 0
		})
		return was || !checked || c.Failing.Known && !routing.FailsCheck(c.Failing)
	case healthy && c.Want == 0 && c.Ready == c.Total:
		return false
	}
	return was
}

// takenOver reports whether a working cluster other than from can keep the traffic. Held and drained clusters do not count, because holding
// from as well would make them all equal last resorts.
func takenOver(d *routing.Decision, from federation.ClusterName) bool {
	return slices.ContainsFunc(d.Candidates, func(c routing.Candidate) bool {
		lastResort := c.Held || c.Left || c.Drain != federation.PolicyID{}
		return c.Cluster != from && c.Rank().Works() && !lastResort
	})
}

// faultFinder distinguishes an ongoing fault from its aftermath: routing and gateways keep avoiding a cluster for a while after a brief
// failure.
type faultFinder struct {
	*round
	evidence *gatewayEvidence
	paths    map[federation.ClusterName][]routing.PathReport
}

// of returns the fault that moves calls away from c, and when it was last seen. The cause is "" if there is none.
func (f faultFinder) of(d *routing.Decision, c *routing.Candidate) (cause string, seen time.Duration) {
	switch {
	case c.Held || f.drilled(d.Port.Service, c.Cluster):
		return "", 0
	case f.lost(c):
		return "it could not be reached", f.now
	case podFault(c) != "" && !f.inDrainedZone(c):
		return podFault(c), f.now
	case c.Left && f.failsOwnCalls(d.Port.Service, c):
		return "its calls failed", f.lastFailedCall(d, c.Cluster)
	}
	return "", 0
}

// failsOwnCalls says whether gateways report bad calls of a cluster that neither its link nor a drill explains.
func (f faultFinder) failsOwnCalls(service federation.ServiceName, c *routing.Candidate) bool {
	return failsCalls(c.Degraded) && !f.evidence.degraded[target{cluster: c.Cluster}] && !f.drilled(service, c.Cluster)
}

// inDrainedZone says whether a cluster has pods that only the drain of a zone keeps from being ready.
func (f faultFinder) inDrainedZone(c *routing.Candidate) bool {
	pods := federation.HealthRecord{Total: c.Total, Capacity: c.Capacity, Zones: c.Zones}
	return c.Ready == 0 && c.Capacity > 0 && routing.RankPods(c.Cluster, pods, f.stored.Drains) < routing.RankOut
}

func podFault(c *routing.Candidate) string {
	switch {
	case c.Reason == routing.ReasonNoReadyEndpoints:
		return "no pod is ready"
	case c.Demotion&routing.RankFailing != 0:
		return "its pods fail the health check"
	}
	return ""
}

// lost says that a cluster is cut off from the federation, and not only from us. Where most members are lost
// together, the policy store stands in for the quorum.
func (f faultFinder) lost(c *routing.Candidate) bool {
	answers := slices.ContainsFunc(f.paths[c.Cluster], func(p routing.PathReport) bool { return p.State == routing.PathUp })
	if !c.Verdict.Kind.Dead() || c.Via != "" || answers {
		return false
	}
	_, present := f.stored.Presence[c.Cluster]
	absent := f.Connections.Store.Connected && !present
	return c.Verdict.Quorum() || absent && c.Verdict.Kind == federation.ClusterDown
}

func (f faultFinder) drilled(service federation.ServiceName, cluster federation.ClusterName) bool {
	for name := range f.stored.DrillRuns {
		phase, t := f.stored.DrillRuns[name].Phase, f.stored.DrillRuns[name].DrillSpec.Target
		hits := t.Hits(f.stored.Members[cluster]) || drill.Broken(t, f.stored.Members[f.self], f.stored.Members[cluster])
		if underWay := phase.Active() && f.Drills.Involved; underWay && hits && t.Covers(service) {
			return true
		}
	}
	return false
}

// lastFailedCall returns when a call to cluster last failed. If calls hang or a gateway reports no time, it estimates now minus the time
// that a recovered cluster needs to regain its traffic. The estimate caps the ramp at the default, because a needless hold does less harm
// than a return to stale data.
func (f faultFinder) lastFailedCall(d *routing.Decision, cluster federation.ClusterName) (at time.Duration) {
	for g := range f.Gateways.reporting(f.now) {
		for i := range g.Report.Degraded {
			t := &g.Report.Degraded[i]
			if t.Port != d.Port || t.Cluster != cluster {
				continue
			}
			if t.FailedAgo == 0 || t.Symptom == federation.SymptomSlow {
				at = max(at, f.now-trialPause-d.Spill.Dwell-min(d.Spill.Ramp, routing.DefaultSpill.Ramp))
			}
			if t.FailedAgo > 0 {
				at = max(at, g.Heard-t.FailedAgo)
			}
		}
	}
	return at
}
