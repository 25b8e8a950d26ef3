package telemetry

import (
	"fmt"
	"maps"
	"net/netip"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func inShop(name string) federation.ServicePort {
	return federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: name}, Port: 80}
}

// exporting returns a table that imports shop/back, and exports services with one endpoint each.
func exporting(endpoints map[string]string) *table.Table {
	t := &table.Table{Self: "here", Served: map[federation.ServicePort]table.Served{}, Routes: map[federation.ServicePort]table.Route{inShop("back"): {}}}
	for name, address := range endpoints {
		t.Served[inShop(name)] = table.Served{Endpoints: []string{address}}
	}
	return t
}

func byCaller(r *Requests) map[string]table.PairStats {
	out := map[string]table.PairStats{}
	for at, stats := range r.Pairs() {
		out[at.Caller.Name] = out[at.Caller.Name].Plus(stats)
	}
	return out
}

func TestACallIsCountedForTheServiceThatHasItsAddressNow(t *testing.T) {
	now, client := time.Duration(0), netip.MustParseAddr("::ffff:10.0.0.1")
	r := newRequests(prometheus.NewRegistry(), func() time.Duration { return now })
	back := r.Service(inShop("back"))
	back.Opened(client) // a pool's connection, from before its pod is ready
	for _, step := range []struct {
		name      string
		endpoints map[string]string
		caller    string
	}{
		{"not ready", nil, ""},
		{"ready", map[string]string{"front": "10.0.0.1:8080"}, "front"},
		{"reused", map[string]string{"front": "10.0.0.2:8080", "middle": "10.0.0.1:8080"}, "middle"},
		{"a pod of two services", map[string]string{"front": "10.0.0.1:8080", "middle": "10.0.0.1:9090", "third": "10.0.0.1:80"}, ""},
	} {
		tbl := exporting(step.endpoints)
		now += table.UseWindow
		r.SetCallers(tbl)
		back.Observe(tbl, callstats.Result{Cluster: "here", End: callstats.Success, Status: 503, Waited: time.Second, Duration: time.Hour, Client: client})
		back.Left(tbl, callstats.Result{Cluster: "here", Waited: time.Second, Client: client})
		back.Observe(tbl, callstats.Result{Cluster: "here", End: callstats.Canceled, Left: true, Duration: time.Hour, Client: client})
		want := table.PairStats{Count: 2, Failed: 1, Left: 1, Time: 2 * time.Second}
		if step.caller != "" {
			want.Open = 1
		}
		if got := byCaller(r); !maps.Equal(got, map[string]table.PairStats{step.caller: want}) {
			t.Errorf("%s: %+v, want %+v for %q", step.name, got, want, step.caller)
		}
	}
	back.Closed(client)
	if now += table.UseWindow; r.Pairs() != nil || len(back.open.by) > 0 {
		t.Errorf("an idle gateway keeps %v and %v", r.Pairs(), back.open.by)
	}
}

func TestPairsAndTheirSeriesAreBoundedAndLoseNoCall(t *testing.T) {
	const callers = table.MaxReportedPairs + 1000
	address := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}) }
	endpoints, registry := map[string]string{}, prometheus.NewRegistry()
	for i := range callers {
		endpoints[fmt.Sprint("caller-", i)] = address(i).String() + ":80"
	}
	r, tbl := newRequests(registry, func() time.Duration { return 0 }), exporting(endpoints)
	r.SetCallers(tbl)
	for i := range callers {
		r.Service(inShop("back")).Observe(tbl, callstats.Result{Cluster: "here", End: callstats.Success, Client: address(i)})
	}
	if got := byCaller(r); len(got) != table.MaxReportedPairs+1 || got[""].Count != 1000 {
		t.Errorf("%d callers, and %d calls of others", len(got), got[""].Count)
	}
	series := func() (n int, sum float64) {
		families, _ := registry.Gather()
		for _, f := range families {
			for _, m := range f.GetMetric() {
				if f.GetName() == "causeway_gateway_service_calls_total" {
					n, sum = n+1, sum+m.GetCounter().GetValue()
				}
			}
		}
		return n, sum
	}
	if n, sum := series(); n != maxPairSeries+1 || sum != callers {
		t.Errorf("%d series with %v calls", n, sum)
	}
	r.Prune(exporting(nil))
	if n, _ := series(); n != 1 {
		t.Errorf("%d series are left of callers that have gone", n)
	}
}

func TestACallerThatIsExportedAgainGetsItsSeriesBack(t *testing.T) {
	r, tbl := newRequests(prometheus.NewRegistry(), func() time.Duration { return 0 }), exporting(map[string]string{"front": "10.0.0.1:80"})
	r.SetCallers(tbl)
	for range 2 {
		r.Service(inShop("back")).Observe(tbl, callstats.Result{Cluster: "here", End: callstats.Success, Client: netip.MustParseAddr("10.0.0.1")})
		series := make(chan prometheus.Metric, 8)
		if r.pairs.total.Collect(series); len(series) != 1 {
			t.Fatalf("%d series, want that of shop/front", len(series))
		}
		r.Prune(exporting(nil))
	}
}
