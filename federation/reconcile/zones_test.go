package reconcile

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// zonal is a leader with a gateway in each of the zones a and b, and so many pods in a, b and c.
func zonal(pods ...int) *rig {
	r, s := ready(), stored()
	s.Exports[checkout][0].Properties = &federation.ServiceProperties{TrafficDistribution: "PreferSameZone"}
	r.store(s)
	r.in.Spec.Replicas = map[string]Replica{"gw-a": {Zone: "a"}, "gw-b": {Zone: "b"}}
	r.report(table.GatewayReport{Instance: "gw-a"})
	r.report(table.GatewayReport{Instance: "gw-b"})
	e := PortEndpoints{ByZone: map[federation.Zone][]string{}}
	for i, n := range pods {
		zone := federation.Zone("abc"[i : i+1])
		for pod := range n {
			e.ByZone[zone] = append(e.ByZone[zone], string(zone)+strings.Repeat("1", pod+1))
		}
		e.Ready, e.Total = append(e.Ready, e.ByZone[zone]...), e.Total+n
		e.Zones = append(e.Zones, federation.ZoneCount{Zone: zone, Ready: uint32(n), Total: uint32(n)}) //nolint:gosec // small
	}
	r.serve(e)
	return r
}

// zoneShares are the parts of all calls that each zone's pods get, if a part of them comes through the gateway of zone a and the rest through b's.
func zoneShares(served table.Served, throughA float64) map[byte]float64 {
	const calls = 100_000
	out := map[byte]float64{}
	for i := range calls {
		own := federation.Zone("b")
		if float64(i) < throughA*calls {
			own = "a"
		}
		out[served.DrawZone(own, rand.IntN)[0][0]] += 1.0 / calls
	}
	return out
}

func TestCallsStayInTheirZoneAsFarAsItsPodsBearThem(t *testing.T) {
	for name, c := range map[string]struct {
		pods     []int
		throughA float64
		want     map[byte]float64
	}{
		"all is even":                {[]int{3, 3}, 0.5, map[byte]float64{'a': 0.5, 'b': 0.5}},
		"a few more clients in one":  {[]int{3, 3}, 0.7, map[byte]float64{'a': 0.7, 'b': 0.3}},
		"all clients in one":         {[]int{3, 3}, 1, map[byte]float64{'a': 0.75, 'b': 0.25}},
		"few pods in one":            {[]int{1, 9}, 0.5, map[byte]float64{'a': 0.15, 'b': 0.85}},
		"a zone without a gateway":   {[]int{1, 1, 4}, 0.5, map[byte]float64{'a': 0.25, 'b': 0.25, 'c': 0.5}},
		"a gateway without any pods": {[]int{0, 2, 2}, 0.5, map[byte]float64{'b': 0.625, 'c': 0.375}},
	} {
		r := zonal(c.pods...)
		r.step()
		r.now += table.UseWindow
		for instance, part := range map[string]float64{"gw-a": c.throughA, "gw-b": 1 - c.throughA} {
			r.report(table.GatewayReport{Instance: instance, Uses: map[federation.ServicePort]table.PortUse{port: {Ended: uint32(1000 * part)}}})
		}
		r.step()
		got := zoneShares(r.routes.table.Served[port], c.throughA)
		for zone, want := range c.want {
			if math.Abs(got[zone]-want) > 0.02 {
				t.Errorf("%s: zone %c gets %.3f, want %.3f", name, zone, got[zone], want)
			}
		}
	}
}

func TestZonesCountOnlyWhereTheServiceAsksAndEveryPodHasOne(t *testing.T) {
	unasked, partial := zonal(2, 2), zonal(2, 2)
	unasked.store(stored())
	e := partial.in.Local.TCP[checkout][80]
	e.Ready = append(slices.Clone(e.Ready), "z1")
	partial.serve(e)
	for name, r := range map[string]*rig{"unasked": unasked, "a pod without a zone": partial} {
		if zones := r.step().Table.Served[port].Zones; zones != nil {
			t.Errorf("%s: %v", name, zones)
		}
	}
}

func (r *rig) drainZones(zones ...federation.Zone) Output {
	s := *r.in.Store.State
	s.Drains = nil
	for _, zone := range zones {
		s.Drains = append(s.Drains, federation.Drain{ID: federation.PolicyID{Origin: "us-west", Name: string(zone)}, Zone: zone, Revision: 1})
	}
	r.store(s)
	r.now += time.Second
	return r.step()
}

