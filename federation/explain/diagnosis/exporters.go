package diagnosis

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

// notableErrors is the part of an exporter's connections, in thousandths, from which their failure is named.
const notableErrors = 50

// noCluster says what keeps each exporter from taking calls, if none can. Rules alone are a cause only for a port that
// has had callers. Gateways close a port without targets, so its calls are in no count.
func (s *State) noCluster() (_ fact, unserved bool) {
	d := s.Decision
	winner, served := d.Winner()
	if len(d.Candidates) == 0 || served && (!winner.Verdict.Kind.Dead() || winner.Via != "") || !served && d.Candidates[0].In {
		return fact{}, false
	}
	f := fact{detail: explain.DetailNoCluster}
	var clauses, lasting []string
	for i := range d.Candidates {
		c := &d.Candidates[i]
		clause, next := s.obstacle(c)
		switch {
		case clause == "":
		case !c.Impaired():
			lasting, f.next = append(lasting, clause), cmp.Or(f.next, next)
		case len(clauses) == 0:
			f.cause, f.cluster, f.next = whyAway(c), c.Cluster, next
			fallthrough
		default:
			clauses = append(clauses, clause)
		}
	}
	if clauses = slices.Compact(append(clauses, lasting...)); len(clauses) > maxFacts {
		clauses = append(clauses[:maxFacts], "and more")
	}
	if s.Called {
		f.cause = cmp.Or(f.cause, explain.CauseRule)
	}
	f.text = "No cluster can take calls: " + strings.Join(clauses, "; ")
	if s.PolicyMistake != "" {
		f.text += ". The " + s.PolicyMistake
	}
	return f, len(clauses) > 0
}

// obstacle is the clause on what keeps calls from a cluster, and the step that ends it. Both are empty if nothing does.
func (s *State) obstacle(c *routing.Candidate) (clause, next string) {
	d, name := s.Decision, string(c.Cluster)
	checkThere := fmt.Sprintf("Run `causewayctl check` in %s.", name)
	switch c.Reason {
	case routing.ReasonNoReadyEndpoints:
		if c.Total == 0 {
			return name + " has no pod behind its Service", fmt.Sprintf("Check the replicas and the selector of %s in %s.", d.Port.Service, name)
		}
		return name + " has no ready pod", s.checkPods(c)
	case routing.ReasonTerminating:
		return "the pods in " + name + " terminate, or are in drained zones", s.checkPods(c)
	case routing.ReasonPathDead, routing.ReasonPartitioned, routing.ReasonRelayed:
		return s.unreachable(c)
	case routing.ReasonDraining:
		return "the gateways of " + name + " are shutting down", checkThere
	case routing.ReasonRecordTooOld:
		return name + " has not told its health within the policy's maxRecordAge", checkThere
	case routing.ReasonDrained:
		return name + " is drained", fmt.Sprintf("Calls may return to %s when the drain ends.", name)
	case routing.ReasonHeld:
		return name + " waits for a manual failback", fmt.Sprintf("`causewayctl failback %s` lets its calls return.", d.Port.Service)
	case routing.ReasonWithdrawn:
		return name + " has ended its export", fmt.Sprintf("Look for the Service and its ServiceExport in %s.", name)
	case routing.ReasonNotMember:
		return name + " is no member", checkThere
	case routing.ReasonHeadless:
		return "the Service in " + name + " is headless, unlike the oldest export", "Give the Services the same type."
	}
	return s.excludingRule(c)
}

// excludingRule is obstacle for a rule that is meant to last.
func (s *State) excludingRule(c *routing.Candidate) (clause, next string) {
	d := s.Decision
	const change = "If these calls are needed, change that policy."
	switch c.Reason {
	case routing.ReasonForbidden:
		who := c.Cluster
		if c.ForbidsCaller {
			who = d.Consumer
		}
		return fmt.Sprintf("the residency rule of %s forbids %s (%s)", c.ForbiddenBy, who, c.Forbidden), change
	case routing.ReasonNotActive:
		promote := fmt.Sprintf("`causewayctl promote %s --to CLUSTER` opens the cluster that has the data.", d.Port.Service)
		if d.Fence.Active == "" {
			return "no cluster is active, because a promotion is paused or the active one was replaced", promote
		}
		return fmt.Sprintf("only the active cluster %s may serve", d.Fence.Active), promote
	case routing.ReasonAwaitingPolicy:
		return fmt.Sprintf("the pods in %s keep another copy of the data", c.Cluster), fmt.Sprintf("To let %s serve, %s.", c.Cluster, federation.PlacementAdvice(d.Port.Service))
	case routing.ReasonUnlisted:
		return fmt.Sprintf("the policy %s has unlisted: Never, and lists no exporter that can serve", d.Rule), change
	case routing.ReasonTooFar:
		return fmt.Sprintf("%s is beyond the maxAddedLatency of %s in the policy %s", c.Cluster, d.MaxAddedLatency, d.Source(federation.SettingMaxAddedLatency)), change
	case routing.ReasonAccessDenied:
		return fmt.Sprintf("the AccessPolicies of %s allow no caller of %s", c.Cluster, d.Consumer), allowText(d.Port.Service)
	}
	return "", ""
}

