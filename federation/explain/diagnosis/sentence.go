package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func duration(d time.Duration) string { return explain.MillisText(explain.Millis(d)) }

// maxNamed is how many names a sentence lists.
const maxNamed = 3

// someOf lists the first names, and counts the others. It overwrites names.
func someOf(names []string) string { return federation.Abridge(slices.Compact(names), ", ", maxNamed) }

// noReports begins the sentence of a cluster whose calls are unknown.
const noReports = "Cause unknown: no gateway"

// uncalled is the diagnosis of a port whose last call was so long ago; 0 is that none is known.
func (s *survey) uncalled(ago time.Duration) explain.Diagnosis {
	d := explain.Diagnosis{Cause: explain.CauseNone, At: s.in.Wall, Finding: fmt.Sprintf("Nothing to judge: no call from %s has ended in the last 10 s.", s.in.Self)}
	switch {
	case len(s.in.Gateways) == 0:
		d.Cause, d.Finding = explain.CauseUndecided, fmt.Sprintf("%s of %s reports to its operator.", noReports, s.in.Self)
		d.Next = "Run `causewayctl check` there."
	case ago > 0:
		d.Finding = fmt.Sprintf("Nothing to judge: the last call from %s ended about %s ago.", s.in.Self, ago.Round(time.Second))
	}
	if s.short != nil {
		d.Finding += " " + s.shortText()
	}
	return d
}

func (s *survey) shortText() string {
	return fmt.Sprintf("The gateways of %s are short of CPU.", s.in.Self)
}

// subject names who is at fault, as the beginning of a sentence.
func (e *examination) subject(f *finding) string {
	switch c := e.candidate(f.cluster); {
	case f.cause == explain.CausePodsFail && c.HealthKnown && c.Ready == 0:
		return fmt.Sprintf("No pod in %s is ready", f.cluster)
	case f.recalled != "":
		return f.recalled
	case f.outliers.Count > 0:
		return e.outlierSubject(f)
	case f.kind != table.ErrorUnknown:
		return e.kindSubject(f)
	case f.cause == explain.CausePodsFail:
		return fmt.Sprintf("Pods in %s fail", f.cluster)
	case f.cause == explain.CausePodsHang:
		return fmt.Sprintf("Pods in %s do not answer", f.cluster)
	case f.cause == explain.CausePodsSlow:
		return fmt.Sprintf("Slow in the pods in %s", f.cluster)
	case f.cause == explain.CauseLinkFails:
		return fmt.Sprintf("The link to %s fails", f.cluster)
	case f.cause == explain.CauseLinkLossy:
		return fmt.Sprintf("The link to %s loses packets (%s)", f.cluster, federation.WholePercent(e.link(f.cluster).loss))
	case f.cause == explain.CauseLinkSlow:
		return fmt.Sprintf("Slow on the link to %s", f.cluster)
	case f.cause == explain.CauseGateways && f.impact != slower && e.link(f.cluster).lag == 0 && (f.cluster != e.in.Self || e.short == nil):
		return fmt.Sprintf("The gateways of %s are short of CPU, memory or file descriptors", f.cluster)
	case f.cause == explain.CauseGateways:
		return fmt.Sprintf("The gateways of %s are short of CPU", f.cluster)
	case f.cause == explain.CauseRule:
		return e.rule() + " refuses calls"
	case f.cause == explain.CauseDenied:
		return "An AccessPolicy denies calls"
	}
	return "Cause unknown"
}

