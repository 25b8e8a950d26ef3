//go:build !race

package sim

import (
	"os/exec"
	"strings"
	"testing"
)

const authorize = "../../gateway/rules/authorize.go"

// gatewayMutants are for real gateways. An invariant is the case of their property that must fail.
var gatewayMutants = []mutant{
	{name: "a relay's residency is overlooked", invariant: "relayed/no_relay's_region_at_the_exporter", edits: []edit{
		{authorize, "residency(c.Port, c.Via), ", ""},
	}},
	{name: "local calls need no lease", invariant: "local/a_lapsed_lease", edits: []edit{
		{authorize, "silence), r.serves(c.Port))", "silence))"},
	}},
	{name: "peers' calls are not registered", invariant: "lent/access_for_nobody", edits: []edit{
		{"../../gateway/ingress/call.go", "return reasonFor(g.deps.Calls.Hold(", "defer c.Release()\nreturn reasonFor(g.deps.Calls.Hold("},
	}},
}

// Without -mutants it only checks that each edit still has its place.
func TestBrokenGatewaysAreCaught(t *testing.T) {
	for _, m := range gatewayMutants {
		t.Run(m.name, func(t *testing.T) {
			overlay, test := m.overlay(t), "TestEveryRuleHoldsForEveryCall/"+m.invariant
			if !*allMutants {
				return
			}
			output, _ := exec.Command("go", "test", "-overlay", overlay, "-run", test, "../../gateway").CombinedOutput()
			if !strings.Contains(string(output), "--- FAIL: "+test) {
				t.Error("the property has seen nothing")
			}
			t.Logf("%.500s", output)
		})
	}
}
