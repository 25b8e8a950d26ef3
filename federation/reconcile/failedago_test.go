package reconcile

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestCallsUnderWayAtACuredClusterAreNoEvidenceOfItsHang(t *testing.T) {
	port := federation.ServicePort{Port: 80}
	for name, c := range map[string]struct {
		answered uint32
		cause    explain.Cause
		want     time.Duration
	}{
		"it answers again": {50, explain.CauseNone, 30 * time.Second},
		"it answers a few": {5, explain.CausePodsHang, 0},
		"it answers none":  {0, explain.CauseNone, 0},
	} {
		g := GatewayView{Connected: true}
		g.Requests = table.Requests{port: {"b": {Count: c.answered}}}
		g.Degraded = []table.DegradedTarget{{Port: port, Cluster: "b", Degradation: federation.Degradation{Symptom: federation.SymptomAbandoned}, FailedAgo: 30 * time.Second, Open: 1}}
		if got := failedAgo([]GatewayView{g}, port, "b", &explain.Diagnosis{Cause: c.cause}); got != c.want {
			t.Errorf("%s: got %s", name, got)
		}
	}
}
