//go:build bench

package routing_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// wide is 1,000 services that 250 clusters in 25 regions all export, each with a policy. next names the service that one is kept near, or a negative number.
func wide(next func(service int) int) routing.Inputs {
	const clusters, services = 250, 1000
	in := routing.Inputs{
		Self: "c0", Members: map[federation.ClusterName]federation.Member{}, Exports: map[federation.ServiceName][]federation.Export{},
		Health: map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{}, Egress: map[federation.ServicePort]routing.EgressPort{},
	}
	for c := range clusters {
		name := federation.ClusterName(fmt.Sprint("c", c))
		in.Members[name] = federation.Member{Name: name, Region: federation.Region(fmt.Sprint("r", c%25))}
		in.Health[name] = map[federation.ServicePort]federation.HeldRecord{}
		for s := range services {
			x, p := export(name, uint64(c)), servicePort(s)
			x.Service = p.Service
			in.Exports[p.Service] = append(in.Exports[p.Service], x)
			in.Health[name][p] = federation.HeldRecord{HealthRecord: federation.HealthRecord{Cluster: name, Port: p, Ready: 2, Total: 2}}
		}
	}
	for s := range services {
		p := &federation.Policy{ID: federation.PolicyID{Namespace: "shop", Name: fmt.Sprint(s)}, Order: uint64(s + 1)}
		if p.Targets = []federation.ServiceName{servicePort(s).Service}; next(s) >= 0 {
			p.Near = []federation.ServiceName{servicePort(next(s)).Service}
		}
		in.Policies, in.Egress[servicePort(s)] = append(in.Policies, p), routing.EgressPort{Port: 20000}
	}
	return in
}

// TestBenchFollowers times a full computation, a round without news, and the loss and return of the first service in one region.
func TestBenchFollowers(*testing.T) {
	for _, shape := range []struct {
		name string
		next func(int) int
	}{
		{"none", func(int) int { return -1 }},
		{"chains", func(s int) int { return min(s%5, 1)*s - 1 }}, // of five services
		{"cycle", func(s int) int { return (s + 1) % 1000 }},
	} {
		in, now := wide(shape.next), time.Hour
		var router routing.Router
		timed := func(figure string, news routing.News, before func(round int)) {
			var all []time.Duration
			for round := range 3 {
				before(round)
				runtime.GC()
				now += time.Second
				began := used()
				router.Update(in, news, now)
				all = append(all, used()-began)
			}
			fmt.Printf("near_%s_%s_ms %.2f ms\n", shape.name, figure, float64(median(all).Microseconds())/1000)
		}
		timed("full", routing.News{All: true}, func(int) {})
		timed("idle", routing.News{}, func(int) {})
		timed("loss", routing.News{Ports: []federation.ServicePort{servicePort(0)}}, func(round int) {
			for name, m := range in.Members {
				if r := in.Health[name][servicePort(0)]; m.Region == "r0" {
					r.Ready = uint32(round % 2 * 2)
					in.Health[name][servicePort(0)] = r
				}
			}
		})
	}
}
