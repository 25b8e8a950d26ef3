package diagnosis

import (
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// stepKind is what a Step asks for. Its value is the template that Render fills with the step's fields.
type stepKind string

// The steps for pods.
const (
	checkPods        stepKind = "Check the pods of {service} in {cluster}."
	checkPodsAndDeps stepKind = "Check the pods of {service} in {cluster}, and what they depend on."
	checkActivePods  stepKind = "Check the pods of {service} in {cluster}. No other cluster takes over until you run `causewayctl promote {service} --to CLUSTER`."
	checkAllPods     stepKind = "Check the pods of {service}, unless it is meant to have none."
	checkSelector    stepKind = "Check the replicas and the selector of {service} in {cluster}."
	compareMetrics   stepKind = "Compare the pods' own metrics with these times."
	askTheServer     stepKind = "If its clients get errors or find it slow, ask {service} itself, such as for its slow queries and locks."
	checkOwnOutliers stepKind = "Look at the logs and the node of each such pod, or replace it."
	checkOutliers    stepKind = "`causewayctl explain {service}` in {cluster} names each such pod. Look at its logs and its node, or replace it."
	avoidSlowPods    stepKind = "With `degraded: Move` in the RoutingPolicy, gateways avoid slow pods."
	awaitRecovery    stepKind = "That ends by itself, once it has served well for a while."
)

// The steps for a kind of error.
const (
	checkTargetPort stepKind = "Check that the targetPort of {service} in {cluster} is the port on which its pods listen, and that they listen on all addresses, not only on 127.0.0.1."
	checkDrops      stepKind = "Look for a NetworkPolicy or a firewall in {cluster} that drops packets from its gateways to the pods of {service}, for a node that is down, or for a full listen queue."
	checkEndpoints  stepKind = "Check that the endpoints of {service} in {cluster} are pods that still exist, and look for a firewall that rejects the gateways' packets."
	checkProtocol   stepKind = "If the pods of {service} speak TLS or another protocol there, correct the port's appProtocol or its targetPort. A client of HTTP/2 or gRPC needs pods that speak HTTP/2."
	checkResets     stepKind = "Look in the logs of {service} in {cluster} for crashes, restarts or a limit on connections, and check whether that port expects TLS."
	checkCrashes    stepKind = "Look in the logs of {service} in {cluster} for crashes, restarts, or a write timeout of the server."
	checkRoutes     stepKind = "The conditions of the HTTPRoutes and GRPCRoutes of {service} say why, and the header Proxy-Status of a failed request names the rule."
	checkExport     stepKind = "Check the ServiceExport of {service} in {cluster}, and the residency rules that apply to it there."
	raisePodLimit   stepKind = "Add pods to {service} in {cluster}, or raise the limit in the annotations of its ServiceExport."
	checkBreaker    stepKind = "Find out why the calls to {service} last so long or are so many. The limits are flags of the gateway: see docs/reference/gateway.md#circuit-breaker."
	mayRaiseTimeout stepKind = "If they need longer, raise that timeout."
	raiseTimeout    stepKind = "Raise that timeout, or remove it."
)

// The steps for a status that is no failure.
const (
	checkMatches     stepKind = "Compare the callers' requests with the matches of the routes of {service}."
	checkCredentials stepKind = "Check the callers' credentials, and what {service} in {cluster} verifies them with: a token, a key or a certificate may have expired or changed."
	checkQuota       stepKind = "Check the rate limit or quota of {service} in {cluster}, and whether callers send more than before."
	checkVersion     stepKind = "Check whether {service} in {cluster} runs the version, and has the data, that the callers expect."
	checkBadRequests stepKind = "The logs of {service} in {cluster} tell why. A server that expects TLS answers plain HTTP so, too."
	checkRedirects   stepKind = "Check where {service} in {cluster} sends the callers, such as to a login or to HTTPS."
	checkReleases    stepKind = "The logs of {service} in {cluster} tell why. Look for a new release of it, or of its callers."
	noteCallsStay    stepKind = "No call moves for this, unless the RoutingPolicy asks for that."
)

// The steps for links, gateways and drills.
const (
	runCheck        stepKind = "Run `causewayctl check` in {cluster}."
	checkLink       stepKind = "`causewayctl check` in {caller} tells why."
	checkCongestion stepKind = "Look for congestion or a faulty route between {caller} and {cluster}."
	checkPauses     stepKind = "If this recurs, look for pauses of the gateways of {cluster}, and for a balancer or firewall that drops connections to them."
	addGateways     stepKind = "In {cluster}, " + explain.CPURemedy + "; `causewayctl check` there names what loads them."
	abortDrill      stepKind = "`causewayctl drill abort {name}` ends it sooner."
	lookAgain       stepKind = "Look again in half a minute."
)

// The steps for rules and policies.
const (
	allowCallers    stepKind = "If these callers need it, allow them in the AccessPolicies of namespace {namespace} where it is exported."
	failBack        stepKind = "`causewayctl failback {service}` lets the calls return."
	awaitDrain      stepKind = "Calls may return to {cluster} when the drain ends."
	readProxyStatus stepKind = "The header Proxy-Status of a refused request names the rule."
	fixRoute        stepKind = "Fix the route or its backend."
	correctPolicy   stepKind = "Correct the policy."
	changePolicy    stepKind = "If these calls are needed, change that policy."
	allowExport     stepKind = "Delete it, or allow it in spec.exporters."
	findExport      stepKind = "If that is not intended, look for the Service and its ServiceExport in {cluster}."
	matchTypes      stepKind = "Give the Services the same type."
	promote         stepKind = "`causewayctl promote {service} --to CLUSTER` opens the cluster that has the data."
	placeService    stepKind = "To let {cluster} serve, {placement}."
	addCapacity     stepKind = "Add pods, or raise the policy's priority."
	moveByHand      stepKind = "Drain the cluster, or set `mode: Automatic` in the RoutingPolicy."
	awaitReturn     stepKind = "Its calls return by themselves."
	awaitBudget     stepKind = "Find out why calls have lately failed or been late. Until the burn slows, rollouts wait and drills are refused."
	checkOldPort    stepKind = "Check that no caller still uses port {name}. New connections to it no longer reach the gateways, so Causeway cannot count them."
	restorePort     stepKind = "Change the callers' port, or give the Service port {name} again."
)

// The steps for dependencies.
const (
	explainThere    stepKind = "`causewayctl explain {service}` in {cluster} follows their own calls."
	explainAlso     stepKind = "The pods of {quoted} in {cluster} are no better: " + explainThere
	explainRoute    stepKind = "`causewayctl explain {service}` shows where its calls go, and why."
	askOwners       stepKind = "Ask the owners of the namespace {namespace}."
	nearIfDistant   stepKind = "If the distance is the cause, list {callees} in `spec.near` of the RoutingPolicy of {quoted}."
	nearToKeep      stepKind = "To keep the two together, list {callees} in `spec.near` of the RoutingPolicy of {quoted}."
	noteAlreadyNear stepKind = "The policy of {quoted} keeps it near {callees} already: `causewayctl explain {service}` says why it has not followed."
	noteCleared     stepKind = "Their calls to {callees} do not account for this."
	noteOpaque      stepKind = "They connect to {callees}, whose requests gateways cannot read."
	noteCycle       stepKind = "Their calls to {callees} are as bad, but lead into a cycle of calls, and nothing tells where that has begun."
	noteHostNetwork stepKind = "These pods use hostNetwork, so Causeway cannot tell which services they call."
	noteNoCalls     stepKind = "None of their own calls has passed a gateway, and Causeway sees no others."
	noteUnseen      stepKind = "Causeway does not see calls that pass no gateway."
)

// at is the step for a service in a cluster.
func (k stepKind) at(service federation.ServiceName, cluster federation.ClusterName) Step {
	return Step{kind: k, service: service, cluster: cluster}
}

func (s *Step) sentence() string {
	if !strings.Contains(string(s.kind), "{") {
		return string(s.kind)
	}
	var callees []string
	for _, c := range s.callees {
		callees = append(callees, quoted(c.service, s.namespace)+inCluster(c.cluster))
	}
	return strings.NewReplacer(
		"{service}", s.service.String(), "{quoted}", quoted(s.service, s.namespace), "{namespace}", s.service.Namespace, "{cluster}", string(s.cluster),
		"{caller}", string(s.caller), "{name}", s.name, "{callees}", someOf(callees), "{placement}", federation.PlacementAdvice(s.service),
	).Replace(string(s.kind))
}