// blindness is the sentence that comes before a finding for which an operator's old view of its pods may be the cause; "" if none is.
func (e *examination) blindness(f *finding) (_ explain.Cause, at federation.ClusterName, text string) {
	atPods := f.cause == explain.CausePodsFail || f.cause == explain.CausePodsHang
	blind := e.in.Members[f.cluster].Blind() || f.cluster == e.in.Self && e.in.APIServerLost
	switch {
	case f.cause == explain.CauseDenied && e.in.CallersUnknown:
		return explain.CauseAPIServer, e.in.Self, fmt.Sprintf("The operator of %s cannot watch its pods, so rules that name callers match none of them.", e.in.Self)
	case blind && atPods:
		return explain.CauseAPIServer, f.cluster, fmt.Sprintf("The operator of %s cannot read its API server, so calls may go to pods that have gone.", f.cluster)
	case atPods && e.candidate(f.cluster).Verdict.Kind == federation.ControlPlaneDown && !e.in.Members[f.cluster].APIServerLost:
		return explain.CauseOperator, f.cluster, fmt.Sprintf("The operator of %s is silent, so calls may go to pods that have gone.", f.cluster)
	}
	return "", "", ""
}

// rule names the kind of rule that may refuse the port's calls.
func (e *examination) rule() string {
	forbidden := false
	for i := range e.decision.Candidates {
		forbidden = forbidden || e.decision.Candidates[i].Reason == routing.ReasonForbidden
	}
	_, served := e.decision.Winner()
	switch {
	case e.decision.Shed > 0:
		return "The limit on the clusters' capacity"
	case e.decision.Fence.On:
		return "The fence of the active cluster"
	case forbidden && !served:
		return "A residency rule"
	}
	return anyRule
}

const anyRule = "A route, a timeout or a limit"

func (e *examination) deniedText(denied uint32) string {
	return fmt.Sprintf("An AccessPolicy denies %d of %d calls from %s.", denied, e.calls, e.in.Self)
}

func (e *examination) failureText(f *finding, failed, tries uint32) string {
	if f.impact == failing {
		text := fmt.Sprintf("%s: %d of %d calls failed in the last 10 s", e.subject(f), f.calls, e.calls)
		if f.cause == explain.CauseUndecided {
			text += ", and the gateways do not tell who made them fail"
		}
		return text + "." + e.leftText()
	}
	return fmt.Sprintf("%s: %d of %d tries failed in the last 10 s. Other tries have served their callers: %d of %d calls failed.%s",
		e.subject(f), failed, tries, e.all.Failed-min(e.all.Split.Calls[table.SourceCaller], e.all.Failed), e.calls, e.leftText())
}

// leftText is a further sentence on the callers that have left, if any have.
func (e *examination) leftText() string {
	if left := e.all.Left(); left > 0 {
		return fmt.Sprintf(" %d of %d callers left before an answer.", left, e.calls)
	}
	return ""
}

func (e *examination) leftAtGatewaysText(left uint32) string {
	return fmt.Sprintf("The gateways of %s are short of CPU: they wait for it %s of the time, and %d of %d callers left before an answer.",
		e.in.Self, federation.WholePercent(e.short.Waiting), left, e.calls)
}

// slownessText is for a rise in one part of the time of the tries at a cluster.
func (e *examination) slownessText(f *finding, cluster federation.ClusterName, r rise, part *explain.Part) string {
	evidence := part.String()
	if part.AsUsual() || r.share < 0.5 {
		tries := "tries"
		if r.over > 0 {
			tries = fmt.Sprintf("tries of the last %.0f s", r.over.Seconds())
		}
		evidence = fmt.Sprintf("%s of the %s take about %s, where the median is usually %s", federation.WholePercent(r.share), tries, duration(r.typical), explain.MillisText(part.UsualMS))
	} else if f.cause == explain.CauseGateways {
		evidence = "calls wait there for " + evidence
	}
	if f.cause == explain.CauseUndecided {
		return fmt.Sprintf("Cause unknown: the way between the gateways of %s and %s is slow (%s), but its heartbeats are as usual.%s",
			e.in.Self, cluster, evidence, e.otherParts(cluster, explain.CauseLinkSlow))
	}
	return fmt.Sprintf("%s: %s.%s", e.subject(f), evidence, e.otherParts(cluster, f.cause))
}

