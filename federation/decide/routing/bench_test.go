//go:build bench

package routing_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// large is a federation of twelve clusters that all export 10,000 services.
func large() routing.Inputs {
	const clusters, services = 12, 10_000
	in := routing.Inputs{
		Self: "c0", Members: map[federation.ClusterName]federation.Member{}, Exports: map[federation.ServiceName][]federation.Export{},
		Health:   map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{},
		Verdicts: map[federation.ClusterName]federation.Verdict{}, Egress: map[federation.ServicePort]routing.EgressPort{},
	}
	for c := range clusters {
		name := federation.ClusterName(fmt.Sprintf("c%d", c))
		in.Members[name] = federation.Member{Name: name, Region: federation.Region(fmt.Sprintf("r%d", c/2))}
		in.Verdicts[name] = federation.Verdict{Kind: federation.Reachable, RTT: time.Duration(10*c+1) * time.Millisecond}
		in.Health[name] = map[federation.ServicePort]federation.HeldRecord{}
	}
	for s := range services {
		p := servicePort(s)
		in.Egress[p] = routing.EgressPort{Port: uint16(20000 + s)}
		for c := range clusters {
			name := federation.ClusterName(fmt.Sprintf("c%d", c))
			x := export(name, uint64(s*clusters+c))
			x.Service = p.Service
			in.Exports[p.Service] = append(in.Exports[p.Service], x)
			in.Health[name][p] = federation.HeldRecord{HealthRecord: federation.HealthRecord{Cluster: name, Port: p, Ready: 10, Total: 10, Capacity: 10}}
		}
	}
	return in
}

// used is the processor time of this process, the collector's included.
func used() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func median(all []time.Duration) time.Duration {
	slices.Sort(all)
	return all[len(all)/2]
}

func TestBenchCompute(t *testing.T) {
	in := large()
	var state routing.State
	var full []time.Duration
	for i := range 5 {
		began := used()
		_, state = routing.Compute(in, state, time.Duration(i)*time.Second)
		full = append(full, used()-began)
	}
	fmt.Printf("full_compute_ms %.1f ms\n", float64(median(full).Microseconds())/1000)

	var router routing.Router
	router.Update(in, routing.News{}, time.Minute)
	p := servicePort(4711)
	const batch = 200 // one is too short for the clock
	now := time.Minute
	change := func(then func()) float64 {
		var one []time.Duration
		for range 25 {
			began := used()
			for j := range batch {
				r := in.Health["c0"][p]
				r.Ready = uint32(1 + j%10)
				in.Health["c0"][p] = r
				now += time.Millisecond
				router.Update(in, routing.News{Ports: []federation.ServicePort{p}}, now)
				then()
			}
			one = append(one, (used()-began)/batch)
		}
		return float64(median(one).Nanoseconds()) / 1000
	}
	fmt.Printf("one_change_us %.1f us\n", change(func() {}))
	old := router.Table()
	fmt.Printf("one_change_handed_out_us %.1f us\n", change(func() { // as an operator's round does
		table := router.Table()
		table.Same(&old)
		old = table
		router.Decisions()
	}))
	fmt.Printf("one_policy_us %.1f us\n", float64(onePolicy(in).Nanoseconds())/1000)
}

// onePolicy is what a change of one of 1,000 policies costs, each of which speaks of one service.
func onePolicy(in routing.Inputs) time.Duration {
	for i := range 1000 {
		p := &federation.Policy{ID: federation.PolicyID{Namespace: "shop", Name: fmt.Sprint(i)}, Order: uint64(i + 1)}
		p.Targets = []federation.ServiceName{servicePort(i).Service}
		in.Policies = append(in.Policies, p)
	}
	var router routing.Router
	router.Update(in, routing.News{}, time.Minute)
	const batch = 200
	var all []time.Duration
	for i := range 25 {
		began := used()
		for j := range batch {
			in.Policies = slices.Clone(in.Policies) // as the store's client does
			p := *in.Policies[500]
			p.Generation++
			p.Regions = []federation.Region{federation.Region(fmt.Sprintf("r%d", j%6))}
			in.Policies[500] = &p
			router.Update(in, routing.News{}, time.Minute+time.Duration(i*batch+j)*time.Millisecond)
		}
		all = append(all, (used()-began)/batch)
	}
	return median(all)
}

// TestBenchNearest: the part of new connections that go to a region whose true round trip is
// within 5 % of the least, while what is measured jitters by 10 %. From the first second on.
func TestBenchNearest(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	var good, all float64
	for range 50 {
		in := world()
		in.Exports[checkout], in.Health = nil, nil
		truth, least := map[federation.ClusterName]time.Duration{}, time.Hour
		for i := range 6 {
			name := federation.ClusterName(fmt.Sprintf("r%d", i))
			in.Members[name] = federation.Member{Name: name, Region: federation.Region(name)}
			in.Exports[checkout] = append(in.Exports[checkout], export(name, uint64(i)))
			truth[name] = time.Duration(20+rng.IntN(180)) * time.Millisecond
			least = min(least, truth[name])
		}
		f := &fleet{in: in}
		for range 1200 { // ten minutes
			for name, rtt := range truth {
				in.Verdicts[name] = federation.Verdict{Kind: federation.Reachable, RTT: rtt + time.Duration(float64(rtt)*0.1*(2*rng.Float64()-1))}
			}
			f.after(500 * time.Millisecond)
			for name, share := range f.shares() {
				all += float64(share)
				if truth[name] <= least*105/100 {
					good += float64(share)
				}
			}
		}
	}
	fmt.Printf("nearest_within_5pct_percent %.2f %%\n", 100*good/all)
}
