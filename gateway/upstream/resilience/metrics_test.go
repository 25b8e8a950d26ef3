package resilience

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/causeway-mesh/causeway/federation"
)

func TestEjectedTargetsAreShownWhenThereAreTooMany(t *testing.T) {
	b, _ := bookOf(t, nil)
	for n := range 3 * maxShownTargets {
		b.Target(Key{Port: cart, Cluster: federation.ClusterName(fmt.Sprintf("c%04d", n))})
	}
	last := b.Target(Key{Port: checkout, Cluster: "z"})
	for range DefaultConfig().Streak {
		connect(t, last, Services)
	}
	if n := testutil.CollectAndCount(b, "causeway_gateway_target_held_total"); n != maxShownTargets {
		t.Errorf("%d targets are shown", n)
	}
	if keys := shown(b.targets); keys[0].Cluster != "z" || keys[maxShownTargets-1].Cluster != "c2998" {
		t.Errorf("the targets from %v to %v are shown", keys[0], keys[maxShownTargets-1])
	}
	want := `# HELP causeway_gateway_targets_omitted Targets that have no series of their own, because the gateway has more than 3,000.
# TYPE causeway_gateway_targets_omitted gauge
causeway_gateway_targets_omitted 6001
`
	if err := testutil.CollectAndCompare(b, strings.NewReader(want), "causeway_gateway_targets_omitted"); err != nil {
		t.Error(err)
	}
}
