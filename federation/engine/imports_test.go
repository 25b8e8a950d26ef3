package engine

import (
	"maps"
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestTerminatingEndpointsAreServedAndCountAsCapacityNotAsReady(t *testing.T) {
	r := ready(t)
	last := []string{"10.0.1.2:8080"}
	r.SetEndpoints(checkout, map[uint16]reconcile.PortEndpoints{80: {Terminating: last, Weight: 3}})
	r.round()
	if served, health := r.tables[len(r.tables)-1].Served[port], r.View().Own[port]; !slices.Equal(served.Endpoints, last) || health.Ready != 0 || health.Capacity != 3 {
		t.Errorf("served is %+v, told is %+v", served, health)
	}
	next := []string{"10.0.1.3:8080"}
	r.SetEndpoints(checkout, map[uint16]reconcile.PortEndpoints{80: {Ready: next, Total: 1, Terminating: last, Weight: 3}})
	r.round()
	if served, health := r.tables[len(r.tables)-1].Served[port], r.View().Own[port]; !slices.Equal(served.Endpoints, next) || !slices.Equal(served.Terminating, last) || health.Capacity != 3 {
		t.Errorf("beside a ready endpoint, served is %+v, told is %+v", served, health)
	}
}

func TestChangedServicesAreThoseWithOtherExportsOrAdvice(t *testing.T) {
	name := func(n string) federation.ServiceName { return federation.ServiceName{Namespace: "shop", Name: n} }
	one := func() []federation.Export { return []federation.Export{{Cluster: "us-east"}} }
	before := reconcile.View{Exports: map[federation.ServiceName][]federation.Export{name("same"): one(), name("changed"): one(), name("gone"): one()}}
	after := reconcile.View{Exports: maps.Clone(before.Exports), Revision: 9}
	delete(after.Exports, name("gone"))
	after.Exports[name("changed")], after.Exports[name("new")] = one(), one()
	after.Decisions = map[federation.ServicePort]routing.Decision{{Service: name("advised")}: {Advised: true}, {Service: name("same")}: {}}
	got, all := after.ChangedServices(&before)
	slices.SortFunc(got, federation.ServiceName.Compare)
	if want := []federation.ServiceName{name("advised"), name("changed"), name("gone"), name("new")}; all || !slices.Equal(got, want) {
		t.Errorf("changed are %v (all: %t), want %v", got, all, want)
	}
	after.Gateways = []reconcile.GatewayView{{Connected: true}}
	if _, all := after.ChangedServices(&before); !all {
		t.Error("a new gateway does not concern every service")
	}
}

func TestTheSameEndpointsAgainChangeNothing(t *testing.T) {
	r := ready(t)
	set := func() map[federation.ServiceName]map[uint16]reconcile.PortEndpoints {
		r.SetEndpoints(checkout, map[uint16]reconcile.PortEndpoints{80: {Ready: []string{"10.0.1.2:8080"}, Total: 1}})
		return r.local.snapshot().TCP
	}
	if !federation.SameMap(set(), set()) {
		t.Error("a round would rebuild what is served")
	}
}