// otherParts is a further sentence on the part of the time that a reader would suspect next.
func (e *examination) otherParts(cluster federation.ClusterName, cause explain.Cause) string {
	switch s := e.split(cluster); {
	case cause.OfPods() && s.Link != nil && cluster != e.in.Self:
		return fmt.Sprintf(" The link takes %s.", s.Link)
	case !cause.OfPods() && s.Pod != nil:
		return fmt.Sprintf(" Pods answer in %s.", s.Pod)
	}
	return ""
}

func (e *examination) untoldText(cluster federation.ClusterName, part *explain.Part) string {
	return fmt.Sprintf("Cause unknown: calls to %s are slow beyond the link's round trip (%s). Its gateways do not tell their own time from the pods'.", cluster, part)
}

func (e *examination) silenceText(f *finding, now, usual stat.Ratio) string {
	evidence := fmt.Sprintf("%.0f of %.0f tries got no answer in the last 10 s", now.Bad, now.All)
	switch {
	case f.usual:
		return fmt.Sprintf("Cause unknown: no try at %s has been answered yet, so these may be long polls, or its pods may hang.%s", f.cluster, e.leftText())
	case f.impact == unsure:
		return fmt.Sprintf("Cause unknown: at %s, %s, usually %s. As many others are answered as usual, so these may be long polls.", f.cluster, evidence, federation.WholePercent(usual.Share()))
	}
	return fmt.Sprintf("%s: %s, usually %s.%s%s", e.subject(f), evidence, federation.WholePercent(usual.Share()), e.leftText(), e.otherParts(f.cluster, f.cause))
}

func (e *examination) heartbeatText(f *finding) string {
	l := e.link(f.cluster)
	return fmt.Sprintf("%s: its round trip is %s.", e.subject(f), &explain.Part{NowMS: explain.Millis(l.rtt), UsualMS: explain.Millis(l.usual.median(0))})
}

func (e *examination) degradedText(f *finding, c *routing.Candidate, latest latestFailure) string {
	if f.impact == unsure {
		return fmt.Sprintf("Cause unknown: of the connections to %s, %s to their first byte. Gateways cannot time a pod on a port without appProtocol http.", c.Cluster, c.Degraded.Finding())
	}
	text := fmt.Sprintf("%s: of the gateways' tries there, %s", e.subject(f), c.Degraded.Finding())
	if c.Degraded.Symptom == federation.SymptomCheck {
		text = fmt.Sprintf("%s: %s", e.subject(f), c.Degraded.Finding())
	}
	if latest.ago > table.UseWindow && latest.open == 0 {
		text += fmt.Sprintf(", last %s ago", latest.ago.Round(time.Second))
	}
	if c.Degraded.Moved > 0 {
		return fmt.Sprintf("%s. %s of its calls go elsewhere.", text, federation.WholePercent(float64(c.Degraded.Moved)/1000))
	}
	return text + "."
}

func movedText(from *routing.Candidate, to federation.ClusterName, now, usual time.Duration) string {
	why := map[routing.Reason]string{
		routing.ReasonNoReadyEndpoints: "has no ready pod", routing.ReasonDrained: "is drained", routing.ReasonHeld: "waits for a manual failback",
		routing.ReasonRecordTooOld: "has not told its health for too long",
	}[from.Reason]
	return fmt.Sprintf("Calls go to %s, because %s %s: they take %s, usually %s.", to, from.Cluster, cmp.Or(why, "cannot be reached directly"), duration(now), duration(usual))
}

func (e *examination) failedText() string {
	return fmt.Sprintf("%d of %d calls from %s failed in the last 10 s.%s",
		e.all.Failed-min(e.all.Split.Calls[table.SourceCaller], e.all.Failed), e.all.Count, e.in.Self, e.leftText())
}

