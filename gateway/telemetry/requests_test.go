package telemetry

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func importing(ports ...federation.ServicePort) *table.Table {
	t := &table.Table{Self: "home", Region: "eu", Routes: map[federation.ServicePort]table.Route{}, Peers: map[federation.ClusterName]table.Peer{
		"east-1": {Region: "us"}, "east-2": {Region: "us"},
	}}
	for _, p := range ports {
		t.Routes[p] = table.Route{}
	}
	return t
}

func numbered(n int) federation.ServicePort {
	return federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: fmt.Sprint("s", n)}, Port: 80}
}

func served(c federation.ClusterName) callstats.Result {
	return callstats.Result{Cluster: c, Protocol: callstats.HTTP, Status: 200, End: callstats.Success, Duration: 70 * time.Millisecond}
}

func newTestRequests(now *time.Duration) *Requests {
	return newRequests(prometheus.NewRegistry(), func() time.Duration { return *now })
}

func TestRequestsAreCountedByRegionPairAndStatus(t *testing.T) {
	r, tbl := newTestRequests(new(time.Duration)), importing(numbered(0))
	call := func(status string) callstats.Result {
		return callstats.Result{Cluster: "east-1", Protocol: callstats.GRPC, Status: 200, GRPCStatus: status, End: callstats.Success}
	}
	for _, one := range []callstats.Result{
		served("east-1"), served("east-2"), served("home"), served("left"), call("5"), call("14"), call("17"), call("made up"),
		{Protocol: callstats.HTTP, Status: 503, End: callstats.Success}, {Cluster: "home", Protocol: callstats.TCP, End: callstats.Canceled},
	} {
		r.Service(numbered(0)).Observe(tbl, one)
	}
	for _, want := range []struct {
		labels string // target region, protocol, code, gRPC code, result
		count  float64
	}{
		{"us,http,2xx,,success", 2}, {"eu,http,2xx,,success", 1}, {"unknown,http,2xx,,success", 1}, {"none,http,5xx,,failure", 1}, {"eu,tcp,,,canceled", 1},
		{"us,grpc,2xx,NotFound,success", 1}, {"us,grpc,2xx,Unavailable,failure", 1}, {"us,grpc,2xx,Unknown,failure", 2},
	} {
		if got := testutil.ToFloat64(r.total.WithLabelValues(strings.Split("shop/s0:80,eu,"+want.labels, ",")...)); got != want.count {
			t.Errorf("%s: %g, want %g", want.labels, got, want.count)
		}
	}
	if got := r.Recent()[numbered(0)]["east-1"]; got.Count != 5 || got.Failed != 3 {
		t.Errorf("the operator is told %+v", got)
	}
}

// Invariant 2.
func TestCountingARequestAllocatesNothing(t *testing.T) {
	s, tbl := newTestRequests(new(time.Duration)).Service(numbered(0)), importing(numbered(0))
	if n := testing.AllocsPerRun(100, func() {
		s.Responded(tbl, "east-1", callstats.GRPC, 200)
		s.Observe(tbl, callstats.Result{Cluster: "east-1", Protocol: callstats.GRPC, Status: 200, GRPCStatus: "14", End: callstats.Success})
		s.Observe(tbl, served("home"))
	}); n != 0 {
		t.Errorf("%g allocations", n)
	}
}

func TestATraceIDBecomesAnExemplar(t *testing.T) {
	reg := prometheus.NewRegistry()
	r, one := newRequests(reg, func() time.Duration { return 0 }), served("home")
	for _, one.TraceID = range []string{"4bf92f3577b34da6a3ce929d0e0e4736", "", strings.Repeat("f", 200)} {
		r.Service(numbered(0)).Observe(importing(), one)
	}
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	h := families[0].GetMetric()[0].GetHistogram()
	if got := h.GetBucket()[5].GetExemplar().GetLabel(); h.GetSampleCount() != 3 || len(got) != 1 || got[0].GetValue() != "4bf92f3577b34da6a3ce929d0e0e4736" {
		t.Errorf("the histogram is %v", h)
	}
}

