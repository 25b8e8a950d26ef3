package adminapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func routedFixture() fixture {
	port := func(name string) federation.ServicePort {
		return federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: name}, Port: 80}
	}
	under := func(path string) httprule.Match {
		return httprule.Match{Path: httprule.Text{Type: httprule.Prefix, Value: path}}
	}
	tenant := httprule.Match{Method: "POST", Headers: []httprule.NamedText{{Name: "x-tenant", Text: httprule.Text{Type: httprule.Exact, Value: "a: b"}}}}
	f := newFixture()
	f.engine.decisions = []routing.Decision{{Port: port("orders")}, {Port: port("orders-eu")}, {Port: port("unused")}}
	f.engine.view.HTTPRouting.Rules = map[federation.ServicePort][]httprule.Rule{port("orders"): {
		{Name: "tenant", Match: tenant, Backends: []httprule.Backend{{Port: port("orders-eu"), Weight: 3}, {Weight: 1, Invalid: "missing"}, {Port: port("unused")}}},
		{Name: "old", Match: under("/old"), Filters: httprule.Filters{Redirect: &httprule.Redirect{Status: 301, Scheme: "https"}}},
		{Name: "broken", Match: under("/broken"), Invalid: "a bad filter"},
		{Name: "empty", Match: under("/empty")},
	}}
	return f
}

func TestStatusListsTheRulesThatFailRequests(t *testing.T) {
	f := routedFixture()
	for port, rules := range f.engine.view.HTTPRouting.Rules {
		unweighted := httprule.Rule{Name: "unweighted", Backends: []httprule.Backend{{Port: port, Weight: 1}, {Invalid: "missing"}}}
		f.engine.view.HTTPRouting.Rules[port] = append(rules, unweighted, rules[0])
	}
	var status explain.Status
	if err := json.Unmarshal(f.do("GET /v1/status", "").Body.Bytes(), &status); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(status.FailingHTTPRules); got != "[{shop/orders broken a bad filter} {shop/orders tenant missing}]" {
		t.Error(got)
	}
}

func TestExplainOfARequest(t *testing.T) {
	for query, want := range map[string]string{
		"orders&method=POST&header=X-Tenant:+a:+b": `tenant (method is POST, header x-tenant is "a: b") [{shop/orders-eu:80 0.75 } { 0.25 missing} {shop/unused:80 0 }] 0  shop/orders-eu`,
		"orders&path=/old/a%3Fb":                   `old (path is under "/old") [] 301 https://orders.shop.svc.clusterset.local/old/a?b`,
		"orders&path=/broken":                      `broken (path is under "/broken") [] 500 a bad filter`,
		"orders&path=/empty":                       `empty (path is under "/empty") [] 500 the rule has no valid backend with a weight`,
		"orders&method=POST":                       "404 no rule matches",
		"orders-eu&method=POST":                    "0 ",
	} {
		var services []explain.Service
		if err := json.Unmarshal(routedFixture().do("GET /v1/explain?service=shop/"+query, "").Body.Bytes(), &services); err != nil || len(services) != 1 {
			t.Fatalf("%s: %v, %v", query, services, err)
		}
		result := services[0].Request
		got := fmt.Sprint(result.Status, " ", result.Detail)
		if m := result.Matched; m != nil {
			got = fmt.Sprintf("%s (%s) %v %s", m.Name, m.Match, m.Backends, got)
		}
		for _, d := range result.Decisions {
			got += " " + d.Service
		}
		if got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", query, got, want)
		}
	}
}

func TestExplainRefusesAMalformedRequest(t *testing.T) {
	for query, want := range map[string]string{
		"method=GET": "needs the parameter service", "service=shop/orders&method=get": "in capitals",
		"service=shop/orders&path=a": "begins with /", "service=shop/orders&header=a=b": "Name: value",
	} {
		if w := routedFixture().do("GET /v1/explain?"+query, ""); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s", query, w.Code, w.Body)
		}
	}
}
