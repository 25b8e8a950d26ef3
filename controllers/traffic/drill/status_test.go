package drill

import (
	"slices"
	"strings"
	"testing"
	"time"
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

func TestAStoredRunNamesTheClusterThatDidNotRecover(t *testing.T) {
	s := shown(federation.DrillRun{
		Phase: federation.DrillFailed, Reason: "NotSteady",
		Readings: []federation.DrillReading{{Client: "us-west", Injected: true, Steady: 145 * time.Millisecond}, {Client: "eu-west", Injected: true}},
		History:  []federation.DrillResult{{Reason: "NotSteady", Recovery: 145 * time.Millisecond}},
	})
	if s.Recovery != "not recovered: eu-west" || !slices.Contains(s.MissedObjectives, "recoveryTime") {
		t.Errorf("the recovery is %q, and missed are %q", s.Recovery, s.MissedObjectives)
	}
	if h := s.History[0]; h.RecoveryUS != 0 || h.NotRecovered == "" {
		t.Errorf("the history has %+v", h)
	}
}