// Invariant 3.
func TestSeriesBeyondTheLimitAreMergedUntilThereIsSpace(t *testing.T) {
	r, tbl := newTestRequests(new(time.Duration)), importing()
	const services = maxRequestSeries + 7
	for n := range services {
		r.Service(numbered(n)).Observe(tbl, served("east-1"))
	}
	if n := testutil.CollectAndCount(r.duration); n != maxDurationSeries+1 {
		t.Errorf("%d histograms", n)
	}
	if n := testutil.ToFloat64(r.total.WithLabelValues(overflow, "eu", "us", "http", "2xx", "", "success")); n != 7 {
		t.Errorf("%g requests are merged, want 7", n)
	}
	r.Service(numbered(services-1)).Observe(tbl, served("east-2"))
	if recent := r.Recent(); len(recent) != table.MaxReportedTargets-1 || len(recent[numbered(services-1)]) != 2 {
		t.Errorf("%d ports are reported, and of the busiest %v", len(recent), recent[numbered(services-1)])
	}
	r.Prune(importing(numbered(0)))
	r.Service(numbered(services)).Observe(tbl, served("east-1"))
	if n := testutil.CollectAndCount(r.duration); n != 3 {
		t.Errorf("%d histograms, want those of two services and the merged one", n)
	}
}

func TestAConnectionThatOutlivesItsImportIsCountedAgain(t *testing.T) {
	r, tbl := newTestRequests(new(time.Duration)), importing(numbered(0))
	old := r.Service(numbered(0))
	old.Observe(tbl, served("home"))
	r.Prune(importing())
	if n := testutil.CollectAndCount(r.total); n != 0 {
		t.Errorf("%d series stay", n)
	}
	r.Service(numbered(0)).Observe(tbl, served("home"))
	old.Observe(tbl, served("home"))
	if n, recent := testutil.ToFloat64(r.total), r.Recent()[numbered(0)]["home"].Count; n != 2 || recent != 2 {
		t.Errorf("%g requests are counted and %d reported, want 2", n, recent)
	}
}

func TestRegionsFollowTheTable(t *testing.T) {
	r, before := newTestRequests(new(time.Duration)), importing(numbered(0))
	before.Region = "" // as kept tables may have it
	s := r.Service(numbered(0))
	s.Observe(before, served("home"))
	after := importing()
	after.PodRoutes = map[table.PodPort]table.Route{{Port: numbered(0)}: {}}
	r.Prune(after)
	s.Observe(after, served("home"))
	for _, region := range []string{"unknown", "eu"} {
		if n := testutil.ToFloat64(r.total.WithLabelValues("shop/s0:80", region, region, "http", "2xx", "", "success")); n != 1 {
			t.Errorf("%g requests within the region %s, want 1", n, region)
		}
	}
}

func TestRecentRequestsAreForgottenAfterTheWindow(t *testing.T) {
	var now time.Duration
	r := newTestRequests(&now)
	r.Service(numbered(0)).Observe(importing(), served("home"))
	if now = table.UseWindow - time.Second; len(r.Recent()) != 1 {
		t.Error("it is forgotten early")
	}
	if now = table.UseWindow; r.Recent() == nil || len(r.Recent()) != 0 {
		t.Errorf("%v is still reported", r.Recent())
	}
}

func TestAClientThatGivesUpIsReportedAtOnceAndItsLateAnswerIsNot(t *testing.T) {
	r, tbl := newTestRequests(new(time.Duration)), importing(numbered(0))
	s, late := r.Service(numbered(0)), served("east-1")
	late.Left = true
	for _, step := range []func(){func() {
		s.Left(tbl, callstats.Result{Cluster: "east-1", Protocol: callstats.HTTP, Waited: 3 * time.Second})
	}, func() { s.Observe(tbl, late) }} {
		step()
		if got := r.Recent()[numbered(0)]["east-1"].Answers; got != (federation.AnswerCounts{federation.AnswerAbandoned: 1}) {
			t.Errorf("answers: %v", got)
		}
	}
}
