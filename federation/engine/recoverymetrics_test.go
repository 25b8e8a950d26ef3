package engine

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func (m *recoveryMetrics) has(t *testing.T, kind, cause string, count uint64, sum float64) {
	t.Helper()
	var got dto.Metric
	if err := m.seconds.WithLabelValues(kind, cause).(prometheus.Metric).Write(&got); err != nil {
		t.Fatal(err)
	}
	if h := got.GetHistogram(); h.GetSampleCount() != count || h.GetSampleSum() != sum {
		t.Errorf("%s: %d recoveries of together %g s, want %d of %g s", kind, h.GetSampleCount(), h.GetSampleSum(), count, sum)
	}
}

func TestARealRecoveryCountsForEachPortThatMoved(t *testing.T) {
	m := newRecoveryMetrics()
	m.observe(&reconcile.View{}, []reconcile.FailoverEvent{
		{Cause: "LinkDown", Count: 3, Recovery: time.Second / 2}, {Cause: "LinkDown", Count: 1, Recovery: time.Second, Drill: "d"},
	})
	m.has(t, kindReal, "LinkDown", 3, 1.5)
}

func TestADrillsRecoveryCountsOnceAndOnlyForItsWitness(t *testing.T) {
	m := newRecoveryMetrics()
	see := func(run string, phase federation.DrillPhase) {
		m.observe(&reconcile.View{Self: "us-east", Leading: true, StoreSynced: true, DrillRuns: map[string]federation.DrillRun{"d": {
			Run: run, Phase: phase, Readings: []federation.DrillReading{
				{Client: "us-east", Steady: time.Second, Injected: true}, {Client: "us-west", Steady: time.Minute, Injected: true},
			},
		}}}, nil)
	}
	see("1", federation.DrillPassed) // under an earlier leader
	see("2", federation.DrillInjected)
	m.has(t, kindDrill, causeDrill, 0, 0)
	see("2", federation.DrillPassed)
	see("2", federation.DrillPassed)
	m.has(t, kindDrill, causeDrill, 1, 1)
}
