package httproute

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	isImport = "group: multicluster.x-k8s.io, kind: ServiceImport"
	onOrders = "parentRefs: [{" + isImport + ", name: orders, port: 80}]\n"
	toOrders = "backendRefs: [{" + isImport + ", name: orders, port: 80}]"
)

func portOf(name string, number uint16) federation.ServicePort {
	return federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: name}, Port: number}
}

func exportOf(name string) federation.Export {
	return federation.Export{Service: portOf(name, 0).Service, Headless: name == "headless", Ports: []federation.ExportedPort{
		{Name: "http", Port: 80, Protocol: federation.TCP, AppProtocol: "http"},
		{Name: "sql", Port: 5432, Protocol: federation.TCP},
		{Name: "grpc", Port: 7070, Protocol: federation.TCP, AppProtocol: "grpc"},
	}}
}

// serviceOf is bound to the import orders, unless it is called plain. The one called selecting has a selector.
func serviceOf(name string) *corev1.Service {
	s := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}}
	s.Spec.Ports = []corev1.ServicePort{{Name: "web", Port: 80}, {Name: "db", Port: 5432}}
	if name != "plain" {
		s.Annotations = map[string]string{api.AnnotationImport: "orders"}
	}
	if name == "selecting" {
		s.Spec.Selector = map[string]string{"app": "orders"}
	}
	return s
}

func shop() directory {
	exports := map[federation.ServiceName][]federation.Export{}
	d := directory{self: "us-east", exports: func(name federation.ServiceName) []federation.Export { return exports[name] }, service: func(key client.ObjectKey) *corev1.Service {
		if key.Name == "missing" {
			return nil
		}
		return serviceOf(key.Name)
	}}
	for _, name := range []string{"orders", "orders-read", "headless"} {
		exports[portOf(name, 0).Service] = []federation.Export{exportOf(name)}
	}
	closed, plain := exportOf("mixed"), exportOf("mixed")
	closed.Audience, plain.Ports[0].AppProtocol = &federation.Audience{Restricted: true}, ""
	exports[closed.Service], exports[portOf("closed", 0).Service] = []federation.Export{closed, plain}, []federation.Export{closed}
	return d
}

func parse(t *testing.T, k kind, name, spec string) client.Object {
	t.Helper()
	var o client.Object = &gatewayapi.HTTPRoute{}
	if k == grpcKind {
		o = &gatewayapi.GRPCRoute{}
	}
	if err := yaml.UnmarshalStrict([]byte("spec:\n "+strings.ReplaceAll(spec, "\n", "\n ")), o); err != nil {
		t.Fatal(err)
	}
	o.SetNamespace("shop")
	o.SetName(name)
	return o
}

// compiled returns the rules, and each route's status.parents under a table that has all of them.
func compiled(objects ...client.Object) (map[federation.ServicePort][]httprule.Rule, map[string][]gatewayapi.RouteParentStatus) {
	var routes []*route
	for _, o := range objects {
		routes = append(routes, routeOf(o))
	}
	c, statuses := compile(shop(), routes), map[string][]gatewayapi.RouteParentStatus{}
	for _, o := range c.outcomes {
		statuses[o.route.GetName()] = o.status(&reconcile.View{HTTPRouting: reconcile.HTTPRouting{Rules: c.rules}})
	}
	return c.rules, statuses
}

func names(rules []httprule.Rule) string {
	var out []string
	for i := range rules {
		out = append(out, strings.SplitN(rules[i].Name, "/", 2)[1])
	}
	return strings.Join(out, " ")
}

