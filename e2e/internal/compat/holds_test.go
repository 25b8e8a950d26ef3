//go:build compat

package compat_test

import (
	"reflect"
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/controllers"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// heldData is checkedData with what e2e/mesh/record_moves_test.go adds.
func heldData() []stored {
	data := checkedData()
	for i, s := range data {
		var more []string
		switch s.name {
		case "store", "backup", "known":
			more = []string{
				".Policies[*.Callers[0].From.Regions[0]=eu-west", ".Policies[*.Callers[0].Unlisted=Never", ".Policies[*.Callers[1].ClusterWeights[0].Weight=",
				".Policies[*.Callers[2].Clusters[0]=us-east", ".Policies[*.Callers[3].Weights[0].Weight=", ".Policies[*.HoldAfter=5s", ".Policies[*.Release=2",
				".Policies[*.ConnectionDrain=1m30s", ".Policies[*.ConnectionDrain=Never",
				".Drains[*.Except=shop/checkout", ".Drains[*.Ramp=2s", ".Drains[*.ReturnRamp=3s", ".Drains[*.CloseAfter=4m0s", ".Drills[*.Except=shop/quotes",
				".DrillRuns[*.Findings[*.Failure=?", ".DrillRuns[*.Findings[*.Pods=?", ".DrillRuns[*.Findings[*.UnderFault=true", ".DrillRuns[*.Findings[*.Writes=true",
			}
		case "table":
			more = []string{".Routes[shop/web-20/80].ConnectionDrain=1m30s", ".Routes[shop/web-21/80].ConnectionDrain=Never", ".Routes[shop/web-20/80].Degraded.Dwell=1s"}
		case "specs":
			more = []string{".Policies[shop/web-21].Failback.Release=3", ".Drains[sparing].Except[0].Name=checkout", ".Drills[sparing].Target.Except[0].Name=quotes"}
		}
		data[i].holds = slices.Concat(s.holds, more)
	}
	return append(data, stored{"holds", openHolds, []string{".Holds[0].Hold.Cluster=us-east", ".Holds[0].Hold.Release=2", ".Holds[0].Services[0]=shop/web-21", ".Serving[us-east][0]=?"}})
}

// openHolds returns what a new leader's controller recalls from the ConfigMap causeway-holds.
func openHolds(t *testing.T, dir string) facts {
	cluster, leader := emptyAPIServer(t), newLeader(make(chan federation.HoldRecord, 1))
	ensureNamespace(t, cluster.Client, recordedNamespace)
	for _, o := range objects(t, dir, "configmaps.json") {
		controllertest.Create(t, cluster.Client, &o)
	}
	runController(t, cluster, "holds", func(c controllers.Controller) {
		reflect.ValueOf(c).Elem().FieldByName("Engine").Set(reflect.ValueOf(leader)) // its type cannot be imported here
	})
	controllertest.Await(t, "the holds to be recalled", func() bool { return len(leader) > 0 })
	return factsOf(<-leader)
}

// newLeader is an engine that has just begun to lead. It gets one record from the controller, for the test to take.
type newLeader chan federation.HoldRecord

func (newLeader) View() *reconcile.View { return &reconcile.View{Leading: true, Epoch: 100} }

func (l newLeader) RecallHolds(epoch uint64, record federation.HoldRecord) {
	if epoch > 0 {
		l <- record
	}
}
