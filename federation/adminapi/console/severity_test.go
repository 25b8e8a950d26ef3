package console

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestSeverityFollowsWhatCallsFeel(t *testing.T) {
	for name, tc := range map[string]struct {
		state routeState
		why   explain.Diagnosis
		want  tone
	}{
		"all is well":            {routeOK, explain.Diagnosis{Cause: explain.CauseNone}, toneGood},
		"a busy pool":            {routeOK, explain.Diagnosis{Cause: explain.CauseNone, Detail: explain.DetailConnectionsBusy}, toneGood},
		"a drained standby":      {routeReduced, explain.Diagnosis{Cause: explain.CauseNone, Detail: explain.DetailImpaired}, toneInfo},
		"a typo in a policy":     {routeOK, explain.Diagnosis{Cause: explain.CauseNone, Detail: explain.DetailPolicy}, toneInfo},
		"rejected calls":         {routeOK, explain.Diagnosis{Cause: explain.CausePodsReject, Advisory: true}, toneWarn},
		"a move":                 {routeMoved, explain.Diagnosis{Cause: explain.CauseNone}, toneWarn},
		"a cured cluster":        {routeDegraded, explain.Diagnosis{Cause: explain.CauseNone, Detail: explain.DetailRecovering}, toneWarn},
		"failing calls":          {routeOK, explain.Diagnosis{Cause: explain.CausePodsFail, Failing: 0.1}, toneBad},
		"an invalid route":       {routeOK, explain.Diagnosis{Cause: explain.CauseRule, Detail: explain.DetailInvalidRoute}, toneBad},
		"no cluster, no callers": {routeUnserved, explain.Diagnosis{Cause: explain.CauseNone}, toneBad},
	} {
		if got := severity(tc.state, &tc.why); got != tc.want {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}
