package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// wording is how a sentence tells of one kind of error. examination.fill replaces the names in braces.
type wording struct {
	detail explain.Detail
	// causes are those of the findings that the kind can narrow down.
	causes        []explain.Cause
	subject, next string
	// direct says that no service which the pods call can be behind it.
	direct bool
}

var (
	ofFailingPods = []explain.Cause{explain.CausePodsFail}
	ofRules       = []explain.Cause{explain.CauseRule}
	ofTimeouts    = []explain.Cause{explain.CauseRule, explain.CausePodsHang}
)

const checkPods = "Check the pods of {service} in {cluster}, and what they depend on."

// wordings has an entry for each kind but table.ErrorUnknown. The subject of a timeout is its name.
var wordings = [len(table.Errors{})]wording{
	table.ErrorStatus: {explain.DetailServerError, ofFailingPods, "Pods in {cluster} fail{status}", checkPods, false},
	table.ErrorRefused: {explain.DetailConnectionRefused, ofFailingPods, "Pods in {cluster} refuse {connections} on {port}",
		"Check that the targetPort of {service} in {cluster} is the port on which its pods listen, and that they listen on all addresses, not only on 127.0.0.1.", true},
	table.ErrorConnectTimeout: {explain.DetailConnectTimeout, ofFailingPods, "Connections to the pods in {cluster} time out on {port}",
		"Look for a NetworkPolicy or a firewall in {cluster} that drops packets from its gateways to the pods of {service}, for a node that is down, or for a full listen queue.", true},
	table.ErrorUnreachable: {explain.DetailPodUnreachable, ofFailingPods, "The gateways of {cluster} have no route to its pods on {port}",
		"Check that the endpoints of {service} in {cluster} are pods that still exist, and look for a firewall that rejects the gateways' packets.", true},
	table.ErrorNotHTTP: {explain.DetailNotHTTP, ofFailingPods, "What the pods in {cluster} answer on {port} is not HTTP, or not the client's version of it",
		"If the pods of {service} speak TLS or another protocol there, correct the port's appProtocol or its targetPort. A client of HTTP/2 or gRPC needs pods that speak HTTP/2.", true},
	table.ErrorReset: {explain.DetailConnectionReset, ofFailingPods, "Pods in {cluster} reset or close connections on {port} before they answer",
		"Look in the logs of {service} in {cluster} for crashes, restarts or a limit on connections, and check whether that port expects TLS.", false},
	table.ErrorBrokenOff: {explain.DetailResponseBrokenOff, ofFailingPods, "Pods in {cluster} break their responses off on {port}",
		"Look in the logs of {service} in {cluster} for crashes, restarts, or a write timeout of the server.", false},
	table.ErrorPolicyTimeout:  {explain.DetailTimeout, ofTimeouts, "the RoutingPolicy's http.timeout of {timeout}", "", false},
	table.ErrorTryTimeout:     {explain.DetailTimeout, ofTimeouts, "{perTry} of {timeout}", "", false},
	table.ErrorRouteTimeout:   {explain.DetailTimeout, ofTimeouts, "the route's timeouts.request of {timeout}", "", false},
	table.ErrorBackendTimeout: {explain.DetailTimeout, ofTimeouts, "the route's timeouts.backendRequest of {timeout}", "", false},
	table.ErrorInvalidRoute: {explain.DetailInvalidRoute, ofRules, "A route's rule or backend is invalid",
		"The conditions of the HTTPRoutes and GRPCRoutes of {service} say why, and the header Proxy-Status of a failed request names the rule.", true},
	table.ErrorNotExported: {explain.DetailNotServed, ofRules, "The gateways of {cluster} do not serve the port to this cluster",
		"Check the ServiceExport of {service} in {cluster}, and the residency rules that apply to it there.", true},
	table.ErrorPodLimit: {explain.DetailConnectionLimit, ofRules, "The pods in {cluster} are at the limit of connections that their export states",
		"Add pods to {service} in {cluster}, or raise the limit in the annotations of its ServiceExport.", true},
	table.ErrorCircuitBreaker: {explain.DetailCircuitBreaker, ofRules, "The gateways have as many calls under way to the service as their circuit breaker allows",
		"Find out why the calls to {service} last so long or are so many. The gateways' settings have the limits.", true},
}

