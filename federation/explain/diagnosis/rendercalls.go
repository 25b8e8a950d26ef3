package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// errorSubjects begin the sentence for each kind of error. That of a timeout is its name.
var errorSubjects = [len(table.Errors{})]string{
	table.ErrorStatus:         "Pods in {cluster} fail{status}",
	table.ErrorRefused:        "Pods in {cluster} refuse {connections} on {port}",
	table.ErrorConnectTimeout: "Connections to the pods in {cluster} time out on {port}",
	table.ErrorUnreachable:    "The gateways of {cluster} have no route to its pods on {port}",
	table.ErrorNotHTTP:        "What the pods in {cluster} answer on {port} is not HTTP, or not the client's version of it",
	table.ErrorReset:          "Pods in {cluster} reset or close connections on {port} before they answer",
	table.ErrorBrokenOff:      "Pods in {cluster} break their responses off on {port}",
	table.ErrorPolicyTimeout:  "the RoutingPolicy's http.timeout of {timeout}",
	table.ErrorTryTimeout:     "{perTry} of {timeout}",
	table.ErrorRouteTimeout:   "the route's timeouts.request of {timeout}",
	table.ErrorBackendTimeout: "the route's timeouts.backendRequest of {timeout}",
	table.ErrorInvalidRoute:   "A route's rule or backend is invalid",
	table.ErrorNotExported:    "The gateways of {cluster} do not serve the port to this cluster",
	table.ErrorPodLimit:       "The pods in {cluster} are at the limit of connections that their export states",
	table.ErrorCircuitBreaker: "The gateways have as many calls under way to the service as their circuit breaker allows",
}

var ruleNames = [...]string{
	anyRule: "A route, a timeout or a limit", capacityRule: "The limit on the clusters' capacity", fenceRule: "The fence of the active cluster", residencyRule: "A residency rule",
}

// symptomVerbs are for one pod and for several.
var symptomVerbs = map[table.PodSymptom]struct{ one, several string }{
	table.PodIsSlow:     {"is slow", "are slow"},
	table.PodDiffers:    {"answers with other statuses than the rest", "answer with other statuses than the rest"},
	table.PodFailsCheck: {"fails the health check", "fail the health check"},
	table.PodHangs:      {"does not answer", "do not answer"},
	table.PodRefuses:    {"takes no connections", "take no connections"},
	table.PodFails:      {"fails", "fail"},
}

// absences follow the name of a cluster that calls have left, or of a service that has left one.
var absences = map[routing.Reason]string{
	routing.ReasonNoReadyEndpoints: "has no ready pod", routing.ReasonDrained: "is drained", routing.ReasonHeld: "waits for a manual failback",
	routing.ReasonDegraded: "is degraded", routing.ReasonRecordTooOld: "has not reported its health for too long",
}

// subject is the beginning of a sentence.
func (c *culprit) subject() string {
	switch {
	case c.noneReady:
		return fmt.Sprintf("No pod in %s is ready", c.cluster)
	case c.outliers.Count > 0:
		return c.outlierSubject()
	case c.kind.IsTimeout():
		return c.timeoutSubject()
	case c.kind != table.ErrorUnknown:
		return c.errorSubject()
	case c.cause == explain.CausePodsFail:
		return fmt.Sprintf("Pods in %s fail", c.cluster)
	case c.cause == explain.CausePodsHang:
		return fmt.Sprintf("Pods in %s do not answer", c.cluster)
	case c.cause == explain.CausePodsSlow:
		return fmt.Sprintf("Slow in the pods in %s", c.cluster)
	case c.cause == explain.CauseLinkFails:
		return fmt.Sprintf("The link to %s fails", c.cluster)
	case c.cause == explain.CauseLinkLossy:
		return fmt.Sprintf("The link to %s loses packets (%s)", c.cluster, federation.WholePercent(c.loss))
	case c.cause == explain.CauseLinkSlow:
		return fmt.Sprintf("Slow on the link to %s", c.cluster)
	case c.cause == explain.CauseGateways && c.anyResource:
		return fmt.Sprintf("The gateways of %s are short of CPU, memory or file descriptors", c.cluster)
	case c.cause == explain.CauseGateways:
		return fmt.Sprintf("The gateways of %s are short of CPU", c.cluster)
	case c.cause == explain.CauseRule:
		return ruleNames[c.rule] + " refuses calls"
	case c.cause == explain.CauseDenied:
		return "An AccessPolicy denies calls"
	}
	return "Cause unknown"
}

