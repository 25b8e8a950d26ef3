package reconcile

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/explain/diagnosis"
)

// diagnoses keeps a leader's answers to why calls are slow or fail.
type diagnoses struct {
	tracker diagnosis.Tracker
	report  *diagnosis.Report
	next    time.Duration
}

// update renews the report when it is due. It returns nil outside a leader term, because gateways report to the leader alone.
func (d *diagnoses) update(r *round, v *View) *diagnosis.Report {
	if !v.Leading || !r.informed() {
		*d = diagnoses{}
		return nil
	}
	if r.now < d.next {
		return d.report
	}
	in := diagnosis.Input{Now: r.now + 1, Wall: r.Wall.UTC(), Self: r.self, Requests: v.requests(), Decisions: v.Decisions, Members: r.stored.Members, DrillRuns: v.DrillRuns}
	in.APIServerLost, in.CallersUnknown = v.APIServerLost, v.CallersUnknown != ""
	in.OnHostNetwork = r.Local.onHostNetwork()
	in.Pods = func(port federation.ServicePort) diagnosis.Pods {
		p := r.Local.endpoints(port)
		return diagnosis.Pods{Ready: p.Ready, Names: p.Names}
	}
	for i := range v.Gateways {
		if g := &v.Gateways[i]; g.Connected && g.Age <= ReportMaxAge {
			in.Gateways = append(in.Gateways, &g.GatewayReport)
		}
	}
	d.report, d.next = d.tracker.Observe(&in), max(d.next+diagnosis.Interval, r.now+diagnosis.Interval/2)
	d.report.Policies, d.report.Unexported = v.Diagnoser().policyStates(), d.tracker.Unexported(&in)
	return d.report
}

// Diagnoser explains from a View why calls are slow or fail, and which services call each other.
type Diagnoser struct{ *View }

// Diagnosis says why this cluster's calls to an imported port are slow or fail. known is false on a replica that does not lead.
func (v Diagnoser) Diagnosis(port federation.ServicePort) (_ explain.Diagnosis, known bool) {
	return v.diagnose(port, diagnosis.Operator)
}

// OwnerDiagnosis is Diagnosis without what the owner of the port's namespace may not learn of other namespaces.
func (v Diagnoser) OwnerDiagnosis(port federation.ServicePort) (_ explain.Diagnosis, known bool) {
	return v.diagnose(port, diagnosis.Owner)
}

func (v Diagnoser) diagnose(port federation.ServicePort, audience diagnosis.Audience) (_ explain.Diagnosis, known bool) {
	d, imported := v.Decisions[port]
	switch {
	case v.Diagnoses == nil || !imported:
		return explain.Diagnosis{}, false
	case d.Denied():
		return diagnosis.Render(diagnosis.NotImported(v.Self, port.Service, d.DeniedBy()), audience), true
	}
	calls, forOwner := v.Diagnoses.Of(port), audience == diagnosis.Owner
	if forOwner {
		calls = v.Diagnoses.ForOwner(port)
	}
	state := v.portState(&d, new(calls.Summary()))
	state.ForOwner, state.Removed = forOwner, v.Diagnoses.Removed[port.Service]
	return diagnosis.Render(state.Complete(calls), audience), true
}

// SplitHistory is where the time of a port's tries has gone in the last half hour. Read only.
func (o *Observations) SplitHistory(port federation.ServicePort) []explain.SplitPoint {
	if o.Diagnoses == nil {
		return nil
	}
	return o.Diagnoses.History[port]
}

// RunningDrills lists the drills that are under way, by name. Read only.
func (o *Observations) RunningDrills() []explain.RunningDrill {
	if o.Diagnoses == nil {
		return nil
	}
	return o.Diagnoses.Drills
}

// failedAgo is the age of the gateways' evidence that a cluster fails a port's tries; 0 if it is of the last table.UseWindow,
// or if tries still wait there. A cluster that answers again always has some under way, so those count only if calls, the
// port's diagnosis, finds a fault. calls may be nil.
func failedAgo(gateways []GatewayView, port federation.ServicePort, cluster federation.ClusterName, calls *explain.Diagnosis) (ago time.Duration) {
	faultless := calls != nil && calls.Failing == 0 && calls.Cause != explain.CausePodsHang && calls.Cause != explain.CauseDependency
	answers := faultless && slices.ContainsFunc(gateways, func(g GatewayView) bool {
		stats := g.Requests[port][cluster]
		return g.Connected && stats.Count > stats.Left()
	})
	for i := range gateways {
		g := &gateways[i]
		for j := range g.Degraded {
			d := &g.Degraded[j]
			if d.Port != port || d.Cluster != cluster || !g.Connected {
				continue
			}
			waiting := d.Symptom == federation.SymptomAbandoned && d.Open > 0 && !answers
			if failures := d.Symptom == federation.SymptomFailed || d.Symptom == federation.SymptomAbandoned; !failures || waiting || d.FailedAgo <= table.UseWindow {
				return 0
			}
			if ago == 0 || d.FailedAgo < ago {
				ago = d.FailedAgo
			}
		}
	}
	return ago
}

// ownPairs are those that this cluster's gateways have seen lately. Read only.
func (o *Observations) ownPairs() map[federation.CallPair]table.PairCalls {
	if o.Diagnoses == nil {
		return nil
	}
	return o.Diagnoses.Pairs
}
