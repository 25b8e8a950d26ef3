package routing_test

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func podPort(cluster federation.ClusterName, name string) table.PodPort {
	return table.PodPort{Port: port, Pod: federation.PodID{Cluster: cluster, Name: name}}
}

// headlessWorld has a pod db-0 in each exporting cluster, and a port for one that is not listed.
func headlessWorld() routing.Inputs {
	in := world()
	for i := range in.Exports[checkout] {
		x := &in.Exports[checkout][i]
		x.Headless, x.Pods = true, []federation.PodSet{{
			Ports: []federation.ExportedPort{{Name: "http", Port: 8080, Protocol: federation.TCP}},
			Pods:  []federation.Pod{{Hostname: "db-0", Addresses: []netip.Addr{netip.MustParseAddr("10.244.0.5")}}},
		}}
	}
	in.Egress = nil
	in.PodEgress = map[table.PodPort]uint16{podPort("us-east", "db-0"): 20001, podPort("us-west", "db-0"): 20002, podPort("us-west", "gone"): 20003}
	return in
}

func TestPodRouteLeadsToItsClusterWhateverItsHealth(t *testing.T) {
	in := headlessWorld()
	in.Verdicts["us-east"], in.Health["us-east"] = federation.Verdict{Kind: federation.ClusterDown}, held("us-east", 0)
	result, _ := routing.Compute(in, routing.State{}, 0)
	want := table.Route{
		Port: port, Pod: "db-0", EgressPort: 20001, Rule: routing.RulePod,
		Tiers: []table.Tier{{Region: "us-east", Targets: []table.Target{{Cluster: "us-east", Weight: 1, Share: 1000}}}},
	}
	if d := cmp.Diff(want, result.Table.PodRoutes[podPort("us-east", "db-0")]); d != "" || len(result.Table.PodRoutes) != 2 {
		t.Errorf("%d routes\n%s", len(result.Table.PodRoutes), d)
	}
}

func TestResidencyBindsPodRoutes(t *testing.T) {
	in := headlessWorld()
	in.Locations = map[federation.ClusterName]federation.Location{"us-east": {Region: "us-east"}, "us-west": {Region: "us-west"}, "eu-west": {Region: "eu-west"}}
	in.Exports[checkout][0].Residency = federation.Residency{DeniedRegions: []federation.Region{"us-east"}}
	var router routing.Router
	router.Update(in, routing.News{}, 0)
	routes := router.Table().PodRoutes
	if east := routes[podPort("us-east", "db-0")]; len(east.Tiers) != 0 || !slices.Equal(east.Forbidden, []federation.ClusterName{"us-east"}) {
		t.Errorf("the forbidden pod has the route %+v", east)
	}
	if west := routes[podPort("us-west", "db-0")]; len(west.Tiers) != 1 || len(west.Residencies) != 1 {
		t.Errorf("the allowed pod has the route %+v", west)
	}
	if d := cmp.Diff(map[federation.ServiceName][]federation.ClusterName{checkout: {"us-east"}}, router.ForbiddenPods()); d != "" {
		t.Error(d)
	}
}

func TestAffinityFollowsTheOldestExportThatStatesIt(t *testing.T) {
	in := world()
	var router routing.Router
	sticky, plain := &federation.ServiceProperties{SessionAffinity: true}, &federation.ServiceProperties{}
	for _, step := range []struct {
		oldest, younger *federation.ServiceProperties
		want            bool
	}{{nil, nil, false}, {sticky, plain, true}, {plain, sticky, false}, {nil, sticky, true}} {
		exports := slices.Clone(in.Exports[checkout])
		exports[0].Properties, exports[1].Properties = step.oldest, step.younger
		in.Exports = map[federation.ServiceName][]federation.Export{checkout: exports}
		router.Update(in, routing.News{}, 0)
		if got := router.Table().Routes[port].Affinity; got != step.want {
			t.Errorf("with %+v and %+v the affinity is %t", step.oldest, step.younger, got)
		}
	}
}

func TestTerminatingEndpointsGetTrafficOnlyWhileNoneIsReadyAnywhere(t *testing.T) {
	in := world()
	var router routing.Router
	for i, step := range []struct {
		name             string
		eastTerminating  uint32
		westReady, total uint32
		west             federation.VerdictKind
		want             federation.ClusterName
	}{
		{"another cluster has a ready one", 1, 2, 0, federation.Reachable, "us-west"},
		{"none is ready", 1, 0, 0, federation.Reachable, "us-east"},
		{"its replacement is starting", 1, 0, 1, federation.Reachable, "us-east"},
		{"one is ready again elsewhere", 1, 2, 1, federation.Reachable, "us-west"},
		{"the ready ones cannot be reached", 1, 2, 1, federation.ClusterDown, "us-east"},
		{"it has ended", 0, 0, 1, federation.Reachable, ""},
	} {
		east := federation.HealthRecord{Cluster: "us-east", Port: port, Total: step.total, Capacity: step.eastTerminating}
		in.Health["us-east"], in.Health["us-west"] = map[federation.ServicePort]federation.HeldRecord{port: {HealthRecord: east}}, held("us-west", step.westReady)
		in.Verdicts["us-west"] = federation.Verdict{Kind: step.west, RTT: 146 * time.Millisecond}
		router.Update(in, routing.News{All: true}, time.Duration(i+1)*time.Second)
		winner, _ := router.Decisions()[port].Winner()
		if winner.Cluster != step.want || step.want != "" && winner.Share != 1000 {
			t.Errorf("%s: %q gets %d of 1000 connections, want all for %q", step.name, winner.Cluster, winner.Share, step.want)
		}
		if step.want == "" && len(router.Table().Routes[port].Tiers) != 0 {
			t.Errorf("%s: the route still has a target", step.name)
		}
	}
}