// wellText says what has been looked at, where nothing was found.
func (e *examination) wellText() string {
	var busiest federation.ClusterName
	most := uint32(0)
	for i := range e.decision.Candidates {
		name := e.decision.Candidates[i].Cluster
		if s := e.requests[name].Split; s.Gateways.Total() > most {
			busiest, most = name, s.Gateways.Total()
		}
	}
	sentences := []string{"No cause found: " + e.failedText()}
	if text := e.unjudgedText(busiest); text != "" {
		sentences = []string{"No cause found, but " + text, e.failedText()}
	}
	if i := e.commonestRejection(func(int) bool { return true }); i >= 0 {
		sentences = append(sentences, e.rejectionText(i, ""))
	}
	switch s := e.split(busiest); {
	case busiest == "":
		sentences = append(sentences, "Where their time goes is unknown.")
	case s.Gateways.UsualMS == 0:
		sentences = append(sentences, fmt.Sprintf("At %s: %s. What is usual is not known yet.", busiest, s))
	default:
		sentences = append(sentences, fmt.Sprintf("At %s: %s.", busiest, s))
	}
	for i := range e.decision.Candidates {
		if c := &e.decision.Candidates[i]; c.Degraded.Moved > 0 && c.Want > 0 {
			sentences = append(sentences, fmt.Sprintf("%s of the calls for %s still go elsewhere, since it has been degraded.", federation.WholePercent(float64(c.Degraded.Moved)/1000), c.Cluster))
			break
		}
	}
	if e.short != nil {
		sentences = append(sentences, e.shortText())
	}
	return strings.Join(sentences, " ")
}

func (e *examination) nextStep(f *finding) string {
	service := e.decision.Port.Service
	switch reason := e.candidate(f.cluster).Reason; {
	case f.next != "":
		return f.next
	case f.outliers.Count > 0:
		return e.outlierStep(f)
	case f.kind != table.ErrorUnknown && e.kindStep(f) != "":
		return e.kindStep(f)
	case f.cause.OfPods() && e.decision.Fence.On:
		return fmt.Sprintf("Check the pods of %s in %s. No other cluster takes over until you run `causewayctl promote %[1]s --to CLUSTER`.", service, f.cluster)
	case f.cause.OfPods():
		return fmt.Sprintf("Check the pods of %s in %s, and what they depend on.", service, f.cluster)
	case f.cause == explain.CauseLinkFails:
		return fmt.Sprintf("`causewayctl check` in %s tells why.", e.in.Self)
	case f.cause.OfLink():
		return fmt.Sprintf("Look for congestion or a faulty route between %s and %s.", e.in.Self, f.cluster)
	case f.cause == explain.CauseGateways:
		return fmt.Sprintf("In %s, %s; `causewayctl check` there names what loads them.", f.cluster, explain.CPURemedy)
	case f.cause == explain.CauseDenied:
		return allowText(service)
	case reason == routing.ReasonHeld && f.impact == slower:
		return fmt.Sprintf("`causewayctl failback %s` lets them return.", service)
	case reason == routing.ReasonDrained && f.impact == slower:
		return "They return when the drain ends."
	case f.cause == explain.CauseRule:
		return "The header Proxy-Status of a refused request names the rule."
	}
	return "Compare the pods' own metrics with these times."
}

// NotImported is the diagnosis of a service of which a cluster may call no exporter.
func NotImported(self federation.ClusterName, service federation.ServiceName, exporters []federation.ClusterName) explain.Diagnosis {
	var names []string
	for _, name := range slices.Sorted(slices.Values(exporters)) {
		names = append(names, string(name))
	}
	finding := fmt.Sprintf("No exporter of %s admits %s: the AccessPolicies of %s allow none of its callers.", service, self, someOf(names))
	return explain.Diagnosis{Cause: explain.CauseDenied, Finding: finding, Next: allowText(service)}
}

