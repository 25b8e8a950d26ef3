package reconcile

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func (r *rig) counts(instance string, targets map[federation.ClusterName]uint32) {
	stats := map[federation.ClusterName]table.RequestStats{}
	for c, n := range targets {
		stats[c] = table.RequestStats{Count: n}
	}
	r.report(table.GatewayReport{Instance: instance, Requests: table.Requests{port: stats}})
}

func TestDriftIsTheShareThatGoesElsewhere(t *testing.T) {
	r := ready()
	r.counts("hung", map[federation.ClusterName]uint32{"us-west": 1000})
	r.now += ReportMaxAge + time.Second
	r.counts("gw-1", map[federation.ClusterName]uint32{"us-east": 10, "us-west": 9, "": 50})
	if got := r.step().View.Traffic()[port]; got.DriftKnown {
		t.Errorf("19 requests have a drift: %+v", got)
	}
	r.counts("gw-2", map[federation.ClusterName]uint32{"us-east": 20, "us-west": 1})
	r.report(table.GatewayReport{Instance: "released"})
	v := r.step().View
	want := PortTraffic{Total: table.RequestStats{Count: 90}, Drift: 0.25, DriftKnown: true, Targets: []TargetTraffic{
		{Cluster: "us-east", Region: "us-east", Intended: 1, Actual: 0.75, Requests: table.RequestStats{Count: 30}},
		{Cluster: "us-west", Region: "us-west", Actual: 0.25, Requests: table.RequestStats{Count: 10}},
	}}
	if d := cmp.Diff(want, v.Traffic()[port]); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff(map[federation.Region]table.RequestStats{"us-east": {Count: 30}, "us-west": {Count: 10}}, v.RegionTraffic()); d != "" {
		t.Error(d)
	}
	r.counts("gw-2", map[federation.ClusterName]uint32{"us-west": 7})
	if !SameMaterial(v, r.step().View) {
		t.Error("other counts wake the controllers")
	}
}
