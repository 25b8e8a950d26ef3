package reconcile

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestALookClearsADrillsFailureOnlyIfItBeganAfterIt(t *testing.T) {
	for _, skew := range []time.Duration{-time.Hour, 0, time.Hour} {
		r, st := ready(), stored()
		r.store(st)
		r.report(table.GatewayReport{Instance: "gw-1"})
		ask := func(id string) {
			r.in.Looks = []federation.Look{{ID: id, Ports: []federation.ServicePort{port}, Clusters: []federation.ClusterName{"us-east"}}}
		}
		ask("earlier")
		r.looking(1, 0)

		failed := *r.in.Store.State
		failed.DrillRuns = map[string]federation.DrillRun{"d": {Findings: []federation.Finding{
			{Service: port, Cluster: "us-east", At: r.in.Wall.Add(skew), Evidence: federation.EvidenceChecks, Failure: "status 500"},
		}}}
		r.store(failed)
		if v, _ := r.looking(5, 0); len(v.Presence["us-east"].Moves.Checks) != 1 || len(v.FailedDestinations()) != 1 {
			t.Errorf("with the drill's clock off by %s, after a pass that began earlier: %v, %+v", skew, v.FailedDestinations(), v.Presence["us-east"].Moves)
		}
		ask("later")
		if v, _ := r.looking(5, 0); len(v.FailedDestinations()) > 0 {
			t.Errorf("with the drill's clock off by %s, after a pass that began later: %v", skew, v.FailedDestinations())
		}
	}
}