// OrNoReadyPod replaces a diagnosis without a cause if no exporter has a ready pod: the next call would fail.
func OrNoReadyPod(d explain.Diagnosis, decision *routing.Decision) explain.Diagnosis {
	if d.Cause != explain.CauseNone || len(decision.Candidates) == 0 {
		return d
	}
	for i := range decision.Candidates {
		if c := &decision.Candidates[i]; !c.HealthKnown || c.Ready > 0 || c.In {
			return d
		}
	}
	d.Cause, d.Detail, d.Finding = explain.CausePodsFail, "", "No pod is ready in any cluster, so a call would fail."
	d.Next = fmt.Sprintf("Check the pods of %s, unless it is meant to have none.", decision.Port.Service)
	return d
}

func allowText(service federation.ServiceName) string {
	return fmt.Sprintf("If these callers need it, allow them in the AccessPolicies of namespace %s where it is exported.", service.Namespace)
}

const (
	// longBody is the least time of a call beyond the beginning of its answer that a sentence mentions.
	longBody = 200 * time.Millisecond
	// minTail is the least number of calls of which a tenth is more than one slow call.
	minTail = 20
)

// unjudgedText follows "No cause found, but": it is what the search for a cause has left out. It may be empty.
func (e *examination) unjudgedText(cluster federation.ClusterName) string {
	switch stats := e.requests[cluster]; {
	case stats.Split.Pod.Total() > 0:
		return longResponsesText(&stats)
	case e.decision.Port.Protocol == federation.UDP:
		return "on a UDP port gateways count flows, and cannot see the errors inside them."
	case !federation.IsHTTP(e.decision.AppProtocol):
		return "on a plain TCP port gateways count connections, and cannot see the errors inside them."
	}
	return ""
}

// longResponsesText tells of calls whose time mostly passes after their answer has begun. That is no cause: they may be streams or downloads.
// Large responses may leave the median as it was, and delay only the calls that find a connection's window small.
func longResponsesText(stats *table.RequestStats) string {
	const text = "time passes after responses have begun: they begin within %s, while %s of the calls last %s or more. Bodies are large or streamed, or pods or clients stall in them."
	if whole, begun := stats.Quantile(0.5), medianTime(&stats.Split); whole >= begun+max(begun, longBody) {
		return fmt.Sprintf(text, duration(begun), "half", duration(whole))
	}
	if whole, begun := stats.Quantile(0.9), quantileTime(&stats.Split, 0.9); stats.Count >= minTail && whole >= begun+max(begun, longBody) {
		return fmt.Sprintf(text, duration(begun), "a tenth", duration(whole))
	}
	return ""
}

// keepFailure notes the kind of a finding for later windows.
func (e *examination) keepFailure(f *finding) {
	if b := e.port.targets[f.cluster]; b != nil && f.cause == explain.CausePodsFail && f.kind != table.ErrorUnknown {
		b.failure = lastFailure{kind: f.kind, subject: e.kindSubject(f), at: e.in.Now}
	}
}

// recallFailure gives a finding the kind of its cluster's latest failure, if a window has shown that one.
func (e *examination) recallFailure(f *finding, ago time.Duration) {
	if kept := e.baseline(f.cluster).failure; kept.kind != table.ErrorUnknown && kept.at >= e.in.Now-ago {
		f.kind, f.recalled = kept.kind, kept.subject
	}
}

// drillBehind returns the drill that injects a finding's kind of fault at its cluster, if there is one.
func (e *examination) drillBehind(f *finding) *drillState {
	for _, name := range slices.Sorted(maps.Keys(e.tracker.drills)) {
		if d := e.tracker.drills[name]; f.cluster != "" && d.hits(e.in, e.decision.Port.Service, f.cluster) && d.mayCause(f.cause) {
			return d
		}
	}
	return nil
}

// lastFailure is how a target's pods have last failed. Once its calls have moved, most windows have no try that would tell.
type lastFailure struct {
	kind    table.ErrorKind
	subject string
	// at is the last time that a window showed it.
	at time.Duration
}