func (c *culprit) errorSubject() string {
	port, connections, perTry := fmt.Sprint("the targetPort of port ", c.port.Port), "connections", "the gateways' response timeout"
	if c.podPort != 0 {
		port = fmt.Sprint("port ", c.podPort)
	}
	if c.port.Protocol == federation.UDP {
		connections = "datagrams"
	}
	if c.perTry {
		perTry = "the RoutingPolicy's http.perTryTimeout"
	}
	return strings.NewReplacer("{cluster}", string(c.cluster), "{port}", port, "{connections}", connections,
		"{timeout}", duration(c.timeout), "{perTry}", perTry, "{status}", c.withStatus()).Replace(errorSubjects[c.kind])
}

// withStatus is such as " with 503" or " mostly with 503", or empty.
func (c *culprit) withStatus() string {
	switch {
	case c.status == 0:
		return ""
	case c.mixed:
		return " mostly with " + c.status.String()
	}
	return " with " + c.status.String()
}

func (c *culprit) timeoutSubject() string {
	timeout := c.errorSubject()
	switch text := fmt.Sprintf("%s ends calls to %s", explain.Capitalized(timeout), c.cluster); {
	case c.cause == explain.CausePodsHang:
		return fmt.Sprintf("Pods in %s do not answer within %s", c.cluster, timeout)
	case c.cause == explain.CauseLinkSlow:
		return fmt.Sprintf("Slow on the link to %s, so calls exceed %s", c.cluster, timeout)
	case c.usual > 0:
		return fmt.Sprintf("%s, whose answers usually begin after %s", text, duration(c.usual))
	case c.rtt > 0:
		return fmt.Sprintf("%s, where the link's round trip alone is %s", text, duration(c.rtt))
	default:
		return text
	}
}

// outlierSubject is such as "1 of 3 pods in us-east (`web-0`) fails with 500, and is avoided".
func (c *culprit) outlierSubject() string {
	o := &c.outliers
	text, verb, is := fmt.Sprintf("%d of %d pods in %s", o.Count, o.ready, c.cluster), symptomVerbs[o.Symptom].one, "is"
	if o.Count > 1 {
		verb, is = symptomVerbs[o.Symptom].several, "are"
	}
	var names []string
	for _, name := range o.names {
		names = append(names, "`"+name+"`")
	}
	if len(names) > 0 {
		text += " (" + someOf(names) + ")"
	}
	switch {
	case c.kind == table.ErrorStatus:
		verb += c.withStatus()
	case c.kind == table.ErrorReset:
		verb += " by resetting connections"
	case c.kind.IsTimeout():
		verb += " at " + c.errorSubject()
	}
	switch o.Avoided {
	case 0:
		return fmt.Sprintf("%s %s, and %s not avoided", text, verb, is)
	case o.Count:
		return fmt.Sprintf("%s %s, and %s avoided", text, verb, is)
	}
	return fmt.Sprintf("%s %s, with %d of them avoided", text, verb, o.Avoided)
}

func (c culprit) sentence() string { return c.subject() + "." }

func (f fraction) text() string { return fmt.Sprintf("%d of %d", f.some, f.all) }

func (f deniedCalls) sentence() string {
	return fmt.Sprintf("An AccessPolicy denies %s calls from %s.", f.text(), f.caller)
}

func (f failedCalls) sentence() string {
	text := fmt.Sprintf("%s: %s calls failed in the last 10 s", f.subject(), f.calls.text())
	if f.cause == explain.CauseUndecided {
		text += ", and the gateways do not tell who made them fail"
	}
	return text + "."
}

func (f retriedAttempts) sentence() string {
	return fmt.Sprintf("%s: %s attempts failed in the last 10 s. After retries, %s calls failed.", f.subject(), f.attempts.text(), f.calls.text())
}

