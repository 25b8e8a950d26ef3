package reconcile

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestTheTableSaysNoCallersOnlyIfEveryGatewaySaysSo(t *testing.T) {
	type callers = []federation.ClusterName
	for name, c := range map[string]struct {
		reports map[string]callers // gw-1 is registered
		want    bool
	}{
		"nobody gets in":                  {map[string]callers{"gw-1": {}, "gw-2": {}}, true},
		"a peer reaches the other one":    {map[string]callers{"gw-1": {"us-west"}, "gw-2": {}}, false},
		"the other one does not tell":     {map[string]callers{"gw-1": nil, "gw-2": {}}, false},
		"the other one is not heard from": {map[string]callers{"gw-2": {}}, false},
		"no gateway":                      {nil, false},
	} {
		r := ready()
		for instance, clusters := range c.reports {
			r.report(table.GatewayReport{Instance: instance, Callers: clusters})
		}
		if got := r.step().Table.NoCallers; got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
