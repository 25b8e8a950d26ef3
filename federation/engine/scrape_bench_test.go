//go:build bench

package engine

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/e2e/observe/scrapebench"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/internal/exposition"
)

// TestBenchScrape scrapes the engine of a leader that exports, imports and calls every service. Each has
// objectives, and has failed over ten times. Gossip and controller-runtime are not running: they add
// about ten series for each peer, and a fixed number.
func TestBenchScrape(t *testing.T) {
	const exporters, called = 10, 4
	r, reg := ready(t), prometheus.NewRegistry()
	r.metrics = newMetrics(reg)
	peer := func(n int) federation.ClusterName {
		return federation.ClusterName(fmt.Sprintf("prod-%03d", n%(scrapebench.Clusters-2)))
	}
	s, egress, report := state(), map[federation.ServicePort]routing.EgressPort{}, table.GatewayReport{Instance: "gw-1", Requests: table.Requests{}}
	for n := range scrapebench.Clusters - 2 {
		m := s.Members["us-west"]
		m.Name, m.Region = peer(n), federation.Region(fmt.Sprint("region-", n%scrapebench.Regions))
		s.Members[m.Name] = m
		report.Paths = append(report.Paths, table.PathReport{Cluster: m.Name, Address: m.Gateways[0].Address, State: table.PathUp, RTT: 66 * time.Millisecond})
	}
	var moves []reconcile.Failover
	burns := map[federation.ServiceName]routing.Burn{}
	for i := range scrapebench.Services {
		port := federation.ServicePort{Service: federation.ServiceName{Namespace: fmt.Sprint("team-", i%50), Name: fmt.Sprint("checkout-", i)}, Port: 80}
		export := s.Exports[checkout][0]
		export.Service = port.Service
		s.Exports[port.Service], report.Requests[port] = []federation.Export{export}, map[federation.ClusterName]table.RequestStats{}
		for n := range exporters {
			export.Cluster = peer(i + n)
			s.Exports[port.Service] = append(s.Exports[port.Service], export)
			moves = append(moves, reconcile.Failover{Port: port, From: peer(i + n), To: "us-east", Cause: "ClusterDown"})
			if n < called {
				report.Requests[port][export.Cluster] = table.RequestStats{Count: 333}
			}
		}
		p := &federation.Policy{ID: federation.PolicyID{Origin: "us-west", Namespace: port.Service.Namespace, Name: port.Service.Name}, Order: uint64(i + 1)}
		p.Targets, p.Objectives = []federation.ServiceName{port.Service}, federation.Objectives{Availability: 999_000, LatencyP99: time.Second}
		s.Policies, egress[port] = append(s.Policies, p), routing.EgressPort{Port: uint16(20_000 + i)}
		burns[port.Service] = routing.Burn{Short: 1.0 / 3, Long: 1.0 / 7, Known: true}
		r.SetEndpoints(port.Service, map[uint16]reconcile.PortEndpoints{80: {Ready: []string{"10.0.1.1:8080"}, Total: 1}})
	}
	r.onState(s)
	r.SetEgressPorts(egress)
	r.OnReport(report)
	r.round()
	r.metrics.moved(moves)

	v := *r.View() // with what gossip and an hour of calls would have added
	v.Burns, v.Legs = burns, nil
	for _, from := range v.Members {
		for _, to := range v.Members {
			v.Legs = append(v.Legs, federation.Leg{From: from.Name, To: to.Name, Up: true, RTT: 66 * time.Millisecond, Jitter: time.Millisecond})
		}
	}
	r.metrics.round(&v, 0)
	view := func() *reconcile.View { return &v }
	reg.MustRegister(newHealthMetrics(view), newDrillMetrics(view), newTrafficMetrics(view))
	body := scrapebench.Measure(t, "operator", exposition.Handler(reg))
	for _, name := range []string{"traffic_drift_ratio", "objective_availability_ratio", "service_ready_endpoints", "region_rtt_seconds"} {
		if n := bytes.Count(body, []byte("\ncauseway_engine_"+name+"{")); n < scrapebench.Services {
			t.Errorf("%s has only %d series", name, n)
		}
	}
}