func (f cutAttempts) sentence() string {
	return fmt.Sprintf("Cause unknown: %s attempts at %s were not accepted or were cut in the last 10 s, but its heartbeats are as usual.", f.text(), f.cluster)
}

func (f unansweredAttempts) sentence() string {
	return fmt.Sprintf("%s: %.0f of %.0f attempts got no answer in the last 10 s, usually %s.", f.subject(), f.now.Bad, f.now.All, federation.WholePercent(f.usual.Share()))
}

func (f possibleLongPolls) sentence() string {
	if f.neverAnswered {
		return fmt.Sprintf("Cause unknown: no attempt at %s has been answered yet, so these may be long polls, or its pods may hang.", f.cluster)
	}
	return fmt.Sprintf("Cause unknown: at %s, %.0f of %.0f attempts got no answer in the last 10 s, usually %s. As many others are answered as usual, so these may be long polls.",
		f.cluster, f.now.Bad, f.now.All, federation.WholePercent(f.usual.Share()))
}

func (f fewUnanswered) sentence() string {
	return fmt.Sprintf("Cause unknown: at %s, %.0f of %.0f attempts got no answer in the last 10 s. That is too few to tell whether its pods hang.", f.cluster, f.now.Bad, f.now.All)
}

func (f callersLeft) sentence() string { return f.text() + " callers left before an answer." }

func (f starvedGateways) sentence() string {
	return fmt.Sprintf("The gateways of %s are short of CPU: they wait for it %s of the time, and %s callers left before an answer.", f.cluster, federation.WholePercent(f.waiting), f.left.text())
}

// sentence is such as "Pods in us-east answer 100 % of the calls with 401 (42 of 42 in the last 10 s), usually 0 %."
func (f rejectedCalls) sentence() string {
	share := federation.WholePercent(float64(f.some) / float64(f.all))
	text := fmt.Sprintf("Pods%s answer %s of the calls with %s", inCluster(f.cluster), share, f.status)
	if f.status == table.StatusNoRule {
		text = fmt.Sprintf("No rule of the port's routes matches %s of the calls, so the gateways answer 404", share)
	}
	if text += fmt.Sprintf(" (%s in the last 10 s)", f.text()); f.usual.All >= minBaseline {
		text += ", usually " + federation.WholePercent(f.usual.Share())
	}
	return text + "."
}

func (f degradedCluster) sentence() string {
	text := f.subject() + ": " + f.evidence.Finding()
	if f.evidence.Symptom != federation.SymptomCheck {
		text += " there, before retries"
	}
	if f.lastFailed > 0 {
		text += fmt.Sprintf(", last %s ago", f.lastFailed.Round(time.Second))
	}
	if f.evidence.Moved > 0 {
		return fmt.Sprintf("%s. %s of its calls go elsewhere.", text, perMille(f.evidence.Moved))
	}
	return text + "."
}

func (f blindOperator) sentence() string {
	switch {
	case f.callersUnknown:
		return fmt.Sprintf("The operator of %s cannot watch its pods, so rules that name callers match none of them.", f.cluster)
	case f.cause == explain.CauseAPIServer:
		return fmt.Sprintf("The operator of %s cannot read its API server, so calls may go to pods that have gone.", f.cluster)
	}
	return fmt.Sprintf("The operator of %s is silent, so calls may go to pods that have gone.", f.cluster)
}

func (f injectedFault) sentence() string {
	if f.drill.EndsAt.IsZero() {
		return fmt.Sprintf("The drill `%s` has caused this, and its fault has ended.", f.drill.Name)
	}
	return fmt.Sprintf("The drill `%s` causes this %s.", f.drill.Name, f.drill.Until())
}

func (f notAdmitted) sentence() string {
	var names []string
	for _, name := range slices.Sorted(slices.Values(f.exporters)) {
		names = append(names, string(name))
	}
	return fmt.Sprintf("No exporter of %s admits %s: the AccessPolicies of %s allow none of its callers.", f.service, f.caller, someOf(names))
}

