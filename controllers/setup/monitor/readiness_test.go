package monitor

import (
	"math"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

func TestDrillsThatFailOrDoNotRunAreShown(t *testing.T) {
	drill := func(name, schedule string, s api.FailoverDrillStatus) api.FailoverDrill {
		return api.FailoverDrill{ObjectMeta: metav1.ObjectMeta{Name: name, CreationTimestamp: metav1.NewTime(time.Now().AddDate(0, -1, 0))}, Spec: api.FailoverDrillSpec{Schedule: schedule}, Status: s}
	}
	reg := prometheus.NewRegistry()
	newReadiness(reg).drills.Store(&[]api.FailoverDrill{
		drill("kept", "@daily", api.FailoverDrillStatus{Phase: "Passed", StartTime: new(metav1.Now())}),
		drill("missed", "@daily", api.FailoverDrillStatus{Phase: "Passed", StartTime: new(metav1.NewTime(time.Now().AddDate(0, 0, -3)))}),
		drill("failed", "", api.FailoverDrillStatus{Phase: "Failed", Reason: "StandbyFails"}),
		drill("typo", "", api.FailoverDrillStatus{Conditions: []metav1.Condition{{Type: api.ConditionAccepted, Status: metav1.ConditionFalse, Reason: "UnknownTarget"}}}),
	})
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			name := family.GetName()
			for _, label := range m.GetLabel() {
				name += " " + label.GetValue()
			}
			got[name] = math.Min(m.GetGauge().GetValue(), 3600)
		}
	}
	if diff := cmp.Diff(map[string]float64{
		"causeway_drill_overdue_seconds kept": 0, "causeway_drill_overdue_seconds missed": 3600,
		"causeway_drill_problem_state failed Failed StandbyFails": 1, "causeway_drill_problem_state typo Refused UnknownTarget": 1,
	}, got); diff != "" {
		t.Error(diff)
	}
}
