package httproute

import (
	"fmt"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
)

func TestAHeaderFilterSetsTheHost(t *testing.T) {
	set := func(name, value string) string {
		return fmt.Sprintf("{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: a, value: b}, {name: %s, value: %q}]}}", name, value)
	}
	const rewrite, path = "{type: URLRewrite, urlRewrite: {hostname: rewritten}}", "{type: URLRewrite, urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: /}}}"
	for filters, want := range map[string]string{
		set("Host", "shop.example"):      "shop.example",
		set("host", "Shop_1:8080"):       "Shop_1:8080",
		set("HOST", "[fd00::1]:80"):      "[fd00::1]:80",
		set("Host", "h") + "," + path:    "h",
		set("Host", "h") + "," + rewrite: "rewritten",
		rewrite + "," + set("Host", "h"): "h",
	} {
		rules, _ := compiled(parse(t, httpKind, "r", onOrders+"rules: [{filters: ["+filters+"], backendRefs: [{"+isImport+", name: orders-read, filters: ["+filters+"]}]}]"))
		rule := rules[portOf("orders", 80)][0]
		if rule.Invalid != "" {
			t.Fatalf("%s: %s", filters, rule.Invalid)
		}
		for _, got := range []httprule.Filters{rule.Filters, rule.Backends[0].Filters} {
			if got.Rewrite.Host != want || len(got.RequestHeaders.Set) != 1 {
				t.Errorf("%s gives %+v, want the host %s and one other header", filters, got, want)
			}
		}
	}
	for _, value := range []string{"a b", "a/b", "a@b", "a\r\nb: c", "a\n"} {
		if rules, _ := compiled(parse(t, httpKind, "r", onOrders+"rules: [{filters: ["+set("Host", value)+"]}, {}]")); !strings.Contains(rules[portOf("orders", 80)][0].Invalid, "not a host name") {
			t.Errorf("%q is taken for a host", value)
		}
	}
}
