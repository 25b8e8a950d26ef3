//go:build bench

package routing_test

import (
	"fmt"
	"maps"
	"runtime"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// TestBenchComputeHeld compares 1,000 services that are held, and whose last of eight entries matches, with plain orders.
func TestBenchComputeHeld(*testing.T) {
	plain := large()
	maps.DeleteFunc(plain.Egress, func(_ federation.ServicePort, e routing.EgressPort) bool { return e.Port >= 21000 })
	ruled, order := plain, []federation.Region{"r1", "r2", "r3"}
	ruled.Holds = federation.Holds{}
	for p := range plain.Egress {
		policy := federation.Policy{ID: federation.PolicyID{Namespace: p.Service.Namespace, Name: p.Service.Name}}
		policy.Targets, policy.Regions = []federation.ServiceName{p.Service}, order
		plain.Policies = append(plain.Policies, new(policy))
		for r := federation.MaxCallerOrders - 1; r >= 0; r-- {
			policy.Callers = append(policy.Callers, federation.CallerOrder{From: federation.Wave{Regions: []federation.Region{federation.Region(fmt.Sprint("r", r))}}, Regions: order})
		}
		policy.HoldAfter = time.Minute
		ruled.Policies, ruled.Holds[p.Service] = append(ruled.Policies, &policy), []federation.Hold{{Cluster: "c2"}}
	}
	var states [2]routing.State
	var times [2][]time.Duration
	for round := range 41 {
		for i, in := range []routing.Inputs{plain, ruled} {
			runtime.GC()
			began := used()
			_, states[i] = routing.Compute(in, states[i], time.Duration(round)*time.Second)
			times[i] = append(times[i], used()-began)
		}
	}
	fmt.Printf("held_compute_ratio %.2f ratio\n", float64(median(times[1]))/float64(median(times[0])))
}