func TestADrainedZoneIsOutOfUseUnlessItIsTheLast(t *testing.T) {
	r := zonal(2, 1)
	r.step()
	out := r.drainZones("a")
	if got := out.Table.Served[port].Endpoints; !slices.Equal(got, []string{"b1"}) {
		t.Errorf("served: %v", got)
	}
	if h := out.View.Own[port]; h.Ready != 1 || h.Total != 3 || h.Zones[0].Ready != 0 {
		t.Errorf("health: %+v", h)
	}
	if g := out.View.Gateways; !g[0].Drained || g[1].Drained || !out.Table.Replicas["gw-a"].Drained {
		t.Errorf("gateways: %+v", g)
	}

	out = r.drainZones("a", "b")
	if h := out.View.Own[port]; h.Ready != 0 || h.Capacity != 3 || len(out.Table.Served[port].Endpoints) != 3 {
		t.Errorf("without any zone the pods are no last resort: %+v", h)
	}
	if g := out.View.Gateways; g[0].Drained || g[1].Drained {
		t.Errorf("the last gateways are drained: %+v", g)
	}

	if out = r.drainZones(); out.View.Own[port].Ready != 3 || out.Table.Replicas["gw-a"].Drained {
		t.Errorf("after the drains: %+v", out.Table)
	}
}

func TestAStartingGatewayRelievesNoDrainedOne(t *testing.T) {
	r := zonal(2, 1)
	b := r.in.Gateways["gw-b"]
	b.Starting = true
	r.in.Gateways["gw-b"] = b
	if g := r.drainZones("a").View.Gateways; g[0].Drained || !g[1].Starting {
		t.Errorf("gateways: %+v", g)
	}
}

func TestADrillTakesAZoneOutOnlyInItsCluster(t *testing.T) {
	for cluster, want := range map[federation.ClusterName]uint32{"us-east": 1, "us-west": 3} {
		r := zonal(2, 1)
		r.in.Drills.Struck = []federation.DrillTarget{{Region: "eu"}, {Cluster: cluster, Zone: "a", Gateway: federation.ZoneGateways}}
		if got := r.step().View.Own[port].Ready; got != want {
			t.Errorf("zone a of %s: %d are ready, want %d", cluster, got, want)
		}
	}
}

func TestPeersLearnWhichGatewaysAreDrained(t *testing.T) {
	r := zonal(1, 1)
	west := r.in.Store.State.Members["us-west"]
	west.Gateways = []federation.GatewayAddress{{Instance: "gw-1", Zone: "w1"}, {Instance: "gw-2", Zone: "w2"}}
	r.in.Store.State.Members["us-west"] = west
	if got := r.drainZones("w2").Table.Peers["us-west"].Drained; !slices.Equal(got, []string{"gw-2"}) {
		t.Error(got)
	}
}

func TestAClusterWhoseOnlyPassingPodsAreDrainedCountsAsDrained(t *testing.T) {
	for passing, want := range map[uint32]routing.Rank{0: routing.RankFailing, 2: routing.RankDrained} {
		r := zonal(2, 1)
		e := r.in.Local.TCP[checkout][80]
		e.Check = federation.HealthCheck{Protocol: federation.CheckHTTP}
		r.serve(e)
		r.report(table.GatewayReport{Instance: "gw-b", Checks: map[federation.ServiceName]table.CheckResult{checkout: {Checked: 1, Failing: 1, DrainedPassing: passing}}})
		out := r.drainZones("a")
		h := out.View.Own[port]
		got := routing.RankPods("us-east", federation.HealthRecord{Ready: h.Ready, Capacity: h.Capacity, Failing: h.Failing}, inForceDrains(out.View.Drains))
		if served := out.Table.Served[port]; got != want || !slices.Equal(served.Drained, e.ByZone["a"]) {
			t.Errorf("%d drained pods pass: rank %d, %+v", passing, got, served)
		}
	}
}

func TestAStandbyInADrainedZoneCanBePromotedButNotOneThatTerminates(t *testing.T) {
	v := View{Decisions: map[federation.ServicePort]routing.Decision{port: {Candidates: []routing.Candidate{{Cluster: "us-west", HealthKnown: true, Total: 1, Capacity: 1}}}}}
	for cluster, want := range map[federation.ClusterName]bool{"us-west": false, "us-east": true} {
		if v.Drains = []HeldDrain{{Drain: federation.Drain{Zone: "a", Cluster: cluster}, Holds: true}}; v.Fencing().noReadyPod("us-west", checkout) != want {
			t.Errorf("with a zone of %s drained, no ready pod is %t", cluster, !want)
		}
	}
}
