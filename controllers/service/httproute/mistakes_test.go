package httproute

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
)

// wantWarning wants none if says is empty.
func wantWarning(t *testing.T, d directory, o client.Object, says string) {
	t.Helper()
	got := compile(d, []*route{routeOf(o)}).refused()
	if len(got) != min(len(says), 1) || !strings.Contains(strings.Join(got, ""), says) {
		t.Errorf("the warnings are %q, want %q", got, says)
	}
}

// unbound has Services with selectors and without bindings, as Flagger makes them. exporter exports those that begin with web.
func unbound(exporter federation.ClusterName) directory {
	d := shop()
	d.exports = func(name federation.ServiceName) []federation.Export {
		if !strings.HasPrefix(name.Name, "web") {
			return nil
		}
		x := exportOf(name.Name)
		x.Cluster = exporter
		return []federation.Export{x}
	}
	d.service = func(client.ObjectKey) *corev1.Service {
		s := serviceOf("selecting")
		s.Annotations = nil
		return s
	}
	return d
}

func TestARuleWithoutBackendsSaysThatItFails(t *testing.T) {
	const fails = "rule 1 has no backend with a weight, so its requests get status 500"
	for rule, says := range map[string]string{
		"timeouts: {request: 1s}":                                 fails,
		"backendRefs: []":                                         fails,
		"backendRefs: [{name: bound, port: 80, weight: 0}]":       fails,
		"filters: [{type: RequestRedirect, requestRedirect: {}}]": "",
	} {
		t.Run(rule, func(t *testing.T) {
			o := parse(t, httpKind, "r", onOrders+"rules: [{"+toOrders+"}, {"+rule+"}]")
			wantWarning(t, shop(), o, says)
			_, statuses := compiled(o)
			got := statuses["r"][0].Conditions
			// The conformance test HTTPRouteNoBackendRefs demands these two.
			controllertest.Want(t, got, "Accepted", metav1.ConditionTrue, "Accepted")
			controllertest.Want(t, got, "ResolvedRefs", metav1.ConditionTrue, "ResolvedRefs")
			if says != "" {
				controllertest.Want(t, got, conditionServes, metav1.ConditionFalse, "NoBackend", says)
			}
		})
	}
}

func TestAnIgnoredParentGetsAWarning(t *testing.T) {
	for ref, says := range map[string]string{
		"group: '', kind: Service, name: web":                        "bind shop/web --always",
		"kind: Service, name: web":                                   `group: ""`,
		"group: gateway.networking.k8s.io, kind: Service, name: web": `group: ""`, // the API server's default
		"kind: ServiceImport, name: web":                             isImport,
		"group: '', kind: Service, name: unexported":                 "",
		"name: web": "",
	} {
		t.Run(ref, func(t *testing.T) {
			o := parse(t, httpKind, "r", "parentRefs: [{"+ref+"}]\nrules: [{}]")
			wantWarning(t, unbound("us-east"), o, says)
			if parent := routeOf(o).parents[0]; isService(parent) {
				statusOf(o).Parents = []gatewayapi.RouteParentStatus{{
					ParentRef: parent, ControllerName: "example.org/mesh", Conditions: []metav1.Condition{{Type: "Accepted", Status: metav1.ConditionTrue}},
				}}
				wantWarning(t, unbound("us-east"), o, "")
			}
		})
	}
}

func TestFlaggersServicesAreBackendsOnceExported(t *testing.T) {
	o := parse(t, httpKind, "web", "parentRefs: [{"+isImport+`, name: web, port: 80}]
rules:
- matches: [{path: {type: PathPrefix, value: /}}]
  filters: [{type: RequestMirror, requestMirror: {backendRef: {group: '', kind: Service, name: web-canary, port: 80}}}]
  backendRefs:
  - {group: '', kind: Service, name: web-primary, port: 80, weight: 90}
  - {group: '', kind: Service, name: web-canary, port: 80, weight: 10}`)
	rule := compile(unbound("us-east"), []*route{routeOf(o)}).rules[portOf("web", 80)][0]
	want := []httprule.Backend{{Port: portOf("web-primary", 80), Weight: 90}, {Port: portOf("web-canary", 80), Weight: 10}}
	if diff := cmp.Diff(want, rule.Backends); diff != "" || len(rule.Filters.Mirrors) != 1 {
		t.Errorf("mirrors %v, backends %s", rule.Filters.Mirrors, diff)
	}
	rule = compile(unbound("eu-west"), []*route{routeOf(o)}).rules[portOf("web", 80)][0]
	if !strings.Contains(rule.Backends[0].Invalid, "export it") {
		t.Errorf("a Service stands for an import that lacks its pods: %+v", rule.Backends[0])
	}
}

func TestAnInvalidEditSendsNothingToTheParent(t *testing.T) {
	s := newScene(t)
	if err := s.apiserver.Install(controllertest.GatewayAPI); err != nil {
		t.Fatal(err)
	}
	s.restart(t)
	o := parse(t, httpKind, "r", onOrders+"rules: [{backendRefs: [{"+isImport+", name: orders-read}]}]")
	controllertest.Create(t, s.kube, o)
	s.await(t, o, "Accepted", "Accepted")
	for _, bad := range []string{
		`"filters": [{"type": "RequestHeaderModifier", "requestHeaderModifier": {"remove": ["Content-Length"]}}]`,
		`"matches": [{"path": {"type": "RegularExpression", "value": "("}}]`,
	} {
		s.patch(t, o, `{"spec": {"rules": [{`+bad+`}]}}`)
		s.await(t, o, "Accepted", "UnsupportedValue")
		s.await(t, o, conditionServes, "NoValidRule")
		routing := s.restart(t).HTTPRouting
		_, rule := httprule.NewMatcher(routing.Rules[portOf("orders", 80)]).Match("GET", "/", httprule.Fields{})
		if rule == nil || rule.Invalid == "" || len(routing.Warnings()) != 1 {
			t.Errorf("%s: a new leader has the rule %+v, and warns %q", bad, rule, routing.Warnings())
		}
	}
	s.patch(t, o, `{"spec": {"rules": [{"backendRefs": [{"group": "multicluster.x-k8s.io", "kind": "ServiceImport", "name": "orders"}]}]}}`)
	s.await(t, o, "Accepted", "Accepted")
	if c := meta.FindStatusCondition(statusOf(o).Parents[0].Conditions, conditionServes); c != nil {
		t.Errorf("the mended route has %v", c)
	}
}