func (f slowPart) sentence() string {
	evidence := f.part.String()
	if r := f.rise; f.part.AsUsual() || r.share < 0.5 {
		attempts := "attempts"
		if r.over > 0 {
			attempts = fmt.Sprintf("attempts of the last %.0f s", r.over.Seconds())
		}
		evidence = fmt.Sprintf("%s of the %s take about %s, where the median is usually %s", federation.WholePercent(r.share), attempts, duration(r.typical), explain.MillisText(f.part.UsualMS))
	} else if f.cause == explain.CauseGateways {
		evidence = "calls wait there for " + evidence
	}
	if f.cause == explain.CauseUndecided {
		return fmt.Sprintf("Cause unknown: the network path between the gateways of %s and %s is slow (%s), but its heartbeats are as usual.", f.caller, f.target, evidence)
	}
	return fmt.Sprintf("%s: %s.", f.subject(), evidence)
}

func (f linkTime) sentence() string { return fmt.Sprintf("The link takes %s.", f.part) }

func (f podTime) sentence() string { return fmt.Sprintf("Pods answer in %s.", f.part) }

func (f unsplitTime) sentence() string {
	return fmt.Sprintf("Cause unknown: calls to %s are slow beyond the link's round trip (%s). Its gateways do not tell their own time from the pods'.", f.cluster, f.part)
}

func (f slowHeartbeats) sentence() string {
	return fmt.Sprintf("%s: its round trip is %s.", f.subject(), &f.rtt)
}

func (f slowConnections) sentence() string {
	return fmt.Sprintf("Cause unknown: %s of the connections to %s took longer than %s to their first byte. Gateways cannot time a pod on a port without appProtocol http.",
		perMille(f.evidence.Here), f.cluster, f.evidence.Limit)
}

func (f detour) sentence() string {
	return fmt.Sprintf("Calls go to %s, because %s %s: they take %s, usually %s.", f.to, f.from, cmp.Or(absences[f.reason], "cannot be reached directly"), duration(f.now), duration(f.usual))
}

func (f callCount) sentence() string {
	return fmt.Sprintf("%s calls from %s failed in the last 10 s.", f.failed.text(), f.caller)
}

func (f noCalls) sentence() string {
	if f.ago > 0 {
		return fmt.Sprintf("The last call from %s ended about %s ago.", f.caller, f.ago.Round(time.Second))
	}
	return fmt.Sprintf("No call from %s has ended in the last 10 s.", f.caller)
}

func (f noReports) sentence() string {
	if f.aside {
		return fmt.Sprintf("Besides, no gateway of %s reports to its operator.", f.caller)
	}
	return fmt.Sprintf("Cause unknown: no gateway of %s reports to its operator.", f.caller)
}

func (noHealthReports) sentence() string {
	return "No cluster has reported the health of its pods yet."
}

func (f shortOfCPU) sentence() string {
	return fmt.Sprintf("The gateways of %s are short of CPU.", f.cluster)
}

func (f timeSplit) sentence() string {
	switch s := f.split; {
	case s.Cluster == "":
		return "Where their time goes is unknown."
	case s.Gateways.UsualMS == 0:
		return fmt.Sprintf("At %s: %s. There is no baseline yet.", s.Cluster, s)
	default:
		return fmt.Sprintf("At %s: %s.", s.Cluster, s)
	}
}

func (f stillMoved) sentence() string {
	return fmt.Sprintf("%s of the calls for %s still go elsewhere, since it has been degraded.", federation.WholePercent(f.share), f.cluster)
}

func (f opaquePort) sentence() string {
	if f.udp {
		return "On a UDP port gateways count flows, and cannot see the errors inside them."
	}
	return "On a plain TCP port gateways count connections, and cannot see the errors inside them."
}

func (f longResponses) sentence() string {
	part := "half"
	if f.tail {
		part = "a tenth"
	}
	return fmt.Sprintf("Time passes after responses have begun: they begin within %s, while %s of the calls last %s or more. Bodies are large or streamed, or pods or clients stall in them.",
		duration(f.begun), part, duration(f.whole))
}

