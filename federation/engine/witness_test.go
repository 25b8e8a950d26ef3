package engine

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// seen is a report of our gateway on us-west's.
func seen(state table.PathState) table.GatewayReport {
	return table.GatewayReport{Instance: "gw-1", Advertise: "10.0.0.1:15443", Paths: []table.PathReport{{
		Cluster: "us-west", Address: "10.0.0.9:15443", State: state, RTT: 66 * time.Millisecond,
		Jitter: 2 * time.Millisecond, Loss: 0.05, Cause: "silent for 612ms on 2 connections",
	}}}
}

func (r *rig) verdict(t *testing.T, c federation.ClusterName) federation.Verdict {
	t.Helper()
	for _, m := range r.View().Members {
		if m.Name == c {
			return m.Verdict
		}
	}
	t.Fatalf("%s is no member", c)
	return federation.Verdict{}
}

// A gateway that hangs keeps its stream for a while; what it said last proves less and
// less, and then nothing.
func TestAReportThatIsOldIsNoEvidence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := ready(t)
		r.OnReport(seen(table.PathUp))
		r.round()
		if v := r.verdict(t, "us-west"); v.Kind != federation.Reachable {
			t.Fatalf("%+v", v)
		}
		time.Sleep(reconcile.ReportMaxAge + time.Second)
		r.round()
		if v := r.verdict(t, "us-west"); v.Kind != federation.Unknown || v.Reason != liveness.ReasonNoReport {
			t.Errorf("%+v", v)
		}
	})
}

func TestAnOwnersLostAPIServerIsTold(t *testing.T) {
	r := ready(t)
	r.OnReport(seen(table.PathUp))
	s := state()
	m := s.Members["us-west"]
	m.APIServerLost = true
	s.Members["us-west"] = m
	r.onState(s)
	r.round()
	if v := r.verdict(t, "us-west"); v.Kind != federation.ControlPlaneDown || v.Reason != liveness.ReasonAPIServerLost {
		t.Errorf("%+v", v)
	}
	if w, ok := r.View().Decisions[port].Winner(); !ok || w.LastResort {
		t.Errorf("the winner is %+v", w)
	}
	r.SetAPIServer(false)
	r.round()
	if !r.View().APIServerLost || !r.View().Status().APIServerLost {
		t.Error("our own is not told")
	}
	r.SetAPIServer(true)
	r.round()
	if r.View().APIServerLost {
		t.Error("that it is back is not told")
	}
}

func TestLegsShowWhatEachEndMeasures(t *testing.T) {
	r := ready(t)
	r.OnReport(seen(table.PathUp))
	r.round()
	own := federation.Leg{From: "us-east", To: "us-west", Up: true, RTT: 66 * time.Millisecond, Jitter: 2 * time.Millisecond, Loss: 0.05}
	got := r.View().Legs
	if len(got) != 1 || got[0].Age > time.Second {
		t.Fatalf("%+v", got)
	}
	got[0].Age = 0
	if d := cmp.Diff([]federation.Leg{own}, got); d != "" {
		t.Error(d)
	}
}

func TestEstimatesAreShownApartFromMeasurements(t *testing.T) {
	want := []federation.Leg{
		{From: "a", To: "b", Up: true, RTT: 60 * time.Millisecond}, {From: "a", To: "c", Down: true},
		{From: "b", To: "a", Up: true, RTT: 50 * time.Millisecond, Estimated: true}, {From: "b", To: "c", RTT: 50 * time.Millisecond, Estimated: true},
	}
	v := &reconcile.View{Legs: want, Members: []reconcile.MemberView{
		{Member: federation.Member{Name: "a", Region: "east"}}, {Member: federation.Member{Name: "b", Region: "west"}},
		{Member: federation.Member{Name: "c", Region: "north"}},
	}}
	reg := prometheus.NewRegistry()
	m := newViewMetrics()
	reg.MustRegister(m)
	v.Leading = true
	m.shown.Store(v)
	lines := []string{
		"causeway_engine_region_jitter_seconds from=east to=west 0",
		"causeway_engine_region_loss_ratio from=east to=west 0",
		"causeway_engine_region_rtt_estimate_seconds from=west to=east 0.05",
		"causeway_engine_region_rtt_estimate_seconds from=west to=north 0.05",
		"causeway_engine_region_rtt_seconds from=east to=west 0.06",
	}
	if d := cmp.Diff(lines, values(t, reg, "causeway_engine_region")); d != "" {
		t.Error(d)
	}
}

func TestMetricsShowRegionsVerdictsAndFailovers(t *testing.T) {
	reg := prometheus.NewRegistry()
	r := ready(t)
	r.metrics = newMetrics(reg)
	r.OnReport(seen(table.PathUp))
	r.round()
	r.SetEndpoints(checkout, map[uint16]reconcile.PortEndpoints{80: {Total: 2}}) // nothing is ready at home
	r.round()
	want := []string{
		"causeway_engine_failovers_total cause=NoReadyEndpoints from=us-east service=shop/checkout:80 to=us-west 1",
		"causeway_engine_region_jitter_seconds from=us-east to=us-west 0.002",
		"causeway_engine_region_loss_ratio from=us-east to=us-west 0.05",
		"causeway_engine_region_rtt_seconds from=us-east to=us-west 0.066",
		"causeway_engine_verdict_info cause=Answers peer=us-west region=us-west verdict=Reachable 1",
	}
	if d := cmp.Diff(want, values(t, reg, "causeway_engine_failovers", "causeway_engine_region", "causeway_engine_verdict")); d != "" {
		t.Error(d)
	}
}

// values are the metrics whose names begin so, a line each, sorted.
func values(t *testing.T, reg *prometheus.Registry, prefixes ...string) []string {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, f := range families {
		if !slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(f.GetName(), p) }) {
			continue
		}
		for _, m := range f.GetMetric() {
			line := f.GetName()
			for _, l := range m.GetLabel() {
				line += " " + l.GetName() + "=" + l.GetValue()
			}
			out = append(out, fmt.Sprint(line, " ", m.GetGauge().GetValue()+m.GetCounter().GetValue()))
		}
	}
	return out
}
