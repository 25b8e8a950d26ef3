package httproute

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// hangingLists is an API server that does not answer lists.
type hangingLists struct{ client.WithWatch }

func (hangingLists) List(ctx context.Context, _ client.ObjectList, _ ...client.ListOption) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestAnUndecodableRouteAffectsOnlyItself(t *testing.T) {
	s := newScene(t)
	if err := s.apiserver.Install(controllertest.GatewayAPI); err != nil {
		t.Fatal(err)
	}
	object := func(text string) *unstructured.Unstructured {
		o := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte(text), o); err != nil {
			t.Fatal(err)
		}
		return o
	}
	crd := object("{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: httproutes.gateway.networking.k8s.io}}")
	const asBefore136 = `[{"op":"remove","path":"/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/rules/items/properties/filters/items/properties/cors/properties/maxAge/format"}]`
	if err := s.kube.Patch(t.Context(), crd, client.RawPatch(types.JSONPatchType, []byte(asBefore136))); err != nil {
		t.Fatal(err)
	}
	s.restart(t)
	bad := object("apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {namespace: shop, name: bad}\nspec:\n " + onOrders + " rules: [{filters: [{type: CORS, cors: {maxAge: 31536000000}}]}]")
	controllertest.Await(t, "the route to be admitted", func() bool { return s.kube.Create(t.Context(), bad) == nil })
	good := parse(t, httpKind, "good", onOrders+"rules: [{"+toOrders+"}]")
	controllertest.Create(t, s.kube, good)
	s.await(t, good, "Accepted", "Accepted")
	controllertest.Await(t, "the status to name the field", func() bool {
		return controllertest.Exists(t, s.kube, bad) && strings.Contains(fmt.Sprint(bad.Object["status"]), "maxAge")
	})

	first := s.restart(t).HTTPRouting
	if got, warnings := names(first.Rules[portOf("orders", 80)]), first.Warnings(); got != "good/0" || len(warnings) != 1 || !strings.Contains(warnings[0], "shop/bad") {
		t.Errorf("a new leader has the rules %q, and warns %q", got, warnings)
	}
	s.patch(t, bad, `{"spec":{"rules":[{"name":"mended"}]}}`)
	controllertest.Await(t, "the mended route", func() bool { return strings.Contains(s.rules(80), "bad/mended") })
	s.patch(t, bad, `{"spec":{"rules":[{"name":"mended"},{"name":"cors","matches":[{"method":"PUT"}],"filters":[{"type":"CORS","cors":{"maxAge":31536000000}}]}]}}`)
	controllertest.Await(t, "the edited route", func() bool { return strings.HasPrefix(s.rules(80), "bad/cors") })
	if rule := s.engine.View().HTTPRouting.Rules[portOf("orders", 80)][0]; !strings.Contains(rule.Invalid, "maxAge") || !strings.Contains(s.rules(80), "bad/mended") {
		t.Errorf("the rules are %q, and the first is %+v", s.rules(80), rule)
	}
	t.Run("a new leader whose lists hang", s.leadsWithTheStandbysRoutes)
}

func (s *scene) leadsWithTheStandbysRoutes(t *testing.T) {
	s.stop()
	e, stop := controllertest.NewEngine(t, s.epoch+1)
	defer stop()
	e.RequireHTTPRules()
	e.SetEgressPorts(map[federation.ServicePort]routing.EgressPort{portOf("orders", 80): {Port: 20000, AppProtocol: "http"}})
	s.store.Join(e, "us-east")
	kube, err := client.NewWithWatch(s.apiserver.Config, client.Options{Scheme: controllertest.Scheme()})
	if err != nil {
		t.Fatal(err)
	}
	c := NewController(nil, e)
	c.watcher.client = kube
	controllertest.Await(t, "the standby to know both kinds", func() bool {
		election, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		c.standBy(t.Context(), election.Done())
		return len(c.latest) == len(kinds())
	})
	c.watcher.client = hangingLists{}
	var leading sync.WaitGroup
	t.Cleanup(leading.Wait)
	leading.Go(func() { c.lead(t.Context(), s.epoch+1, nil) })
	controllertest.Await(t, "the first table", func() bool { return e.View().Table.Sequence > 0 })
	if got := names(e.View().HTTPRouting.Rules[portOf("orders", 80)]); !strings.Contains(got, "good/0") {
		t.Errorf("it has the rules %q", got)
	}
}

func TestANamespaceThatFillsTheClustersRulesLosesOnlyItsOwn(t *testing.T) {
	d := directory{exports: func(name federation.ServiceName) []federation.Export { return []federation.Export{exportOf(name.Name)} }}
	large := "rules: [{" + toOrders + ", matches: [" + strings.Repeat("{headers: [{name: h, value: "+strings.Repeat("x", 4096)+"}]},", 55) + "]}]"
	routes := []*route{routeOf(parse(t, httpKind, "modest", onOrders+large))}
	for i := range 40 {
		o := parse(t, grpcKind, fmt.Sprint("r", i), fmt.Sprintf("parentRefs: [{%s, name: s%d, port: 80}]\n", isImport, i)+large)
		o.SetNamespace("greedy")
		routes = append(routes, routeOf(o))
	}
	c := compile(d, routes)
	if len(c.rules[portOf("orders", 80)]) == 0 || c.totalSize > maxTotalSize || c.totalSize < maxTotalSize-httprule.MaxSize || len(c.refused()) == 0 {
		t.Errorf("the rules have %d bytes, and refused are %q", c.totalSize, c.refused())
	}
	for _, warning := range c.refused() {
		if !strings.Contains(warning, "greedy/") || !strings.Contains(warning, "its share") {
			t.Error(warning)
		}
	}
}

func TestAPanicInCompilingCostsOneRoute(t *testing.T) {
	d, told := shop(), ""
	d.service = func(client.ObjectKey) *corev1.Service { panic("injected") }
	d.onPanic = func(subject string, _ any) { told += subject }
	c := compile(d, []*route{
		routeOf(parse(t, httpKind, "bad", onOrders+"rules: [{backendRefs: [{name: orders, port: 80}]}]")),
		routeOf(parse(t, httpKind, "good", onOrders+"rules: [{"+toOrders+"}]")),
	})
	if got := names(c.rules[portOf("orders", 80)]); got != "good/0" || told != "HTTPRoute shop/bad" || len(c.refused()) != 1 {
		t.Errorf("the rules are %q, the report %q, and the warnings %q", got, told, c.refused())
	}
}
