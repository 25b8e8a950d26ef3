package serviceimport

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/explain/diagnosis"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestTheCauseIsWrittenOnlyWhenItChanges(t *testing.T) {
	i := &mcs.ServiceImport{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "checkout", UID: "1"}, Spec: mcs.ServiceImportSpec{Ports: []mcs.ServicePort{{Port: 80}, {Port: 81}}}}
	quiet, busy := federation.ServicePort{Service: nameOf(i), Port: 80}, federation.ServicePort{Service: nameOf(i), Port: 81}
	none := diagnosis.Analysis{Cause: explain.CauseNone}
	slow := func(cluster federation.ClusterName, finding diagnosis.Remark) diagnosis.Analysis {
		return diagnosis.Analysis{Cause: explain.CausePodsSlow, Cluster: cluster, Facts: []diagnosis.Fact{finding}}
	}
	told, now := toldCauses{}, time.Unix(1e9, 0)
	for _, step := range []struct {
		name      string
		after     time.Duration
		diagnosis diagnosis.Analysis
		written   string // the beginning of the message; empty if nothing is
	}{
		{"no cause, after an upgrade", 0, none, ""},
		{"a cause", time.Second, slow("us-east", "400 ms"), "Port 81: 400 ms"},
		{"other figures", time.Minute, slow("us-east", "500 ms"), ""},
		{"another cluster", time.Second, slow("us-west", "600 ms"), "Port 81: 600 ms"},
		{"none, at once", time.Second, none, ""},
		{"none, later", causeHolds, none, "Healthy. "},
		{"none again", time.Minute, none, ""},
	} {
		now = now.Add(step.after)
		view := &reconcile.View{
			Decisions: map[federation.ServicePort]routing.Decision{quiet: {}, busy: {}},
			Diagnoses: &diagnosis.Report{Uncalled: none, Ports: map[federation.ServicePort]diagnosis.Analysis{busy: step.diagnosis}},
		}
		list := i.DeepCopy().Status.Conditions
		written := told.update(view, i, &list, false, now)
		if (written != nil) != (step.written != "") {
			t.Fatalf("%s: the conditions are %v", step.name, list)
		}
		if written == nil {
			continue
		}
		written()
		i.Status.Conditions = list
		if c := meta.FindStatusCondition(list, api.ConditionCallsHealthy); !strings.HasPrefix(c.Message, step.written) || !c.LastTransitionTime.Time.Equal(now) {
			t.Errorf("%s: got %v", step.name, c)
		}
	}
	if len(told) > 0 {
		t.Errorf("an import without a cause is remembered: %v", told)
	}
}
