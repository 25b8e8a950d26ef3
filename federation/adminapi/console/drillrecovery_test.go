package console

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestADrillsFailoverHasTheRecoveryTimeOfItsReport(t *testing.T) {
	for run, want := range map[string]float64{"last": 146, "earlier": 90, "forgotten": 0} {
		r := newRig()
		r.change(func(v *reconcile.View) {
			v.DrillRuns = map[string]federation.DrillRun{"east": {
				Run: "last", Phase: federation.DrillPassed, Readings: []federation.DrillReading{{Injected: true, Steady: 146 * time.Millisecond}},
				History: []federation.DrillResult{{Run: "earlier", Phase: federation.DrillPassed, Recovery: 90 * time.Millisecond}},
			}}
			v.Failovers = []reconcile.FailoverEvent{{
				ID: 1, At: time.Now(), From: "east-1", To: "west", Cause: "LinkDown", Drill: "east", Run: run, Recovery: 708 * time.Millisecond,
			}}
		})
		if events := get[[]event](t, r, "/api/timeline?kind=failover"); len(events) != 1 || events[0].RecoveryMS != want {
			t.Errorf("the %s run: %+v, want a recovery of %v ms", run, events, want)
		}
	}
}
