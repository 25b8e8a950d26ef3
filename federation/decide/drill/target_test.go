package drill

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

func TestOrders(t *testing.T) {
	all := newRig(t).in.Members
	for name, test := range map[string]struct {
		target  federation.DrillTarget
		self    federation.ClusterName
		cuts    []federation.Cut
		measure bool
	}{
		"a region, seen from outside":   {federation.DrillTarget{Region: "region-b"}, "a", []federation.Cut{{Cluster: "b", Deaf: true}}, true},
		"a region, seen from inside":    {federation.DrillTarget{Region: "region-b"}, "b", []federation.Cut{{Cluster: "a", Deaf: true}, {Cluster: "c", Deaf: true}}, false},
		"a service, seen from outside":  {federation.DrillTarget{Cluster: "b", Service: cart.Service}, "a", []federation.Cut{{Cluster: "b", Deaf: true, Service: cart.Service}}, true},
		"a service, seen from inside":   {federation.DrillTarget{Cluster: "b", Service: cart.Service}, "b", nil, false},
		"a gateway, seen from outside":  {federation.DrillTarget{Cluster: "b", Gateway: "gw-1"}, "a", []federation.Cut{{Cluster: "b", Gateway: "gw-1", Deaf: true}}, true},
		"a gateway, seen by itself":     {federation.DrillTarget{Cluster: "b", Gateway: "gw-1"}, "b", []federation.Cut{{Cluster: "a", Own: "gw-1", Deaf: true}, {Cluster: "c", Own: "gw-1", Deaf: true}}, false},
		"a direction, at its start":     {federation.DrillTarget{From: "a", To: "b"}, "a", []federation.Cut{{Cluster: "b"}}, true},
		"a direction, at its end":       {federation.DrillTarget{From: "a", To: "b"}, "b", []federation.Cut{{Cluster: "a", Deaf: true}}, true},
		"a control plane is no traffic": {federation.DrillTarget{Cluster: "b", ControlPlane: federation.PartGossip}, "a", []federation.Cut{{Cluster: "b", Deaf: true}}, true},
		"a direction between others":    {federation.DrillTarget{From: "a", To: "b"}, "c", nil, false},
	} {
		r := federation.DrillRun{Name: "d", Run: "1", Phase: federation.DrillInjected, DrillSpec: federation.DrillSpec{Target: test.target}}
		o, concerned := Orders(test.self, r, all)
		if d := cmp.Diff(test.cuts, o.Cuts); d != "" || concerned != (len(test.cuts) > 0) || concerned && o.Measure != test.measure {
			t.Errorf("%s: %t, measure %t\n%s", name, concerned, o.Measure, d)
		}
		if concerned && o.TTL >= federation.FaultTTL {
			t.Errorf("%s: an order for %s leaves the coordinator's word no time for its way", name, o.TTL)
		}
		r.Phase = federation.DrillAborted
		if _, concerned := Orders(test.self, r, all); concerned {
			t.Errorf("%s: a run that has ended has orders", name)
		}
	}
}

func TestCertificatesExpireForTheOthers(t *testing.T) {
	r := federation.DrillRun{Name: "d", Run: "1", Phase: federation.DrillInjected, DrillSpec: federation.DrillSpec{
		Target: federation.DrillTarget{Cluster: "b"}, Fault: federation.Fault{Kind: federation.FaultExpired},
	}}
	for self, want := range map[federation.ClusterName]federation.FaultKind{"a": federation.FaultExpired, "b": "", "c": federation.FaultExpired} {
		if o, _ := Orders(self, r, newRig(t).in.Members); o.Fault.Kind != want {
			t.Errorf("%s has the fault %q, want %q", self, o.Fault.Kind, want)
		}
	}
}

func TestMergeWaitsForTheSlowestGateway(t *testing.T) {
	one := federation.DrillReading{Drill: "d", Run: "1", Service: cart, From: "b", Steady: 700, Connections: 10, Injected: true, During: []uint32{1}}
	two := one
	two.Steady, two.Failed, two.During = 800, 1, []uint32{1, 2}
	idle := federation.DrillReading{Drill: "d", Run: "1", Service: cart}
	got := Merge([]federation.DrillReading{one, idle, two})
	want := one
	want.Steady, want.Connections, want.Failed, want.During, want.Before = 800, 20, 1, []uint32{2, 2}, []uint32{}
	if d := cmp.Diff([]federation.DrillReading{want}, got); d != "" {
		t.Error(d)
	}
	one.To, two.To = "c", "b"
	if got := Merge([]federation.DrillReading{one, two}); got[0].To != "b" {
		t.Errorf("calls went to %s, though one gateway has not left b", got[0].To)
	}
	two.Steady = 0
	if got := Merge([]federation.DrillReading{one, two}); got[0].Steady != 0 {
		t.Errorf("steady at %s, though one gateway is not", got[0].Steady)
	}
}
