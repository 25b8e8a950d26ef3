package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// causePreferred is the cause of a move to a better cluster, while the previous one is still healthy.
const causePreferred = "Preferred"

// causeTexts say what is the matter with a cluster, for each verdict and each reason of routing.
var causeTexts = map[string]string{
	string(federation.Reachable):           "reachable again",
	string(federation.LinkDown):            "link down",
	string(federation.GatewayDown):         "gateways down",
	string(federation.ControlPlaneDown):    "control plane down",
	string(federation.ClusterDown):         "cluster down",
	string(federation.Draining):            "gateways shutting down",
	string(federation.Unknown):             "state unknown",
	string(routing.ReasonHealthy):          "healthy again, traffic is about to return",
	string(routing.ReasonDegraded):         "degraded",
	string(routing.ReasonRelayed):          "reached only through a relay",
	string(routing.ReasonPathDead):         "unreachable",
	string(routing.ReasonPartitioned):      "unreachable",
	string(routing.ReasonHeld):             "awaiting a manual failback",
	string(routing.ReasonFollowing):        "following a service that it must be near",
	string(routing.ReasonUnlisted):         "not listed by the policy",
	string(routing.ReasonDrained):          "drained",
	string(routing.ReasonTerminating):      "endpoints terminating",
	string(routing.ReasonTooFar):           "beyond maxAddedLatency",
	string(routing.ReasonRecordTooOld):     "health record too old",
	string(routing.ReasonNoReadyEndpoints): "no ready endpoints",
	string(routing.ReasonWithdrawn):        "export withdrawn",
	string(routing.ReasonAccessDenied):     "not allowed by its access rules",
	string(routing.ReasonNotActive):        "not the active cluster",
	string(routing.ReasonAwaitingPolicy):   "another copy of the data, which no policy lets serve",
	string(routing.ReasonForbidden):        "forbidden by a residency rule",
}

func causeText(cause string) string { return cmp.Or(causeTexts[cause], cause) }

// cause is why traffic left a cluster: a verdict, a reason of routing, or causePreferred.
type cause struct{ name, evidence string }

// failoverCause adds the drill that accounts for a degraded cluster, which it may still be when the fault has ended.
type failoverCause struct {
	cause
	drill string
}

// failoverCauses are those of a View's failovers by ID, as of when each happened. The map is
// replaced, never written to.
type failoverCauses map[uint64]failoverCause

func (c failoverCauses) next(v *reconcile.View, degraded episodes) (next failoverCauses, changed bool) {
	if !slices.ContainsFunc(v.Failovers, func(f reconcile.FailoverEvent) bool { _, known := c[f.ID]; return !known }) {
		return c, false
	}
	next = make(failoverCauses, len(v.Failovers))
	for _, f := range v.Failovers {
		var known bool
		if next[f.ID], known = c[f.ID]; !known {
			one := failoverCause{cause: causeOf(v, f)}
			if f.Cause == string(routing.ReasonDegraded) {
				one.drill = degraded[f.From].drill
			}
			next[f.ID] = one
		}
	}
	return next, true
}

func causeOf(v *reconcile.View, f reconcile.FailoverEvent) cause {
	if verdict := member(v, f.From).Verdict; verdict.Kind.Dead() && federation.VerdictKind(f.Cause).Dead() {
		return cause{f.Cause, verdict.Cause}
	}
	if f.Cause == string(routing.ReasonDegraded) && len(f.Ports) > 0 {
		for _, c := range v.Decisions[f.Ports[0]].Candidates {
			if c.Cluster == f.From && !c.Degraded.IsZero() {
				return cause{f.Cause, c.Degraded.Describe(c.Cluster)}
			}
		}
	}
	return cause{name: f.Cause}
}

// member returns the zero value for a cluster that has left.
func member(v *reconcile.View, name federation.ClusterName) (m reconcile.MemberView) {
	if i, found := slices.BinarySearchFunc(v.Members, name, func(m reconcile.MemberView, name federation.ClusterName) int { return cmp.Compare(m.Name, name) }); found {
		return v.Members[i]
	}
	return m
}

// failoverEvents has one event for the failovers of one incident: those that left one region at
// about the same time, for the same cause.
func (m moment) failoverEvents() []event {
	type key struct {
		from              federation.Region
		cause, drill, run string
	}
	var incidents [][]reconcile.FailoverEvent
	latest := map[key]int{}
	leftFor := map[federation.ClusterName]string{} // the drill for which traffic has last left a cluster
	for _, f := range m.Failovers {
		if f.Cause == causePreferred {
			f.Drill = cmp.Or(f.Drill, leftFor[f.To])
			delete(leftFor, f.To)
		} else {
			f.Drill = cmp.Or(f.Drill, m.causes[f.ID].drill)
			leftFor[f.From] = f.Drill
		}
		k := key{member(m.View, f.From).Region, m.causes[f.ID].name, f.Drill, f.Run}
		if i, open := latest[k]; !open || f.At.Sub(incidents[i][0].At) > sameIncident {
			latest[k], incidents = len(incidents), append(incidents, nil)
		}
		incidents[latest[k]] = append(incidents[latest[k]], f)
	}
	out := make([]event, 0, len(incidents))
	for _, incident := range incidents {
		out = append(out, m.failoverEvent(incident))
	}
	return out
}

func (m moment) failoverEvent(incident []reconcile.FailoverEvent) event {
	f := incident[0]
	e := event{At: f.At, Kind: kindFailover, Tone: toneWarn}
	var from, to []federation.ClusterName
	var services []string
	for _, one := range incident {
		from, to = append(from, one.From), append(to, one.To)
		e.RecoveryMS = max(e.RecoveryMS, explain.Millis(one.Recovery))
		for _, p := range one.Ports {
			services = append(services, p.Service.String())
		}
	}
	e.Title = "Traffic moved from " + m.places(from) + " to " + m.places(to)
	why := m.causes[f.ID]
	e.Detail = string(f.From) + ": " + causeText(why.name)
	if why.evidence != "" {
		e.Detail += " (" + why.evidence + ")"
	}
	if why.name == causePreferred {
		e.Tone, e.Detail = toneGood, "a preferred cluster is available"
	} else if f.Drill != "" {
		e.RecoveryMS = explain.Millis(drillRecovery(m.DrillRuns[f.Drill], f.Run))
	}
	return e.naming(services).ofDrill(f.Drill)
}

// places names one cluster, or the regions of several, or counts those.
func (m moment) places(clusters []federation.ClusterName) string {
	slices.Sort(clusters)
	if clusters = slices.Compact(clusters); len(clusters) == 1 {
		return string(clusters[0])
	}
	var regions []string
	for _, name := range clusters {
		regions = append(regions, cmp.Or(string(member(m.View, name).Region), string(name)))
	}
	slices.Sort(regions)
	if regions = slices.Compact(regions); len(regions) > 2 {
		return fmt.Sprintf("%d regions", len(regions))
	}
	return strings.Join(regions, " and ")
}
