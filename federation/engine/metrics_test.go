package engine

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// ofPeers are the metrics that tell of other clusters.
func ofPeers(t *testing.T, reg *prometheus.Registry) []string {
	t.Helper()
	return values(t, reg, "causeway_liveness", "causeway_engine_region", "causeway_engine_verdict", "causeway_engine_record")
}

func TestMetricsOfAPeerGoWithIt(t *testing.T) {
	reg := prometheus.NewRegistry()
	r := ready(t)
	r.metrics = newMetrics(reg)
	r.OnReport(seen(table.PathUp))
	r.round()
	if len(ofPeers(t, reg)) == 0 {
		t.Fatal("nothing is said of a peer that is there")
	}
	s := state()
	delete(s.Members, "us-west")
	r.onState(s)
	r.round()
	held := *r.View()
	held.RecordAges = map[federation.ClusterName]time.Duration{"us-west": time.Second} // not forgotten yet
	held.Legs = []federation.Leg{{From: "us-east", To: "us-west", Up: true, RTT: time.Millisecond}}
	r.metrics.round(&held, 0)
	if d := cmp.Diff([]string(nil), ofPeers(t, reg)); d != "" {
		t.Error("said of a peer that has left:", d)
	}
}

func TestAStandbySaysNothingOfPeersAndCountsNoFailovers(t *testing.T) {
	reg := prometheus.NewRegistry()
	r := ready(t)
	r.metrics = newMetrics(reg)
	r.OnReport(seen(table.PathUp))
	r.round()
	r.StepDown()
	r.SetEndpoints(checkout, map[uint16]reconcile.PortEndpoints{80: {Total: 2}}) // nothing is ready at home: a failover
	r.round()
	if d := cmp.Diff([]string{"causeway_engine_leading 0"}, values(t, reg, "causeway_engine_leading", "causeway_engine_failovers")); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff([]string(nil), ofPeers(t, reg)); d != "" {
		t.Error("said of peers by a standby:", d)
	}
}

func TestTheBurnOfABudgetCanBeSeen(t *testing.T) {
	reg := prometheus.NewRegistry()
	r := ready(t)
	r.metrics = newMetrics(reg)
	r.round()
	v := *r.View()
	v.Burns = map[federation.ServiceName]routing.Burn{checkout: {Short: 20, Long: 2, Known: true}, {Name: "quiet"}: {}}
	r.metrics.round(&v, 0)
	if got := values(t, reg, "causeway_engine_budget_burn"); len(got) != 2 {
		t.Errorf("two windows of one service: %v", got)
	}
}

func TestMetricsSayNothingOfWhatIsNotKnownYet(t *testing.T) {
	reg := prometheus.NewRegistry()
	m := newMetrics(reg)
	if got := values(t, reg, "causeway_engine_leading", "causeway_policystore_age"); got != nil {
		t.Errorf("said before the first round: %v", got)
	}
	m.round(&reconcile.View{}, 0)
	if d := cmp.Diff([]string{"causeway_engine_leading 0"}, values(t, reg, "causeway_engine_leading", "causeway_policystore_age")); d != "" {
		t.Error("a store that has proved nothing has no age:", d)
	}
	m.round(&reconcile.View{Store: reconcile.StoreStatus{Age: time.Minute}}, 0)
	if d := cmp.Diff([]string{"causeway_policystore_age_seconds 60"}, values(t, reg, "causeway_policystore_age")); d != "" {
		t.Error(d)
	}
}

func TestAnAdvisedMoveIsMeasured(t *testing.T) {
	reg := prometheus.NewRegistry()
	m := newMetrics(reg)
	port := federation.ServicePort{Service: checkout, Port: 80}
	moving := []routing.Candidate{{Cluster: "us-east", Share: 1000, Want: 250}, {Cluster: "us-west", Want: 750}}
	show := func(leading bool, mode federation.Mode) []string {
		m.round(&reconcile.View{Leading: leading, Decisions: map[federation.ServicePort]routing.Decision{port: {Port: port, Mode: mode, Candidates: moving}}}, 0)
		return values(t, reg, "causeway_engine_advised")
	}
	if got := show(true, federation.ModeAdvise); len(got) != 1 || !strings.HasSuffix(got[0], " 0.75") {
		t.Errorf("in mode Advise is said %q", got)
	}
	if got := append(show(true, federation.ModeAutomatic), show(false, federation.ModeAdvise)...); len(got) > 0 {
		t.Errorf("said in another mode, or by a standby: %q", got)
	}
}

func TestOnlyARehearsalHasPassedOrFailed(t *testing.T) {
	run := func(p federation.DrillPhase) federation.DrillRun {
		return federation.DrillRun{Coordinator: "us-east", Phase: p, Readings: []federation.DrillReading{
			{Client: "us-east", Connections: 10, Failed: 1, FailbackFailed: 1, Steady: time.Second}, {Client: "us-west", Connections: 9},
		}}
	}
	view := &reconcile.View{Self: "us-east", Leading: true, StoreSynced: true, DrillRuns: map[string]federation.DrillRun{
		"active": run(federation.DrillInjected), "dry": run(federation.DrillSimulated), "failed": run(federation.DrillFailed), "passed": run(federation.DrillPassed),
	}}
	reg := prometheus.NewRegistry()
	reg.MustRegister(newDrillMetrics(func() *reconcile.View { return view }))
	want := []string{"causeway_drill_passed_state drill=failed 0", "causeway_drill_passed_state drill=passed 1"}
	if d := cmp.Diff(want, values(t, reg, "causeway_drill_passed")); d != "" {
		t.Error(d)
	}
	if got := values(t, reg, "causeway_drill_failed", "causeway_drill_connections"); len(got) != 8 || !strings.HasSuffix(got[0], " 10") || !strings.HasSuffix(got[4], " 2") {
		t.Errorf("told of our clients: %v", got)
	}
}
