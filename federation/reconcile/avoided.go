package reconcile

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// countAvoided adds the calls that gateways keep from a cluster to the errors of a rollout by cluster. Outlier
// detection hides a broken cluster from clients, and the rollout would otherwise move everything to it.
func countAvoided(calls []federation.ServiceCalls, r *round, router *routing.Router) {
	var requests table.Requests
	for port, d := range router.Decisions() {
		if r.gated().by[port.Service] == nil || federation.HasAffinity(r.stored.Exports[port.Service]) { // few clients do not split evenly
			continue
		}
		i := indexOfService(calls, port.Service)
		if i < 0 || !byCluster(router.Ruling(port.Service).Rules(), d.Entry) {
			continue
		}
		if requests == nil {
			requests = (&View{Gateways: r.Gateways.views(r.Spec, r.now)}).requests()
		}
		if part := avoided(&d, requests[port]); part > 0 {
			calls[i].Errors = calls[i].Errors.Worse(federation.Measure{Known: true, PerMille: part})
		}
	}
}

// countDegraded gives the gates of a rollout what callers would get from the shares that the policy asks for.
// Gateways move calls away from a degraded cluster, so a change that prefers it would otherwise pass. So would
// one whose few callers hang: too few of their calls end to make a measurement. Unusual statuses from which no call has
// moved are left to moved, which can tell a crawler from a flawed destination.
func countDegraded(calls []federation.ServiceCalls, r *round, decisions map[federation.ServicePort]routing.Decision, moved *movedCalls) {
	for port, c := range (&View{Decisions: decisions}).Degraded() {
		i := indexOfService(calls, port.Service)
		if i < 0 || r.gated().by[port.Service] == nil {
			continue
		}
		switch bad := part(c.Want, c.Degraded.Here); {
		case bad == 0, c.Degraded.Symptom == federation.SymptomDifferent && c.Degraded.Moved == 0 && moved.compares(port):
		case c.Degraded.Symptom == federation.SymptomFailed || c.Degraded.Symptom == federation.SymptomAbandoned || c.Degraded.Symptom == federation.SymptomDifferent:
			calls[i].Errors = calls[i].Errors.Worse(federation.Measure{Known: true, PerMille: bad})
		case c.Degraded.Symptom == federation.SymptomSlow && bad > beyondP99:
			calls[i].Errors.Known = true // a reading counts only with an error rate
			calls[i].Latency = max(calls[i].Latency, c.Degraded.Limit+time.Millisecond)
		}
	}
}

// beyondP99 is the part of the calls, in thousandths, that a p99 leaves out.
const beyondP99 = 10

// avoided sums the shares of the clusters that have served less than a quarter of theirs, in thousandths.
func avoided(d *routing.Decision, requests map[federation.ClusterName]table.RequestStats) (part uint16) {
	if d.Moving { // the counts are of earlier shares
		return 0
	}
	var all uint64
	for cluster := range requests {
		all += uint64(requests[cluster].Count)
	}
	for i := range d.Candidates {
		c := &d.Candidates[i]
		due, got := all*uint64(c.Share)/1000, requests[c.Cluster]
		if due >= enoughForDrift && 4*uint64(got.Count-min(got.Failed, got.Count)) < due {
			part += c.Share
		}
	}
	return part
}

// markLoneFailures marks the services whose error rate is still the measured one, and comes from one call. Where callers
// have no rate, the gate reads that of the endpoints.
func markLoneFailures(calls, measured []federation.ServiceCalls, r *round) {
	atCallers, atEndpoints := map[federation.ServiceName]uint32{}, map[federation.ServiceName]uint32{}
	for g := range r.Gateways.reporting(r.now) {
		for port, c := range g.Report.Calls {
			atCallers[port.Service] += c.Failed
		}
		for port, use := range g.Report.Uses {
			atEndpoints[port.Service] += use.Failed
		}
	}
	for i, c := range calls {
		failed := atEndpoints[c.Service]
		if c.Errors.Known {
			failed = atCallers[c.Service]
		}
		calls[i].LoneFailure = failed == 1 && c.Errors == measured[i].Errors
	}
}

func byCluster(rules federation.Rules, entry federation.Entry) bool {
	if int(entry) <= len(rules.Callers) { // a decision that has panicked keeps its last entry
		rules.Resolve(entry)
	}
	return len(rules.Clusters)+len(rules.ClusterWeights) > 0
}
