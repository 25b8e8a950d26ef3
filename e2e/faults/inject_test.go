package faults

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/e2e/wan"
)

func (x *strike) cluster(name string) *testbed.Cluster { return x.world.Clusters[name] }

// killLeaders is kill -9 of the operators that lead in the consumer's cluster and in the first.
func killLeaders(x *strike) func() {
	killed := map[string]int{}
	heal := x.undo(func() {
		for c, n := range killed {
			x.must(x.Operators[c][n-1].Delete(x.ctx))
			x.must(x.StartOperator(x.ctx, x.cluster(c), n))
		}
	})
	for _, c := range []string{consumer, first} {
		pod, n := x.leader(c)
		pod.Process.Kill()
		killed[c] = n
	}
	return heal
}

// newLeadersMove: under new leaders a pod's word still reaches the consumer's gateways.
func newLeadersMove(x *strike) {
	x.setReady(false)
	limit := within(10 * time.Second)
	eventually(x.t, 2*limit, x.servedBy(second))
	took := time.Since(x.fault)
	x.figure("converged_under_new_leaders", took.Seconds(), "s")
	if took > limit {
		x.t.Errorf("clients have moved %s after the leaders were killed, want at most %s", took, limit)
	}
}

// setReady is what the first region's pods say of themselves.
func (x *strike) setReady(ready bool) {
	for _, name := range x.clusters(first) {
		for _, pod := range x.pods[name] {
			pod.SetReady(ready)
		}
	}
}

// losePods has one cluster of the first region say that none of its pods is ready. Its own
// clients then belong to its neighbour, and nobody's to another region.
func losePods(x *strike) func() {
	set := func(ready bool) {
		for _, pod := range x.pods[first] {
			pod.SetReady(ready)
		}
	}
	x.fails[first] = []Span{{From: time.Now()}} // the way back is a ramp
	set(false)
	eventually(x.t, within(5*time.Second), func() string {
		if ready := x.readyIn(first, first); ready != 0 {
			return fmt.Sprintf("%s counts %d ready pods of its own", first, ready)
		}
		return ""
	})
	now := time.Now() // its owner says so, from here on
	for _, pod := range x.pods[first] {
		x.unready[first+"/"+pod.Spec.Name] = []Span{{From: now, To: x.fault.Add(x.lasts)}} // when play ends this, at the earliest
	}
	return func() { set(true) }
}

// homeAgain waits until the first cluster's own clients are served by it.
func homeAgain(x *strike) {
	eventually(x.t, within(time.Minute), func() string { return x.elsewhere(first, first) })
	if err := x.clients[first].AwaitServedBy(x.ctx, first, within(time.Minute)); err != nil {
		x.t.Error(err)
	}
}

// servedBy is a condition: the consumer is served by that region.
func (x *strike) servedBy(region string) func() string {
	return func() string {
		ctx, cancel := context.WithTimeout(x.ctx, 2*time.Second)
		defer cancel()
		served, err := x.clients[consumer].Request(ctx)
		if err != nil || x.regions[clusterOf(served)] != region {
			return fmt.Sprintf("%s is served by %q (%v), want %s", consumer, served, err, region)
		}
		return ""
	}
}

func killGateway(x *strike) func() {
	x.Gateways[first][0].Process.Kill()
	x.struckBy = time.Now()
	return func() { x.replaceGateway(first, 1) }
}

// restartGateways rolls every gateway of the consumer's cluster and of the first, one by one.
func restartGateways(x *strike) func() {
	for _, c := range []string{consumer, first} {
		for n := 1; n <= len(x.Gateways[c]); n++ {
			x.replaceGateway(c, n)
			x.must(x.Gateways[c][n-1].AwaitReady(x.ctx))
		}
	}
	return func() {}
}

// gateways are the processes of all gateways of the first region.
func (x *strike) gateways() (out []*testbed.Process) {
	for _, name := range x.clusters(first) {
		for _, g := range x.Gateways[name] {
			out = append(out, g.Process)
		}
	}
	return out
}

func hangGateways(x *strike) func() {
	for _, g := range x.gateways() {
		x.must(g.Pause())
	}
	return func() {
		for _, g := range x.gateways() {
			x.must(g.Continue())
		}
	}
}

func isolate(x *strike) func() { return x.cut(x.clusters(first)...) }

func isolateOne(x *strike) func() { return x.cut(first) }

// reachableAgain measures how long after the fault the first region is known to be well.
func reachableAgain(x *strike) {
	began := time.Now()
	x.seesVerdict(consumer, first, "Reachable Answers", 30*time.Second)
	x.figure("reachable_after", time.Since(began).Seconds(), "s")
}

// oneWay makes a direction between two regions a black hole.
func oneWay(d wan.Direction) func(*strike) func() {
	return func(x *strike) func() {
		var ways []wan.Direction
		for _, from := range x.clusters(string(d.From)) {
			for _, to := range x.clusters(string(d.To)) {
				ways = append(ways, wan.Direction{From: wan.Site(from), To: wan.Site(to)})
			}
		}
		return x.drop(ways...)
	}
}