func (s *State) unreachable(c *routing.Candidate) (clause, next string) {
	name := string(c.Cluster)
	clause, next = "the link to "+name+" is down", fmt.Sprintf("`causewayctl check` in %s tells why.", s.Decision.Consumer)
	switch c.Verdict.Kind {
	case federation.GatewayDown:
		clause, next = "the gateways of "+name+" are down", fmt.Sprintf("Run `causewayctl check` in %s.", name)
	case federation.ClusterDown:
		clause = "no member reaches " + name
	}
	if c.Via != "" {
		clause += fmt.Sprintf(", and %s relays its calls", c.Via)
	}
	if i := slices.IndexFunc(s.Drills, func(d explain.RunningDrill) bool { return slices.Contains(d.Links, name) }); i >= 0 {
		return fmt.Sprintf("%s, during the drill `%s`", clause, s.Drills[i].Name), fmt.Sprintf("`causewayctl drill abort %s` ends it sooner.", s.Drills[i].Name)
	}
	return clause, next
}

func (s *State) checkPods(c *routing.Candidate) string {
	return fmt.Sprintf("Check the pods of %s in %s.", s.Decision.Port.Service, c.Cluster)
}

// goesTo is a clause on where the calls go now.
func (s *State) goesTo() string {
	if winner, served := s.Decision.Winner(); served {
		return "; calls go to " + string(winner.Cluster)
	}
	return ""
}

// exporters has a fact for each cluster that has a fault. What a lasting rule excludes has none.
func (s *State) exporters() (out []fact) {
	for i := range s.Decision.Candidates {
		c := &s.Decision.Candidates[i]
		f := fact{detail: explain.DetailImpaired, cluster: c.Cluster}
		serves := c.Share > 0 || c.Want > 0
		switch {
		case !c.Degraded.IsZero():
			f = s.degraded(c)
		case len(out) >= maxFacts: // only a degraded one can outweigh these
		case c.Impaired() || c.Reason == routing.ReasonWithdrawn || c.Reason == routing.ReasonNotMember || c.Reason == routing.ReasonHeadless:
			f.text, f.next = s.obstacle(c)
			f.text = asSentence(f.text, c.Cluster) + s.goesTo()
		case serves && c.Errors.Known && c.Errors.PerMille >= notableErrors && !s.ForOwner:
			f.text, f.figures = fmt.Sprintf("The pods in %s refuse or reset connections", c.Cluster), federation.WholePercent(float64(c.Errors.PerMille)/1000)+" of those from all clusters"
			f.next = s.checkPods(c)
		case serves && c.Ready < c.Total && (!s.ForOwner || uint64(c.Ready)*1000 < uint64(c.Total)*uint64(s.Decision.Spill.Threshold)):
			f.text, f.figures, f.next = fmt.Sprintf("Not all pods in %s are ready", c.Cluster), fmt.Sprintf("%d of %d", c.Ready, c.Total), s.checkPods(c)
		case serves && c.Verdict.Kind == federation.ControlPlaneDown && !s.ForOwner:
			f.detail, f.text = explain.DetailControlPlane, fmt.Sprintf("The control plane of %s is down, so changes to its pods may go unnoticed", c.Cluster)
			f.next = fmt.Sprintf("Run `causewayctl check` in %s.", c.Cluster)
		}
		if f.text != "" {
			out = append(out, f)
		}
	}
	return out
}

// degraded has a cause exactly where `check` fails for a degraded cluster: it keeps its calls, and the evidence is current.
func (s *State) degraded(c *routing.Candidate) fact {
	f := fact{
		detail: explain.DetailDegraded, cluster: c.Cluster, text: fmt.Sprintf("The gateways count %s as degraded", c.Cluster),
		figures: c.Degraded.String(), next: s.checkPods(c),
	}
	if c.Degraded.Symptom == federation.SymptomSlow { // "16 % slower" reads as a rise by 16 %
		f.figures = strings.Replace(f.figures, "% slower", "% of the calls were slower", 1)
	}
	keeps := c.Share > 0 && c.Degraded.Moved == 0 && !c.Degraded.Advisory()
	switch symptom, ago := c.Degraded.Symptom, s.FailedAgo[c.Cluster]; {
	case symptom == federation.SymptomLoss || symptom == federation.SymptomQueueing:
		f.text, f.next = fmt.Sprintf("The link to %s carries badly", c.Cluster), fmt.Sprintf("Look for congestion or a faulty route between %s and %s.", s.Decision.Consumer, c.Cluster)
	case ago > 0:
		f.detail, f.text = explain.DetailRecovering, fmt.Sprintf("No try fails at %s any more, though it still counts as degraded", c.Cluster)
		f.figures, f.next = fmt.Sprintf("the last failed %s ago", ago.Round(time.Second)), "That ends by itself, once it has served well for a while."
	case symptom == federation.SymptomCheck:
		if f.text = fmt.Sprintf("Pods in %s fail the health check", c.Cluster); keeps {
			f.cause = explain.CausePodsFail
		}
	case keeps:
		f.cause = explain.CauseUndecided
	}
	return f
}

// asSentence capitalizes a clause, unless it begins with the cluster's name.
func asSentence(clause string, cluster federation.ClusterName) string {
	if clause == "" || strings.HasPrefix(clause, string(cluster)+" ") {
		return clause
	}
	return strings.ToUpper(clause[:1]) + clause[1:]
}
