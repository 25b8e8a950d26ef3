package engine

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestAGatewaysEvidenceIsMeasuredByTheLeaderAndCountsAsAFailover(t *testing.T) {
	reg := prometheus.NewRegistry()
	r := ready(t)
	r.metrics = newMetrics(reg)
	reg.MustRegister(newDegradedMetrics(r.View))
	report := seen(table.PathUp)
	r.OnReport(report)
	r.round()
	report.Degraded = []table.DegradedTarget{{
		Port: federation.ServicePort{Service: checkout, Port: 80}, Cluster: "us-east",
		Degradation: federation.Degradation{Symptom: federation.SymptomAbandoned, Here: 410, There: 10, Other: "us-west", Moved: 950},
	}}
	r.OnReport(report)
	r.round()
	want := []string{
		"causeway_engine_degraded_alternative_ratio alternative=us-west peer=us-east service=shop/checkout:80 symptom=Abandoned 0.01",
		"causeway_engine_degraded_moved_ratio peer=us-east service=shop/checkout:80 0.95",
		"causeway_engine_degraded_ratio peer=us-east service=shop/checkout:80 symptom=Abandoned 0.41",
		"causeway_engine_degraded_traffic_ratio peer=us-east service=shop/checkout:80 0.05",
		"causeway_engine_failovers_total cause=Degraded from=us-east service=shop/checkout:80 to=us-west 1",
	}
	if d := cmp.Diff(want, values(t, reg, "causeway_engine_degraded", "causeway_engine_failovers")); d != "" {
		t.Error(d)
	}
	r.StepDown()
	r.round()
	if got := values(t, reg, "causeway_engine_degraded"); got != nil {
		t.Errorf("a standby shows %q", got)
	}
}
