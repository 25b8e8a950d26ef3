package check

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
)

func TestAHastyClusterDNSIsNamedWhereNodesCanBeDrained(t *testing.T) {
	f := healthy(1)
	f.DNSShutdown = clusterdns.Finding{Message: "CoreDNS exits too soon: set lameduck", Problem: "CoreDNS exits too soon", Remedy: "set lameduck"}
	for _, node := range []string{"a", "b"} {
		f.Operators.Value[0].Node, f.Gateways.Value[0].Node = "a", node
		got := strings.Join(findings(t, Judge(f)), "\n")
		if named := strings.Contains(got, "dns-shutdown: CoreDNS exits too soon | To prevent that, set lameduck"); named != (node == "b") {
			t.Errorf("with the nodes a and %s: %q", node, got)
		}
	}
}