func (f openConnections) sentence() string {
	text := fmt.Sprintf("%d of %d open connections from %s have been busy in the last 10 s", f.pool.Busy, f.pool.Open, f.caller)
	if f.pool.Waiting > 0 {
		text += fmt.Sprintf(", and on %d the client has sent last and got nothing back for up to %s", f.pool.Waiting, duration(f.pool.LongestWait))
	}
	return text + "."
}

func (f onlyBytes) sentence() string {
	where := "On a plain TCP port"
	if f.http {
		where = "On these"
	}
	return where + " gateways see only bytes: not the requests, how long each takes, or which fail."
}

func (ordinaryCalls) sentence() string {
	return "Calls from this cluster are as usual, or there are none."
}

func (allRejected) sentence() string {
	return "Almost all of this cluster's calls get a client error, such as 401 or 404. Causeway cannot tell whether that is intended."
}

func (opaquePool) sentence() string {
	return "They see only the bytes of this service's open connections: not the requests, how long each takes, or which fail."
}

func (f blamedCalls) sentence() string {
	lead := cmp.Or(map[explain.Cause]string{explain.CausePodsSlow: "Slow", explain.CausePodsHang: "Hanging"}[f.felt], "Failing")
	if f.leftBy != "" {
		lead = "Calls have left " + string(f.leftBy)
	}
	callee := quoted(f.callee, f.namespace)
	text := fmt.Sprintf("%s because %s calls %s%s", lead, quoted(f.caller, f.namespace), callee, inCluster(f.to))
	if f.perRequest >= 1.5 {
		text += fmt.Sprintf(", %.0f times a request", f.perRequest)
	}
	switch got := f.got.now; {
	case f.away.cluster != "":
		return fmt.Sprintf("%s: %s %s in %s.", text, callee, cmp.Or(absences[f.away.reason], "cannot be reached"), f.away.cluster)
	case f.got.evidence == byWaiting:
		return fmt.Sprintf("%s: %d of these calls are waiting for an answer, usually %.0f.", text, got.Open, f.got.usualOpen)
	case f.got.evidence == byTime:
		return fmt.Sprintf("%s: each of these calls takes %s, usually %s.", text, duration(got.Mean()), duration(f.got.usualMean))
	case f.got.evidence == byFailures && got.Left > got.Failed:
		return fmt.Sprintf("%s: %d of these %d calls got no answer.", text, got.Failed+got.Left, got.Count)
	case f.got.evidence == byFailures:
		return fmt.Sprintf("%s: %d of these %d calls failed.", text, got.Failed+got.Left, got.Count)
	}
	return text + "."
}

func (f callPath) sentence() string {
	var names []string
	for _, service := range f.services {
		names = append(names, quoted(service, f.namespace))
	}
	if f.abridged {
		names = slices.Insert(names, len(names)-1, "…")
	}
	return "The way there: " + strings.Join(names, " → ") + "."
}

func (f dependencyFacts) sentence() string {
	return fmt.Sprintf("At %s: %s", quoted(f.service, f.namespace), sentences(f.facts))
}

func (f dependencyTime) sentence() string {
	return fmt.Sprintf("Each call to %s takes %s, usually %s.", quoted(f.service, f.namespace), duration(f.now), duration(f.usual))
}

func (f troubledDependency) sentence() string {
	return fmt.Sprintf("But its pods in %s call %s. %s", f.cluster, quoted(f.service, f.namespace), f.dependencyFacts.sentence())
}

func (f callerSymptoms) sentence() string {
	name := quoted(f.service, f.service.Namespace)
	switch {
	case f.tries == 0:
		return fmt.Sprintf("No call to %s in %s has ended in the last 10 s.", name, f.cluster)
	case f.slow:
		return fmt.Sprintf("That adds %s to the average call to %s.", duration(time.Duration(float64(f.added)/max(f.tries, 1))), name)
	}
	text := fmt.Sprintf("%.0f of %.0f attempts at %s in %s failed or got no answer in the last 10 s", min(f.tries, max(f.failed, f.unanswered)), f.tries, name, f.cluster)
	if f.failing == 0 {
		return text + ", and retries have served their callers."
	}
	return fmt.Sprintf("%s, and %s of its calls.", text, federation.WholePercent(f.failing))
}
