package routeconformance_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/gateway-api/conformance/tests"
	"sigs.k8s.io/gateway-api/conformance/utils/kubernetes"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
)

// gatewayTests cover what no mesh test does: methods, precedence, timeouts, mirrors, and the status of routes.
func gatewayTests() []suite.ConformanceTest {
	return []suite.ConformanceTest{
		tests.HTTPRouteMethodMatching, tests.HTTPRouteHeaderMatching, tests.HTTPRouteExactPathMatching, tests.HTTPRoutePathMatchOrder,
		tests.HTTPRouteRewritePath, tests.HTTPRouteRedirectPath, tests.HTTPRouteResponseHeaderModifier,
		tests.HTTPRouteTimeoutRequest, tests.HTTPRouteTimeoutBackendRequest, tests.HTTPRouteRequestMirror, tests.HTTPRouteRequestPercentageMirror,
		tests.HTTPRouteInvalidNonExistentBackendRef, tests.GRPCExactMethodMatching, tests.GRPCRouteHeaderMatching,
	}
}

// gatewayName is that of the tests' Gateway. Here it is an import without pods, which a node port leads to.
const gatewayName = "same-namespace"

func TestGateway(t *testing.T) {
	consumer := connect(t, *consumerContext)
	base := parse(t, `
{apiVersion: v1, kind: Namespace, metadata: {name: %[1]s}}
---
apiVersion: v1
kind: Service
metadata: {namespace: %[1]s, name: %[2]s}
spec: {selector: {app: none}, ports: [{port: 80, appProtocol: kubernetes.io/h2c}]}
---
apiVersion: v1
kind: Service
metadata: {namespace: %[1]s, name: entrance, annotations: {%[3]s: %[2]s}}
spec: {type: NodePort, ports: [{port: 80}]}`, suite.InfrastructureNamespace, gatewayName, importAnnotation)
	consumer.apply(t, append(base, export(t, base[1], false))...)
	for _, o := range upstream(t, "base/manifests.yaml") {
		switch {
		case !strings.HasPrefix(strings.TrimPrefix(o.GetName(), "grpc-"), "infra-backend-v"):
		case o.GetKind() == "Service":
			declareProtocol(o, 8080, "http")
			consumer.apply(t, o, export(t, o, false))
		default:
			runProgram(o, "echo-basic", consumer)
			consumer.apply(t, o)
		}
	}

	selected, gateway := gatewayTests(), gatewayFor(t, consumer)
	s := consumer.newSuite(t, selected, changedRoutes(t, selected, func(route object) {
		referToImport(slices.Concat(children(route.Object, "spec", "parentRefs"), children(route.Object, "spec", "rules", "backendRefs"),
			children(route.Object, "spec", "rules", "filters", "requestMirror", "backendRef"))...)
	}))
	s.ControllerName = "federation.causeway.dev/mesh"
	kubernetes.MeshNamespacesMustBeReady(t, consumer, s.TimeoutConfig, []string{suite.InfrastructureNamespace})
	for i, test := range selected {
		selected[i].Test = func(t *testing.T, s *suite.ConformanceTestSuite) {
			s.Client = importAsGateway{consumer.Client, gateway}
			test.Test(t, s)
		}
	}
	run(t, s, selected, "routes_gateway_tests_passed")
}

// gatewayFor returns a ready Gateway whose address is the node port.
func gatewayFor(t *testing.T, c cluster) *gatewayapi.Gateway {
	t.Helper()
	var (
		nodes    corev1.NodeList
		entrance corev1.Service
		ready    []metav1.Condition
	)
	require.NoError(t, c.List(t.Context(), &nodes))
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: suite.InfrastructureNamespace, Name: "entrance"}, &entrance))
	addresses := nodes.Items[0].Status.Addresses
	ip := addresses[slices.IndexFunc(addresses, func(a corev1.NodeAddress) bool { return a.Type == corev1.NodeInternalIP })].Address
	for _, condition := range []string{"Accepted", "ResolvedRefs", "Programmed"} {
		ready = append(ready, metav1.Condition{Type: condition, Status: metav1.ConditionTrue, Reason: condition})
	}
	return &gatewayapi.Gateway{
		Spec: gatewayapi.GatewaySpec{Listeners: []gatewayapi.Listener{{Name: "http", Port: entrance.Spec.Ports[0].NodePort}}},
		Status: gatewayapi.GatewayStatus{
			Addresses: []gatewayapi.GatewayStatusAddress{{Type: new(gatewayapi.IPAddressType), Value: ip}},
			Listeners: []gatewayapi.ListenerStatus{{Name: "http", Conditions: ready}},
		},
	}
}

// importAsGateway shows the tests a Gateway in place of the import. The conditions of routes are Causeway's own.
type importAsGateway struct {
	client.Client
	gateway *gatewayapi.Gateway
}

func (c importAsGateway) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	if gateway, ok := o.(*gatewayapi.Gateway); ok {
		c.gateway.DeepCopyInto(gateway)
		return nil
	}
	err := c.Client.Get(ctx, key, o, options...)
	var parents []gatewayapi.RouteParentStatus
	switch route := o.(type) {
	case *gatewayapi.HTTPRoute:
		parents = route.Status.Parents
	case *gatewayapi.GRPCRoute:
		parents = route.Status.Parents
	}
	for i := range parents {
		parents[i].ParentRef.Group, parents[i].ParentRef.Kind = new(gatewayapi.Group(gatewayapi.GroupName)), new(gatewayapi.Kind("Gateway"))
	}
	return err
}
