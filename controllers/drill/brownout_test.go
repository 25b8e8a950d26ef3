package drill

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
)

func TestABrownoutAffectsAllCallsUnlessItNamesAShare(t *testing.T) {
	cluster := api.DrillTarget{Cluster: new(api.ClusterName("us-east"))}
	for _, c := range []struct {
		target  api.DrillTarget
		percent *int32
		part    uint16
		refusal string
	}{
		{target: cluster, part: 1000},
		{target: cluster, percent: new(int32(20)), part: 200},
		{target: cluster, percent: new(int32(0)), refusal: "breaks nothing"},
		{target: api.DrillTarget{Cluster: cluster.Cluster, Gateway: new("gw-1")}, refusal: "name a region or cluster"},
		{target: api.DrillTarget{Link: &api.DrillLink{From: "a", To: "b"}}, refusal: "name a region or cluster"},
	} {
		spec, err := Spec(api.FailoverDrillSpec{Target: c.target, Fault: api.DrillFault{Type: "Error", Percent: c.percent}})
		if c.refusal == "" && (err != nil || spec.Fault.Part != c.part) || c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%+v: %+v, %v", c, spec.Fault, err)
		}
	}
}

func TestABrownoutIsNotRequestedBesideAnOlderMemberNorAfterItsUpgrade(t *testing.T) {
	store := &asked{}
	c := &Controller{engine: store, now: time.Now}
	view := &engine.View{Configured: true, StoreSynced: true, Members: []engine.MemberView{{Member: federation.Member{Name: "us-west"}}}}
	d := &api.FailoverDrill{Spec: api.FailoverDrillSpec{Target: api.DrillTarget{Cluster: new(api.ClusterName("us-east"))}, Fault: api.DrillFault{Type: "Hang"}}}
	c.ask(t.Context(), view, d)
	got := meta.FindStatusCondition(d.Status.Conditions, api.ConditionAccepted)
	if got == nil || got.Reason != api.ReasonFaultUnavailable || !strings.Contains(got.Message, "us-west is too old") {
		t.Errorf("Accepted is %+v", got)
	}
	view.Members[0].PodFaults = true
	if c.ask(t.Context(), view, d); len(store.set) > 0 {
		t.Errorf("the refused run was requested: %v", store.set)
	}
	d.Annotations = map[string]string{api.AnnotationDrillRun: "again"}
	if c.ask(t.Context(), view, d); len(store.set) != 1 {
		t.Errorf("requested runs: %v, want the new one", store.set)
	}
}
