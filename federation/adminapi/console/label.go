package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// label is a state as the page draws it. A state that has no words here keeps its own name.
type label struct {
	Tone tone   `json:"tone"`
	Text string `json:"text"`
}

// lowerFirst is for this package's own phrases, none of which begins with a name.
func lowerFirst(phrase string) string {
	n := min(1, len(phrase))
	return strings.ToLower(phrase[:n]) + phrase[n:]
}

// ageText is such as "25 s" or "3 min".
func ageText(d time.Duration) string {
	switch {
	case d < 90*time.Second:
		return fmt.Sprintf("%d s", max(0, d)/time.Second)
	case d < 90*time.Minute:
		return fmt.Sprintf("%.0f min", d.Minutes())
	case d < 48*time.Hour:
		return fmt.Sprintf("%.0f h", d.Hours())
	}
	return fmt.Sprintf("%.0f d", d.Hours()/24)
}

var diagnosisTexts = map[explain.Cause]string{
	explain.CausePodsFail:   "pods fail",
	explain.CausePodsHang:   "pods hang",
	explain.CausePodsSlow:   "pods are slow",
	explain.CausePodsReject: "pods reject calls",
	explain.CauseLinkFails:  "link fails",
	explain.CauseLinkLossy:  "link loses packets",
	explain.CauseLinkSlow:   "link is slow",
	explain.CauseGateways:   "gateways overloaded",
	explain.CauseDenied:     "access denied",
	explain.CauseRule:       "a rule stops calls",
	explain.CauseAPIServer:  "API server lost",
	explain.CauseOperator:   "operator lost",
	explain.CauseDependency: "dependency at fault",
}

func diagnosisText(c explain.Cause) string { return cmp.Or(diagnosisTexts[c], string(c)) }

// stateText is the cause of a port's trouble where its route is as planned, and else the state of the route.
func (p *port) stateText() string {
	switch {
	case p.Cause != "" && (p.State == routeOK || p.State == routeReduced):
		return explain.Capitalized(diagnosisText(p.Cause))
	case p.State == routeReturning, p.State == routeMoving:
		return p.Ramp
	}
	return cmp.Or(map[routeState]string{routeOK: "Normal", routeReduced: "Fewer clusters", routeAdvised: "Move advised"}[p.State], string(p.State))
}

var objectiveLabels = map[objectiveState]label{
	objectiveNone:    {toneNone, "None set"},
	objectiveUnknown: {toneNone, "Too few calls"},
	objectiveMet:     {toneGood, "Met"},
	objectiveLate:    {toneWarn, "Late responses"},
	objectiveMissed:  {toneWarn, "Missed"},
	objectiveBurning: {toneBad, "Burning fast"},
}

var pairLabels = map[explain.PairState]label{
	explain.PairOK:        {toneGood, "Normal"},
	explain.PairSlow:      {toneWarn, "Slow"},
	explain.PairLossy:     {toneWarn, "Lossy"},
	explain.PairPartial:   {toneWarn, "Partly down"},
	explain.PairDown:      {toneBad, "Down"},
	explain.PairStale:     {toneNone, "Stale"},
	explain.PairEstimated: {toneNone, "Estimated"},
	explain.PairUnknown:   {toneNone, "Unknown"},
}

// candidateLabel gives a cluster's fault the tone of its port, so that a page shows one severity.
// fails says that a drill, a check or callers have found the cluster to fail.
func candidateLabel(c *explain.Candidate, port tone, fails bool) label {
	role, fault := label{toneNone, "Standing by"}, port.Worse(toneInfo)
	switch {
	case c.Share > 0:
		role = label{toneGood, "Serving"}
	case fails:
		role = label{port.Worse(toneWarn), "Known to fail"}
	}
	switch routing.Reason(c.Reason) {
	case routing.ReasonHealthy:
		return role
	case routing.ReasonRelayed:
		return label{fault.Worse(role.Tone), role.Text + " via " + c.Via}
	case routing.ReasonHealthUnknown:
		if c.Share == 0 && fails {
			return role
		}
		return label{toneNone, "Health unknown"}
	case routing.ReasonAccessDenied, routing.ReasonForbidden, routing.ReasonNotActive, routing.ReasonTooFar, routing.ReasonUnlisted:
		fault = toneInfo
	}
	return label{fault, explain.Capitalized(causeText(c.Reason))}
}

func (c *cluster) label() label {
	switch {
	case len(c.Via) > 0:
		return label{toneWarn, "Link down, via " + string(c.Via[0])}
	case c.Verdict == federation.ClusterDown:
		return label{toneBad, "Down"}
	case c.Down:
		return label{toneBad, explain.Capitalized(causeText(string(c.Verdict)))}
	case c.Drained:
		return label{toneWarn, "Drained"}
	case c.Failing:
		return label{toneBad, "Degraded"}
	case c.Degraded != "":
		return label{toneWarn, "Degraded"}
	case c.Verdict == federation.Reachable:
		return label{toneGood, "Healthy"}
	case c.Verdict == federation.ControlPlaneDown, c.Verdict == federation.Draining:
		return label{toneWarn, explain.Capitalized(causeText(string(c.Verdict)))}
	}
	return label{toneNone, string(cmp.Or(c.Verdict, federation.Unknown))}
}

// worst returns the cluster that needs attention most; a healthy one only if all are.
func (r *region) worst() *cluster {
	rank := func(c *cluster) int { return slices.Index([]tone{toneGood, toneNone, toneWarn, toneBad}, c.Label.Tone) }
	worst := &r.Clusters[0]
	for i := range r.Clusters {
		if rank(&r.Clusters[i]) > rank(worst) {
			worst = &r.Clusters[i]
		}
	}
	return worst
}

func (r *region) label() label {
	worst, alike, down := r.worst().Label, 0, 0
	for i := range r.Clusters {
		if r.Clusters[i].Label == worst {
			alike++
		}
		if r.Clusters[i].unreachable() {
			down++
		}
	}
	switch {
	case alike == len(r.Clusters):
		return worst
	case down == len(r.Clusters):
		return label{toneBad, "Down"}
	case down > 0:
		return label{toneWarn, fmt.Sprintf("%d of %d down", down, len(r.Clusters))}
	}
	return label{worst.Tone, explain.Plural(alike, "cluster", "clusters") + ": " + lowerFirst(worst.Text)}
}

func drillLabel(phase federation.DrillPhase) label {
	switch {
	case phase.Active():
		return label{toneInfo, "Running"}
	case phase == federation.DrillPassed:
		return label{toneGood, string(phase)}
	case phase == federation.DrillFailed:
		return label{toneBad, string(phase)}
	case phase == federation.DrillSimulated:
		return label{toneInfo, string(phase)}
	}
	return label{toneWarn, string(phase)}
}
