package check

import (
	"strings"
	"testing"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/platform"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestAFirewallOrARivalIsNamed(t *testing.T) {
	t.Parallel()
	nodes := func(d explain.NodeNetwork) func(*Facts) { return func(f *Facts) { f.DNSQuery.Value.Nodes = &d } }
	cilium, gke := []platform.Rival{{Remedy: "Turn it off"}}, []platform.Rival{{Remedy: "Bind", OnlyNames: true}}
	for name, c := range map[string]struct {
		change   func(*Facts)
		check    id
		status   Status // empty is no result
		fix      string
		advisory bool
	}{
		"an open network":     {nodes(explain.NodeNetwork{DNSServers: 2}), nodeNetwork, OK, "", false},
		"no node was tried":   {func(*Facts) {}, nodeNetwork, "", "", false},
		"no TCP":              {nodes(explain.NodeNetwork{DNSServers: 2, NoTCP: []string{"10.0.0.1:1053"}}), nodeNetwork, Warning, "admit TCP", false},
		"no UDP":              {nodes(explain.NodeNetwork{DNSServers: 2, NoUDP: []string{"10.0.0.1:1053"}}), nodeNetwork, Warning, "20000 to 29999", true},
		"no way to a gateway": {nodes(explain.NodeNetwork{Gateways: 2, SilentGateways: []string{"10.0.0.1:29999"}}), nodeNetwork, Warning, "admit TCP between all nodes to ports 20000", true},
		"a rule over UDP, and no UDP": {func(f *Facts) {
			f.DNSQuery.Value = explain.DNS{Reason: api.ReasonNotForwarded, Remedy: "Use TCP.", Nodes: &explain.NodeNetwork{NoUDP: []string{"10.0.0.1:1053"}}}
		}, dns, Failed, "Use TCP.", false},
		"Cilium":             {func(f *Facts) { f.Rivals = cilium }, otherMCS, Failed, "Turn it off.", false},
		"Cilium, beforehand": {func(f *Facts) { f.Rivals, f.Pre = cilium, true }, otherMCS, Failed, "Turn it off.", false},
		"GKE":                {func(f *Facts) { f.Rivals = gke }, otherMCS, Warning, "Bind.", false},
		"GKE, without DNS":   {func(f *Facts) { f.Rivals, f.DNS.Value = gke, nil }, otherMCS, "", "", false},
	} {
		f := healthy(2)
		c.change(f)
		var got Result
		for _, g := range Judge(f).Groups {
			for _, r := range g.Results {
				if r.Check == string(c.check) {
					got = r
				}
			}
		}
		if got.Status != c.status || !strings.Contains(got.Fix, c.fix) || got.Advisory != c.advisory {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
