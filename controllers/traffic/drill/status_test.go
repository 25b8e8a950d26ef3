package drill

import (
	"strings"
	"testing"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// shown is the status of a drill whose last run was r.
func shown(r federation.DrillRun) api.FailoverDrillStatus {
	d := &api.FailoverDrill{Spec: rehearses}
	spec, _ := Spec(rehearses)
	r.Run, r.DrillSpec, d.Status.Wanted = "r", spec, "r"
	show(d, &reconcile.View{StoreSynced: true, DrillRuns: map[string]federation.DrillRun{"": r}})
	return d.Status
}

func TestALongMessageIsCutToWhatTheAPIServerTakes(t *testing.T) {
	s := shown(federation.DrillRun{Phase: federation.DrillRefused, Reason: "ObjectiveMissed", Message: strings.Repeat("ü", 2000)})
	if n := utf8.RuneCountInString(s.Message); n != 1024 || !strings.HasSuffix(s.Message, "ü …") {
		t.Errorf("%d characters: %s", n, s.Message)
	}
}

func TestADryRunThatFindsNothingIsNoFailure(t *testing.T) {
	for phase, want := range map[federation.DrillPhase]metav1.ConditionStatus{
		federation.DrillSimulated: metav1.ConditionUnknown, federation.DrillRefused: metav1.ConditionFalse, federation.DrillPassed: metav1.ConditionTrue,
	} {
		s := shown(federation.DrillRun{Phase: phase, Reason: "Said"})
		if got := meta.FindStatusCondition(s.Conditions, api.ConditionPassed); got.Status != want || got.Reason != "Said" {
			t.Errorf("%s: %+v", phase, got)
		}
	}
}
