//go:build bench

package gatewaybench

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
)

// routesCost is the workload http1 through a pair whose port has 100 rules, beside a pair without rules.
func routesCost(t *testing.T) {
	w := newWorld(t, loopback, loopback)
	w.endpoint = w.webServer(http1)
	e := w.export("web", w.endpoint)
	e.appProtocol, e.httpRules = "http", hundredRules(e.port)
	routed, plain := w.gateways(current, eastOnly, e), w.httpGateways(http1)
	plain.name = "no_rules"
	response, err := http.Get("http://" + routed.address + "/invalid")
	if err != nil {
		t.Fatal(err)
	}
	if _ = response.Body.Close(); response.StatusCode != http.StatusInternalServerError {
		t.Fatalf("the gateway does not apply the rules: a request for an invalid one has got %s", response.Status)
	}
	cpu, _ := keptHTTP1.measure(w, routed, plain)
	cpu.print("routes_cpu", "us")
	line("routes_cpu_ratio", cpu.ratio(plain.name), "ratio")
}

// hundredRules are in the order of precedence, and only the last one matches the workload's requests.
func hundredRules(to federation.ServicePort) []httprule.Rule {
	rules := []httprule.Rule{{Name: "HTTPRoute/web/0", Match: httprule.Match{Path: httprule.Text{Type: httprule.Exact, Value: "/invalid"}}, Invalid: "it has no backend"}}
	add := func(m httprule.Match) {
		rules = append(rules, httprule.Rule{Name: fmt.Sprint("HTTPRoute/web/", len(rules)), Match: m, Backends: []httprule.Backend{{Port: to, Weight: 1}}})
	}
	root := httprule.Text{Type: httprule.Prefix, Value: "/"}
	for i := range 24 {
		add(httprule.Match{Path: httprule.Text{Type: httprule.Exact, Value: fmt.Sprint("/orders/", i)}, Method: http.MethodGet})
	}
	for i := range 50 {
		add(httprule.Match{Path: httprule.Text{Type: httprule.Prefix, Value: fmt.Sprintf("/api/v%02d", i)}})
	}
	for i := range 24 {
		add(httprule.Match{Path: root, Headers: []httprule.NamedText{{Name: "X-Tenant", Text: httprule.Text{Type: httprule.Exact, Value: fmt.Sprint("tenant-", i)}}}})
	}
	add(httprule.Match{Path: root})
	return rules
}
