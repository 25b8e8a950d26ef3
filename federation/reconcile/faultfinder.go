package reconcile

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// trialPause is the longest time for which a gateway sends no call to a cluster that it has left.
const trialPause = 20 * time.Second

// faultFinder distinguishes an ongoing fault from its aftermath: routing and gateways keep avoiding a cluster for a while after a brief
// failure.
type faultFinder struct {
	*round
	evidence *gatewayEvidence
	paths    map[federation.ClusterName][]table.PathReport
}

// of returns the fault that moves calls away from c, and when it was last seen. The cause is "" if there is none.
func (f faultFinder) of(d *routing.Decision, c *routing.Candidate) (cause string, seen time.Duration) {
	switch {
	case c.Held || f.drilled(d.Port.Service, c.Cluster):
		return "", 0
	case c.Reason == routing.ReasonWithdrawn:
		return "its export was gone", f.now
	case f.lost(c):
		return "it could not be reached", f.now
	case podFault(c) != "" && !f.inDrainedZone(c) && !keepsCalls(d, c):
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

// keepsCalls says whether the policy's mode leaves calls at a cluster whose pods fail the health check. A hold would move them.
func keepsCalls(d *routing.Decision, c *routing.Candidate) bool {
	return c.Share > 0 && !d.MovesDegraded()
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
	answers := slices.ContainsFunc(f.paths[c.Cluster], func(p table.PathReport) bool { return p.State == table.PathUp })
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