func TestHTTPPrecedence(t *testing.T) {
	old := parse(t, httpKind, "z-old", onOrders+`rules:
- {name: all}
- {name: prefix, matches: [{path: {value: /a}}]}
- {name: query, matches: [{path: {value: /a}, queryParams: [{name: q, value: v}]}]}
- {name: header, matches: [{path: {value: /a}, headers: [{name: h, value: v}, {name: H, value: ignored}]}]}
- {name: headers, matches: [{path: {value: /a}, headers: [{name: h, value: v}, {name: i, value: v}]}]}
- {name: method, matches: [{path: {value: /a}, method: GET}]}
- {name: longer, matches: [{path: {value: /a/b}}]}
- {name: slash, matches: [{path: {value: /a/}}]}
- {name: regexp, matches: [{path: {type: RegularExpression, value: /.*}}]}
- {name: twice, matches: [{}, {path: {type: Exact, value: /}}]}`)
	a, b := parse(t, httpKind, "a", onOrders+"rules: [{}]"), parse(t, httpKind, "b", onOrders+"rules: [{}]")
	a.SetCreationTimestamp(metav1.Unix(1, 0))
	b.SetCreationTimestamp(metav1.Unix(1, 0))
	rules, _ := compiled(b, old, a)
	want := "twice regexp longer method headers header query prefix slash all twice a/0 b/0"
	if got := strings.ReplaceAll(names(rules[portOf("orders", 80)]), "z-old/", ""); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestGRPCPrecedenceAndDisplacement(t *testing.T) {
	rules, statuses := compiled(
		parse(t, httpKind, "displaced", onOrders+"rules: [{}]"),
		parse(t, httpKind, "partly", "parentRefs: [{"+isImport+", name: orders}]\nrules: [{}]"),
		parse(t, grpcKind, "g", onOrders+`rules:
- {name: all}
- {name: header, matches: [{headers: [{name: h, value: v}]}]}
- {name: method, matches: [{method: {method: Get}}]}
- {name: service, matches: [{method: {service: s}}]}
- {name: both, matches: [{method: {service: s, method: Get}}]}`))
	if got := names(rules[portOf("orders", 80)]) + "; " + names(rules[portOf("orders", 7070)]); got != "g/both g/service g/method g/header g/all; partly/0" {
		t.Errorf("got %s", got)
	}
	controllertest.Want(t, statuses["displaced"][0].Conditions, "Accepted", metav1.ConditionFalse, "Conflicted", "GRPCRoute g")
	controllertest.Want(t, statuses["partly"][0].Conditions, "Accepted", metav1.ConditionTrue, "Accepted", "applies to shop/orders:7070, but not", "GRPCRoute g")
}

func TestEveryFieldReachesTheRule(t *testing.T) {
	rules, _ := compiled(parse(t, httpKind, "r", onOrders+`rules:
- name: full
  matches: [{path: {value: /a}, method: PUT, headers: [{name: h, type: RegularExpression, value: v+}], queryParams: [{name: q, value: v}]}]
  timeouts: {request: 1m, backendRequest: 500ms}
  filters:
  - {type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: s, value: one}, {name: S, value: two}], add: [{name: a, value: b}], remove: [r]}}
  - {type: URLRewrite, urlRewrite: {hostname: h.example, path: {type: ReplacePrefixMatch, replacePrefixMatch: /b}}}
  - {type: RequestMirror, requestMirror: {backendRef: {name: bound, port: 80}}}
  - {type: RequestMirror, requestMirror: {backendRef: {name: bound, port: 80}, percent: 0}}
  - {type: RequestMirror, requestMirror: {backendRef: {name: bound, port: 80}, fraction: {numerator: 1, denominator: 3}}}
  backendRefs:
  - {`+isImport+`, name: orders-read, port: 7070, weight: 3, filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {remove: [x]}}]}
  - {`+isImport+`, name: orders-read}
- filters: [{type: RequestRedirect, requestRedirect: {scheme: https, hostname: h, port: 8443, path: {type: ReplaceFullPath, replaceFullPath: /c}}}]`))
	orders := portOf("orders", 80)
	want := []httprule.Rule{{
		Name: "HTTPRoute/r/full", Timeout: time.Minute, BackendTimeout: 500 * time.Millisecond,
		Match: httprule.Match{
			Path: httprule.Text{Type: httprule.Prefix, Value: "/a"}, Method: "PUT",
			Headers: []httprule.NamedText{{Name: "h", Text: httprule.Text{Type: httprule.Regexp, Value: "v+"}}},
			Query:   []httprule.NamedText{{Name: "q", Text: httprule.Text{Type: httprule.Exact, Value: "v"}}},
		},
		Filters: httprule.Filters{
			RequestHeaders: httprule.HeaderChanges{Remove: []string{"r"}, Set: httprule.Fields{{Name: "s", Value: "one"}}, Add: httprule.Fields{{Name: "a", Value: "b"}}},
			Rewrite:        httprule.Rewrite{Host: "h.example", Path: httprule.PathChange{Type: httprule.ReplacePrefix, Value: "/b"}},
			Mirrors:        []httprule.Mirror{{Port: orders, Numerator: 100, Denominator: 100}, {Port: orders, Denominator: 100}, {Port: orders, Numerator: 1, Denominator: 3}},
		},
		Backends: []httprule.Backend{
			{Port: portOf("orders-read", 7070), Weight: 3, Filters: httprule.Filters{ResponseHeaders: httprule.HeaderChanges{Remove: []string{"x"}}}},
			{Port: portOf("orders-read", 80), Weight: 1},
		},
	}, {
		Name: "HTTPRoute/r/1", Match: httprule.Match{Path: httprule.Text{Type: httprule.Prefix, Value: "/"}},
		Filters: httprule.Filters{Redirect: &httprule.Redirect{
			Status: 302, Scheme: "https", Host: "h", Port: 8443, Path: httprule.PathChange{Type: httprule.ReplaceFullPath, Value: "/c"},
		}},
	}}
	if diff := cmp.Diff(want, rules[orders]); diff != "" {
		t.Error(diff)
	}
}

func TestParents(t *testing.T) {
	for refs, c := range map[string]struct {
		ports, rules int
		reason, says string
	}{
		"{" + isImport + ", name: orders}":                                          {2, 1, "Accepted", "to shop/orders:80, shop/orders:7070"},
		"{" + isImport + ", name: orders, sectionName: grpc}":                       {1, 0, "Accepted", "to shop/orders:7070"},
		"{group: '', kind: Service, name: bound}":                                   {1, 1, "Accepted", "to shop/orders:80"},
		"{group: core, kind: Service, name: bound, sectionName: web}":               {1, 1, "Accepted", "to shop/orders:80"},
		"{group: '', kind: Service, name: bound}, {" + isImport + ", name: orders}": {2, 1, "Accepted", "to shop/orders:80"},
		"{" + isImport + ", name: orders, port: 5432}":                              {0, 0, "NoMatchingParent", "appProtocol"},
		"{" + isImport + ", name: orders, port: 80, sectionName: grpc}":             {0, 0, "NoMatchingParent", "no such TCP port"},
		"{" + isImport + ", name: typo}":                                            {0, 0, "NoMatchingParent", "no cluster exports shop/typo"},
		"{" + isImport + ", name: mixed, port: 80}":                                 {0, 0, "NoMatchingParent", "appProtocol"},
		"{" + isImport + ", name: closed}":                                          {0, 0, "NoMatchingParent", "allows this cluster"},
		"{" + isImport + ", name: headless}":                                        {0, 0, "NoMatchingParent", "is headless"},
		"{" + isImport + ", name: orders, namespace: other}":                        {0, 0, "UnsupportedValue", "consumer routes"},
		"{group: '', kind: Service, name: selecting}":                               {0, 0, "NoMatchingParent", "bind --always"},
		"{group: '', kind: Service, name: plain}":                                   {},
		"{group: '', kind: Service, name: missing}":                                 {},
		"{name: a-gateway}":                                                         {},
	} {
		t.Run(refs, func(t *testing.T) {
			rules, statuses := compiled(parse(t, httpKind, "r", "parentRefs: ["+refs+"]\nrules: [{"+toOrders+"}]"))
			if len(rules) != c.ports || len(rules[portOf("orders", 80)]) != c.rules || (len(statuses["r"]) == 0) != (c.reason == "") {
				t.Fatalf("rules %v, status %v", rules, statuses)
			}
			if status := map[bool]metav1.ConditionStatus{true: "True", false: "False"}[c.ports > 0]; c.reason != "" {
				controllertest.Want(t, statuses["r"][0].Conditions, "Accepted", status, c.reason, c.says)
			}
		})
	}
}

func TestARouteOutlastsASelectorThatGitPutsBack(t *testing.T) {
	o := parse(t, httpKind, "r", "parentRefs: [{group: '', kind: Service, name: selecting}]\nrules: [{backendRefs: [{name: selecting, port: 80}]}]")
	if refused := compile(shop(), []*route{routeOf(o)}).refused(); len(refused) != 1 || !strings.Contains(refused[0], "shop/r has no effect on selecting") {
		t.Errorf("a new route for such a Service is refused with %q", refused)
	}
	statusOf(o).Parents = []gatewayapi.RouteParentStatus{{
		ParentRef: routeOf(o).parents[0], ControllerName: controllerName, Conditions: []metav1.Condition{{Type: "Accepted", Status: metav1.ConditionTrue}},
	}}
	rules, statuses := compiled(o)
	if got := rules[portOf("orders", 80)]; len(got) != 1 || got[0].Backends[0].Invalid != "" {
		t.Errorf("the rules are %+v", got)
	}
	controllertest.Want(t, statuses["r"][0].Conditions, "Accepted", metav1.ConditionTrue, "Accepted", "not to all requests: the Service selecting has a selector")
}

func TestAServiceKeepsItsExportsWhileARouteRefersToIt(t *testing.T) {
	var known term
	orders := exportOf("orders")
	known.exportsOf(&reconcile.View{Exports: map[federation.ServiceName][]federation.Export{orders.Service: {orders}}})(orders.Service)
	for range 2 {
		if got := known.exportsOf(&reconcile.View{})(orders.Service); len(got) != 1 {
			t.Fatalf("after its export has gone, it has %v", got)
		}
	}
	known.exportsOf(&reconcile.View{}) // no route asks for it
	if got := known.exportsOf(&reconcile.View{})(orders.Service); len(got) != 0 {
		t.Errorf("it still has %v", got)
	}
}

func TestARouteThatAnotherMeshAppliesIsNotAppliedAgain(t *testing.T) {
	const service = "{group: '', kind: Service, name: orders, port: 80}"
	for name, c := range map[string]struct {
		parent   string
		theirs   gatewayapi.Kind
		accepted metav1.ConditionStatus
		applied  bool
	}{
		"the mesh has accepted it":       {service, "Service", metav1.ConditionTrue, false},
		"the mesh has refused it":        {service, "Service", metav1.ConditionFalse, true},
		"a Gateway has the same name":    {service, "Gateway", metav1.ConditionTrue, true},
		"the parent is the import again": {"{" + isImport + ", name: orders, port: 80}", "Service", metav1.ConditionTrue, true},
	} {
		t.Run(name, func(t *testing.T) {
			o := parse(t, httpKind, "r", "parentRefs: ["+c.parent+"]\nrules: [{"+toOrders+"}]")
			statusOf(o).Parents = []gatewayapi.RouteParentStatus{{
				ParentRef: gatewayapi.ParentReference{Kind: &c.theirs, Name: "orders"}, ControllerName: "example.org/mesh",
				Conditions: []metav1.Condition{{Type: "Accepted", Status: c.accepted}},
			}}
			rules, statuses := compiled(o)
			if applied := len(rules) > 0; applied != c.applied || len(statuses["r"]) != 2 {
				t.Fatalf("rules %v, status %v", rules, statuses)
			}
			if !c.applied {
				controllertest.Want(t, statuses["r"][1].Conditions, "Accepted", metav1.ConditionFalse, "Conflicted", "example.org/mesh")
			}
		})
	}
}

func TestABadBackendFailsOnlyItsShare(t *testing.T) {
	for ref, c := range map[string]struct{ reason, says string }{
		"name: missing, port: 80":                 {"BackendNotFound", "status 500"},
		"name: missing, port: 80, weight: 0":      {"BackendNotFound", "no request fails"},
		"name: plain, port: 80":                   {"BackendNotFound", "not bound"},
		"name: bound, port: 7070":                 {"BackendNotFound", "no TCP port 7070"},
		"name: bound, port: 5432":                 {"UnsupportedProtocol", "appProtocol"},
		"name: bound, port: 80, namespace: other": {"RefNotPermitted", "own namespace"},
		"name: orders, kind: ServiceImport":       {"InvalidKind", "multicluster.x-k8s.io"},
		isImport + ", name: headless":             {"BackendNotFound", "is headless"},
		"name: bound, port: 80, filters: [{type: ExtensionRef, extensionRef: {group: g, kind: Auth, name: a}}]": {"InvalidKind", "kind Auth"},
	} {
		t.Run(ref, func(t *testing.T) {
			rules, statuses := compiled(parse(t, httpKind, "r", onOrders+"rules: [{backendRefs: [{name: bound, port: 80}, {"+ref+"}]}]"))
			if rule := rules[portOf("orders", 80)][0]; rule.Invalid != "" || rule.Backends[0].Invalid != "" || rule.Backends[1].Invalid == "" {
				t.Errorf("got %+v", rule)
			}
			controllertest.Want(t, statuses["r"][0].Conditions, "Accepted", metav1.ConditionTrue, "Accepted")
			controllertest.Want(t, statuses["r"][0].Conditions, "ResolvedRefs", metav1.ConditionFalse, c.reason, c.says)
		})
	}
}

func TestABadMirrorIsLeftOut(t *testing.T) {
	rules, statuses := compiled(parse(t, httpKind, "r", onOrders+"rules: [{"+toOrders+", filters: [{type: RequestMirror, requestMirror: {backendRef: {name: missing, port: 80}}}]}]"))
	if rule := rules[portOf("orders", 80)][0]; rule.Invalid != "" || len(rule.Filters.Mirrors) > 0 {
		t.Errorf("got %+v", rule)
	}
	controllertest.Want(t, statuses["r"][0].Conditions, "ResolvedRefs", metav1.ConditionFalse, "BackendNotFound", "No request is copied")
}

func TestAnInvalidRule(t *testing.T) {
	const badMatch = "matches: [{path: {type: RegularExpression, value: '('}}]"
	for bad, c := range map[string]struct{ reason, says string }{
		"filters: [{type: CORS, cors: {}}]": {"UnsupportedValue", "CORS"},
		"retry: {attempts: 2}":              {"UnsupportedValue", "RoutingPolicy"},
		"sessionPersistence: {}":            {"UnsupportedValue", "sessionAffinity"},
		badMatch:                            {"UnsupportedValue", "RE2"},
		"filters: [{type: RequestHeaderModifier, requestHeaderModifier: {remove: [Content-Length]}}]":                                                         {"UnsupportedValue", "Content-Length"},
		"backendRefs: [{name: bound, port: 80, filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: causeway-caller, value: x}]}}]}]": {"UnsupportedValue", "causeway-caller"},
		"filters: [{type: RequestRedirect, requestRedirect: {}}, {type: URLRewrite, urlRewrite: {hostname: h}}]":                                              {"IncompatibleFilters", "exclude"},
	} {
		t.Run(bad, func(t *testing.T) {
			rules, statuses := compiled(
				parse(t, httpKind, "alone", onOrders+"rules: [{"+bad+"}]"),
				parse(t, httpKind, "mixed", onOrders+"rules: [{name: bad, "+bad+"}, {name: good, "+toOrders+"}]"))
			controllertest.Want(t, statuses["alone"][0].Conditions, "Accepted", metav1.ConditionFalse, c.reason, c.says)
			controllertest.Want(t, statuses["mixed"][0].Conditions, "Accepted", metav1.ConditionTrue, "Accepted")
			controllertest.Want(t, statuses["mixed"][0].Conditions, "PartiallyInvalid", metav1.ConditionTrue, "UnsupportedValue", "Dropped Rule bad: ", c.says)
			if meta.FindStatusCondition(statuses["alone"][0].Conditions, "PartiallyInvalid") != nil {
				t.Error("a route that is not accepted is partially invalid")
			}
			got, want := rules[portOf("orders", 80)], "mixed/bad mixed/good"
			if bad == badMatch {
				want = "mixed/good"
			}
			if names(got) != want || got[len(got)-1].Invalid != "" || len(got) == 2 && got[0].Invalid == "" {
				t.Errorf("got %+v", got)
			}
		})
	}
}

func TestLimitsRefuseOnlyTheRouteThatExceedsThem(t *testing.T) {
	many := func(name string, n int, match string) client.Object {
		return parse(t, httpKind, name, onOrders+"rules: [{matches: ["+strings.Repeat(match+",", n)+"]}]")
	}
	large := fmt.Sprintf("{headers: [{name: h, value: %s}]}", strings.Repeat("x", 4096))
	rules, statuses := compiled(many("a", httprule.MaxRules-100, "{}"), many("b", 101, "{}"), many("c", 64, large), many("d", 100, "{}"))
	if n := len(rules[portOf("orders", 80)]); n != httprule.MaxRules {
		t.Errorf("the port has %d rules", n)
	}
	controllertest.Want(t, statuses["b"][0].Conditions, "Accepted", metav1.ConditionFalse, "UnsupportedValue", fmt.Sprint("limit is ", httprule.MaxRules))
	controllertest.Want(t, statuses["c"][0].Conditions, "Accepted", metav1.ConditionFalse, "UnsupportedValue", fmt.Sprint("limit is ", httprule.MaxSize))

	full, r := compile(shop(), nil), routeOf(many("e", 1, "{}"))
	full.totalSize = maxTotalSize
	if p := full.attach(r, translate(shop(), r, portOf("orders", 80))); p == nil || !strings.Contains(p.message, "cluster's rules") {
		t.Errorf("in a full cluster: %v", p)
	}
}