// errorKind is the kind of at least half of a cluster's failures that fit a cause; table.ErrorUnknown if none is.
func (e *examination) errorKind(cluster federation.ClusterName, cause explain.Cause, failures uint32) (kind table.ErrorKind) {
	o, most := e.requests[cluster].Outcomes, uint32(0)
	for i := range wordings {
		if n := max(o.Calls[i], o.Tries[i]); n > most && 2*n >= failures && slices.Contains(wordings[i].causes, cause) {
			kind, most = table.ErrorKind(i), n //nolint:gosec // an index of Errors
		}
	}
	return kind
}

// narrow notes the kind of a finding's failures. Pods that take as long as ever have not begun to hang: their timeout is too short.
func (e *examination) narrow(f *finding, failures uint32) {
	f.kind = e.errorKind(f.cluster, f.cause, failures)
	b, timeout := e.baseline(f.cluster), e.requests[f.cluster].Outcomes.Timeout
	switch c, l := e.candidate(f.cluster), e.link(f.cluster); {
	case f.cause == explain.CausePodsFail && c.HealthKnown && c.Ready == 0, f.kind == table.ErrorNotExported && e.rule() != anyRule:
		f.kind = table.ErrorUnknown
	case !f.kind.IsTimeout():
	case f.cause == explain.CauseRule && l.slow():
		f.cause = explain.CauseLinkSlow
	case b.answered() >= 1 && b.pod.total() >= minBaseline && b.total() >= timeout-timeout/5:
		f.cause = explain.CauseRule
	}
}

// kindSubject is subject for a finding with a kind.
func (e *examination) kindSubject(f *finding) string {
	text := e.fill(wordings[f.kind].subject, f)
	switch {
	case !f.kind.IsTimeout():
		return text
	case f.cause == explain.CausePodsHang:
		return fmt.Sprintf("Pods in %s do not answer within %s", f.cluster, text)
	case f.cause == explain.CauseLinkSlow:
		return fmt.Sprintf("Slow on the link to %s, so calls exceed %s", f.cluster, text)
	}
	text = fmt.Sprintf("%s%s ends calls to %s", strings.ToUpper(text[:1]), text[1:], f.cluster)
	if b := e.baseline(f.cluster); b.pod.total() >= minBaseline {
		return fmt.Sprintf("%s, whose answers usually begin after %s", text, duration(b.total()))
	}
	if rtt := e.link(f.cluster).rtt; rtt > 0 {
		return fmt.Sprintf("%s, where the link's round trip alone is %s", text, duration(rtt))
	}
	return text
}

// kindStep is nextStep for a finding with a kind; empty where the cause's own step holds.
func (e *examination) kindStep(f *finding) string {
	switch {
	case !f.kind.IsTimeout():
		return e.fill(wordings[f.kind].next, f)
	case f.cause == explain.CausePodsHang:
		return "If they need longer, raise that timeout. " + e.fill(checkPods, f)
	case f.cause == explain.CauseRule:
		return "Raise that timeout, or remove it."
	}
	return ""
}

// fill puts a finding's facts into a wording.
func (e *examination) fill(text string, f *finding) string {
	o, port, perTry := e.requests[f.cluster].Outcomes, fmt.Sprint("the targetPort of port ", e.decision.Port.Port), "the gateways' response timeout"
	if n := e.podPort(f.cluster); n != 0 {
		port = fmt.Sprint("port ", n)
	}
	connections := "connections"
	if e.decision.Port.Protocol == federation.UDP {
		connections = "datagrams"
	}
	if e.decision.HTTP.PerTryTimeout > 0 {
		perTry = "the RoutingPolicy's http.perTryTimeout"
	}
	return strings.NewReplacer("{service}", e.decision.Port.Service.String(), "{cluster}", string(f.cluster), "{port}", port, "{connections}", connections,
		"{timeout}", duration(o.Timeout), "{perTry}", perTry, "{status}", failingStatus(&o.Statuses)).Replace(text)
}

// podPort is the port on which a cluster's pods have failed; 0 is unknown.
func (e *examination) podPort(cluster federation.ClusterName) uint16 {
	if port := e.requests[cluster].Outcomes.PodPort; port != 0 || cluster != e.in.Self || e.in.Pods == nil {
		return port
	}
	return e.in.Pods(e.decision.Port).port()
}

// failingStatus is such as " with 503" or " mostly with 503". It is empty if no status makes up half of the failures.
func failingStatus(counts *table.StatusCounts) string {
	var status table.Status
	var most, all uint32
	for i, n := range counts {
		if s := table.StatusAt(i); s.Fails() {
			if all += n; n > most {
				status, most = s, n
			}
		}
	}
	switch {
	case most == 0 || 2*most < all:
		return ""
	case most < all:
		return " mostly with " + status.String()
	}
	return " with " + status.String()
}
