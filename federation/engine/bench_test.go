package engine

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// BenchmarkPolicyChange is a round after one of 1,000 policies has changed, in a cluster that
// exports and imports as many services; active is when its table goes to the gateways.
func BenchmarkPolicyChange(b *testing.B) {
	const services, members = 1000, 50
	r := ready(b)
	s, egress := state(), map[federation.ServicePort]routing.EgressPort{}
	for i := range members {
		m := s.Members["us-west"]
		m.Name = federation.ClusterName(fmt.Sprint("c", i))
		s.Members[m.Name] = m
	}
	for i := range services {
		svc := federation.ServiceName{Namespace: "shop", Name: fmt.Sprint("s", i)}
		for _, e := range s.Exports[checkout] {
			e.Service = svc
			s.Exports[svc] = append(s.Exports[svc], e)
		}
		p := &federation.Policy{ID: federation.PolicyID{Origin: "us-west", Namespace: "shop", Name: svc.Name}, Order: uint64(i + 1)} //nolint:gosec // small
		p.Targets, p.Regions = []federation.ServiceName{svc}, []federation.Region{"us-west", "us-east"}
		s.Policies = append(s.Policies, p)
		egress[federation.ServicePort{Service: svc, Port: 80}] = routing.EgressPort{Port: uint16(20_000 + i)} //nolint:gosec // small
		r.SetEndpoints(svc, map[uint16]reconcile.PortEndpoints{80: {Ready: []string{"10.0.1.1:8080"}, Total: 1}})
	}
	r.onState(s)
	r.SetEgressPorts(egress)
	r.round()
	var began time.Time
	var active time.Duration
	tables := 0
	r.deps.Publish = func(table.Table) { active, tables = active+time.Since(began), tables+1 }
	changes := 0
	for ; b.Loop(); changes++ {
		p := *s.Policies[changes%services]
		p.Regions = []federation.Region{p.Regions[1], p.Regions[0]}
		s.Policies = slices.Clone(s.Policies)
		s.Policies[changes%services] = &p
		began = time.Now()
		r.onState(s)
		r.round()
	}
	if tables != changes {
		b.Fatalf("%d tables for %d changes", tables, changes)
	}
	b.ReportMetric(float64(active.Microseconds())/float64(changes), "µs/active")
}

// BenchmarkOneMoreSelector is a round after a policy that selects one service by its label has come or gone,
// beside as many such policies as there are services, all in one namespace.
func BenchmarkOneMoreSelector(b *testing.B) {
	for _, services := range []int{500, 5000} {
		b.Run(fmt.Sprint(services), func(b *testing.B) {
			r := ready(b)
			s, egress := state(), map[federation.ServicePort]routing.EgressPort{}
			var all []*federation.Policy
			for i := range services {
				svc, e := federation.ServiceName{Namespace: "shop", Name: fmt.Sprint("s", i)}, s.Exports[checkout][1]
				e.Service, e.Labels = svc, map[string]string{"app": svc.Name, "tier": "front"}
				s.Exports[svc] = []federation.Export{e}
				p := &federation.Policy{ID: federation.PolicyID{Origin: "us-west", Namespace: "shop", Name: svc.Name}, Order: uint64(i + 1)} //nolint:gosec // small
				p.Scope, p.Labels, p.Regions = federation.ScopeLabels, e.Labels, []federation.Region{"us-west", "us-east"}
				all = append(all, p)
				egress[federation.ServicePort{Service: svc, Port: 80}] = routing.EgressPort{Port: uint16(20_000 + i)} //nolint:gosec // small
			}
			s.Policies = all
			r.onState(s)
			r.SetEgressPorts(egress)
			r.round()
			for changes := 1; b.Loop(); changes++ {
				s.Policies = all[:services-changes%2]
				r.onState(s)
				r.round()
			}
		})
	}
}
