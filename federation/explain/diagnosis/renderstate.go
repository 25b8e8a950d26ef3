package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func (f namedState) sentence() string {
	text, figures := f.state.clauses()
	if figures == "" || f.brief {
		return text + "."
	}
	return text + ": " + figures + "."
}

func (noReadyPod) sentence() string { return "No pod is ready in any cluster, so a call would fail." }

func (f failedShare) sentence() string {
	return federation.WholePercent(f.share) + " of the calls failed in the last 10 s."
}

func callsGoTo(cluster federation.ClusterName) string {
	if cluster == "" {
		return ""
	}
	return "; calls go to " + string(cluster)
}

// predicates follow the name of a cluster that takes no calls.
var predicates = map[routing.Reason]string{
	routing.ReasonNoReadyEndpoints: "has no ready pod", routing.ReasonRecordTooOld: "has not reported its health within the policy's maxRecordAge",
	routing.ReasonDrained: "is drained", routing.ReasonHeld: "waits for a manual failback", routing.ReasonWithdrawn: "has ended its export",
	routing.ReasonNotMember: "is not a member",
}

func (o obstacle) clause() string {
	d, name := o.decision, string(o.Cluster)
	switch o.Reason {
	case routing.ReasonNoReadyEndpoints:
		if o.Total == 0 {
			return name + " has no pod behind its Service"
		}
	case routing.ReasonTerminating:
		return "the pods in " + name + " terminate, or are in drained zones"
	case routing.ReasonPathDead, routing.ReasonPartitioned, routing.ReasonRelayed:
		return o.unreachable()
	case routing.ReasonDraining:
		return "the gateways of " + name + " are shutting down"
	case routing.ReasonHeadless:
		return "the Service in " + name + " is headless, unlike the oldest export"
	case routing.ReasonForbidden:
		if o.ForbidsCaller {
			name = string(d.Consumer)
		}
		return fmt.Sprintf("the residency rule of %s forbids %s (%s)", o.ForbiddenBy, name, o.Forbidden)
	case routing.ReasonNotActive:
		if d.Fence.Active == "" {
			return "no cluster is active, because a promotion is paused or the active one was replaced"
		}
		return fmt.Sprintf("only the active cluster %s may serve", d.Fence.Active)
	case routing.ReasonAwaitingPolicy:
		return fmt.Sprintf("the pods in %s keep another copy of the data", name)
	case routing.ReasonUnlisted:
		return fmt.Sprintf("the policy %s has unlisted: Never, and lists no exporter that can serve", d.Rule)
	case routing.ReasonTooFar:
		return fmt.Sprintf("%s is beyond the maxAddedLatency of %s in the policy %s", name, d.MaxAddedLatency, d.Source(federation.SettingMaxAddedLatency))
	case routing.ReasonAccessDenied:
		return fmt.Sprintf("the AccessPolicies of %s allow no caller of %s", name, d.Consumer)
	}
	return name + " " + predicates[o.Reason]
}

func (o obstacle) unreachable() string {
	clause := fmt.Sprintf("the link to %s is down", o.Cluster)
	switch o.Verdict.Kind {
	case federation.GatewayDown:
		clause = fmt.Sprintf("the gateways of %s are down", o.Cluster)
	case federation.ClusterDown:
		clause = fmt.Sprintf("no member reaches %s", o.Cluster)
	}
	if o.Via != "" {
		clause += fmt.Sprintf(", and %s relays its calls", o.Via)
	}
	if o.drill != "" {
		clause += fmt.Sprintf(", during the drill `%s`", o.drill)
	}
	return clause
}

func (f noEligibleCluster) clauses() (text, figures string) {
	var clauses []string
	for _, o := range f.obstacles {
		clauses = append(clauses, o.clause())
	}
	if clauses = slices.Compact(clauses); len(clauses) > maxStates {
		clauses = append(clauses[:maxStates], "and more")
	}
	if text = "No cluster can take calls: " + strings.Join(clauses, "; "); f.policyMistake != "" {
		text += ". The " + f.policyMistake
	}
	return text, ""
}

func (f impairedCluster) clauses() (text, figures string) {
	if text = f.obstacle.clause(); predicates[f.obstacle.Reason] == "" && f.obstacle.Reason != routing.ReasonTooFar { // a cluster's name keeps its case
		text = explain.Capitalized(text)
	}
	return text + callsGoTo(f.to), ""
}

func (f invalidRoute) clauses() (text, figures string) {
	return "Requests get status 500 by " + f.why, ""
}

func (f leaseFault) clauses() (text, figures string) {
	return "Only the active cluster may serve, and " + f.why, ""
}

func (f policyMistake) clauses() (text, figures string) { return "The " + f.what, "" }

func (f ignoredExport) clauses() (text, figures string) { return "An export is ignored: " + f.why, "" }

func (f staleView) clauses() (text, figures string) { return f.why, "" }

func (f endedExport) clauses() (text, figures string) {
	return fmt.Sprintf("The export in %s has ended%s", f.cluster, callsGoTo(f.to)), ""
}

func (f shedding) clauses() (text, figures string) {
	return "The clusters lack capacity, so calls are refused", federation.WholePercent(f.share) + " of new connections"
}

func (f lateResponses) clauses() (text, figures string) {
	return "Responses are later than the policy's objective", f.late.String()
}

func (f burningBudget) clauses() (text, figures string) {
	return "The error budget burns", f.burn.String()
}

func (advisedMove) clauses() (text, figures string) {
	return "Calls would move, but the policy has `mode: Advise`", ""
}

func (f pendingReturn) clauses() (text, figures string) {
	return "A cluster has recovered, and must stay healthy for the policy's dwell time" + callsGoTo(f.to), ""
}

func (f lostOperator) clauses() (text, figures string) {
	return fmt.Sprintf("The control plane of %s is down, so changes to its pods may go unnoticed", f.cluster), ""
}

func (f refusingPods) clauses() (text, figures string) {
	return fmt.Sprintf("The pods in %s refuse or reset connections", f.cluster), federation.WholePercent(f.share) + " of those from all clusters"
}

func (f unreadyPods) clauses() (text, figures string) {
	return fmt.Sprintf("Not all pods in %s are ready", f.cluster), fmt.Sprintf("%d of %d", f.ready, f.total)
}

func (f degradedState) clauses() (text, figures string) {
	switch f.evidence.Symptom {
	case federation.SymptomLoss, federation.SymptomQueueing:
		text = "The link to %s loses or delays packets"
	case federation.SymptomCheck:
		text = "Pods in %s fail the health check"
	default:
		text = "The gateways count %s as degraded"
	}
	return fmt.Sprintf(text, f.cluster), f.evidence.Describe(f.cluster)
}

func (f recoveringCluster) clauses() (text, figures string) {
	return fmt.Sprintf("No call fails in %s any more, though it still counts as degraded", f.cluster), fmt.Sprintf("the last failed %s ago", f.lastFailed.Round(time.Second))
}

func (f missingPort) clauses() (text, figures string) {
	service, port := f.Port.Service, f.Port.PortText()
	if f.Refused {
		return fmt.Sprintf("Callers in %s still call port %s, which %s no longer has (it has %s), so the gateways refuse them", f.caller, port, service, f.Left), ""
	}
	return fmt.Sprintf("%s no longer has port %s, which %s has lately called (it has %s)", service, port, f.caller, f.Left), ""
}