func verdict(want string, limit time.Duration) func(*strike) {
	return func(x *strike) {
		x.seesVerdict(consumer, first, want, limit)
		x.figure("told_within", time.Since(x.fault).Seconds(), "s")
	}
}

// linkDown: both ends blame the way, and nobody the second region.
func linkDown(x *strike) {
	x.seesVerdict(consumer, first, "LinkDown", 10*time.Second)
	x.seesVerdict(first, consumer, "LinkDown", 10*time.Second)
	x.seesVerdict(consumer, second, "Reachable", 10*time.Second)
}

func sift(kind string) func(*strike) func() {
	return func(x *strike) func() {
		x.world.WAN.Sift(func(p wan.Packet) bool {
			return (x.regions[string(p.From)] == first) != (x.regions[string(p.To)] == first) && x.sorter.Kind(p) == kind
		})
		return func() { x.world.WAN.Sift(nil) }
	}
}

// killStoreMembers kills each member and starts it again, so that the leader is among
// them, and writes a policy meanwhile.
func killStoreMembers(x *strike) func() {
	slowest := time.Duration(0)
	for n := 1; n <= len(x.StoreMembers); n++ {
		start := x.undo(func() { x.must(x.StartStoreMember(x.ctx, n)) })
		x.StoreMembers[n-1].Kill()
		slowest = max(slowest, x.writesPolicy(time.Duration(n)*time.Hour))
		start()
	}
	x.figure("slowest_write", slowest.Seconds(), "s")
	return func() {}
}

// writesPolicy changes the shop's policy in the consumer's cluster and measures until it is
// in force in the second.
func (x *strike) writesPolicy(age time.Duration) time.Duration {
	x.t.Helper()
	patch := fmt.Sprintf(`{"spec":{"maxRecordAge":"%s"}}`, age)
	_, err := x.cluster(consumer).Kubectl(x.ctx, nil, "-n", "shop", "patch", "routingpolicy", "checkout", "--type=merge", "-p", patch)
	x.must(err)
	return eventually(x.t, within(20*time.Second), func() string {
		out, err := x.cluster(second).Kubectl(x.ctx, nil, "-n", "shop", "get", "effectivepolicy", consumer+".checkout", "-o", "jsonpath={.spec.maxRecordAge}")
		if got, bad := time.ParseDuration(strings.TrimSpace(out)); err != nil || bad != nil || got != age {
			return fmt.Sprintf("in %s the policy says maxRecordAge %q (%v), want %s", second, out, err, age)
		}
		return ""
	})
}

// loseQuorum stops two of the store's three members; clients notice nothing for a while, and
// then the first region is cut off, which must cost no more than with a store.
func loseQuorum(x *strike) func() {
	for _, p := range x.StoreMembers[1:] {
		p.Kill()
	}
	<-time.After(10 * time.Second) // watched traffic without a store
	x.fault = time.Now()
	heal := isolate(x)
	return func() {
		heal()
		for n := 2; n <= len(x.StoreMembers); n++ {
			x.must(x.StartStoreMember(x.ctx, n))
		}
	}
}

// staleStore: the loss is told, with the age of what is known.
func staleStore(x *strike) {
	eventually(x.t, within(10*time.Second), func() string {
		_, status, err := x.status(x.ctx, consumer)
		if err != nil || status.Store.Connected {
			return fmt.Sprintf("%s says that it is connected to a store without a quorum: %+v, %v", consumer, status.Store, err)
		}
		return ""
	})
}

func hangAPIServer(x *strike) func() {
	x.must(x.cluster(first).APIServer.Pause())
	return func() { x.must(x.cluster(first).APIServer.Continue()) }
}

// starve gives the first region's leader a tenth of its time.
func starve(x *strike) func() {
	leader, _ := x.leader(first)
	return x.slow(90*time.Millisecond, leader.Process)
}

// starveGateways gives the first region's gateways a twentieth of their time: too little for
// what comes, if each client that is not answered soon makes more work for them.
func starveGateways(x *strike) func() {
	return x.slow(95*time.Millisecond, x.gateways()...)
}

// slow stops processes for a part of each 100 ms, until the returned function is called.
func (x *strike) slow(stopped time.Duration, all ...*testbed.Process) func() {
	ctx, cancel := context.WithCancel(x.ctx)
	var wg sync.WaitGroup
	for _, p := range all {
		wg.Go(func() {
			for ctx.Err() == nil {
				_ = p.Pause()
				<-time.After(stopped)
				_ = p.Continue()
				<-time.After(100*time.Millisecond - stopped)
			}
		})
	}
	return x.undo(func() { cancel(); wg.Wait() })
}

// nobodyWrong: no verdict but Reachable on anybody, and nobody thinks ill of a third one
// because a starved operator does.
func nobodyWrong(x *strike) {
	for from := range x.regions {
		if trouble := x.finds(from, first); from != first && trouble != "" {
			x.t.Error(trouble)
		}
	}
}
