package main

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestRoutesInText(t *testing.T) {
	rule := explain.HTTPRule{
		Name: "HTTPRoute/orders/reads", Match: "method is GET", Mirrors: []explain.HTTPBackend{{Backend: "shop/shadow:80", Share: 1}},
		Backends: []explain.HTTPBackend{{Backend: "shop/read:80", Share: 0.75}, {Share: 0.25, Invalid: "no cluster exports it"}, {Backend: "shop/next:80"}},
	}
	const action = "shop/read:80 (75.0%) and status 500 (25.0%), with copies to shop/shadow:80\n"
	orders := explain.Service{Service: "shop/orders", Port: 80, From: "eu", Goes: "us", HTTPRules: []explain.HTTPRule{rule}}
	asked := func(result explain.RequestResult) string {
		var b strings.Builder
		one := orders
		one.Request = &result
		explainRequestText(&b, explain.Request{Method: "GET", Path: "/a"}, []explain.Service{one}, explainTable)
		return b.String()
	}
	var plain, impact strings.Builder
	explainTable(&plain, []explain.Service{orders})
	impactText(&impact, explain.Impact{HTTPRoutes: []string{"HTTPRoute/orders"}})
	for got, wanted := range map[string][]string{
		plain.String():  {"HTTPRoute/orders/reads\tmethod is GET\t-> " + action},
		impact.String(): {"HTTPRoute/orders routes requests", "this import alone"},
		asked(explain.RequestResult{Matched: &rule, Decisions: []explain.Service{{Service: "shop/read", Port: 80, From: "eu", Goes: "eu"}}}): {
			"GET /a to shop/orders:80 from eu matches HTTPRoute/orders/reads", "It goes to " + action, "no cluster exports it", "shop/read:80 from eu goes to eu",
		},
		asked(explain.RequestResult{Status: 404}): {"matches no rule", "status 404"},
		asked(explain.RequestResult{}):            {"stays with that import", "shop/orders:80 from eu goes to us"},
	} {
		for _, want := range wanted {
			if !strings.Contains(got, want) {
				t.Errorf("%q is not in:\n%s", want, got)
			}
		}
	}
}
