package faults

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/e2e/attack"
)

// stallStore gives the policy store a tenth of its time, as a disk does that is slow, and
// writes a policy through it.
func stallStore(x *strike) func() {
	heal := x.slow(90*time.Millisecond, x.StoreMembers...)
	x.figure("write", x.writesPolicy(12*time.Hour).Seconds(), "s")
	return heal
}

// flap lets the first region's pods say in turn that they are ready and that they are not,
// twice a second. Once that is known for flapping, their cluster may gossip twice as much as before.
func flap(x *strike) func() {
	calm := x.gossipRate()
	x.fault = time.Now()
	ctx, cancel := context.WithCancel(x.ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		tick := time.NewTicker(500 * time.Millisecond)
		defer tick.Stop()
		for ready := false; ctx.Err() == nil; ready = !ready {
			x.setReady(ready)
			select {
			case <-ctx.Done():
			case <-tick.C:
			}
		}
	})
	heal := x.undo(func() { cancel(); wg.Wait(); x.setReady(true) })
	x.figure("gossip_at_first", x.gossipRate()/calm, "ratio")
	ratio := x.gossipRate() / calm
	if x.figure("gossip", ratio, "ratio"); ratio > 2 {
		x.t.Errorf("%s gossips %.1f times as much, want at most twice", first, ratio)
	}
	return heal
}

// gossipRate measures for 10 s how many bytes a second the first region's first cluster sends by gossip.
func (x *strike) gossipRate() float64 {
	sent := func() (sum float64) {
		for _, o := range x.replicas(x.Operators, first) {
			sum += attack.Metric(x.metrics(first, o), `causeway_gossip_payload_bytes_total{direction="out"}`)
		}
		return sum
	}
	before, began := sent(), time.Now()
	<-time.After(10 * time.Second)
	return (sent() - before) / time.Since(began).Seconds()
}

// restartOperators is kill -9 of all operators of all clusters, and others in their places.
func restartOperators(x *strike) func() {
	var starting errgroup.Group
	for name, c := range x.world.Clusters {
		for n, pod := range x.replicas(x.Operators, name) {
			pod.Process.Kill()
			starting.Go(func() error {
				if err := pod.Delete(x.ctx); err != nil {
					return err
				}
				return x.StartOperator(x.ctx, c, n+1)
			})
		}
	}
	x.must(starting.Wait())
	return func() {}
}

// everybodyReachable measures until every cluster has a leader who finds all others well.
func everybodyReachable(x *strike) {
	eventually(x.t, within(30*time.Second), func() string {
		for from := range x.regions {
			if trouble := x.finds(from, ""); trouble != "" {
				return trouble
			}
		}
		return ""
	})
	x.figure("converged_after_fault", time.Since(x.fault).Seconds(), "s")
}

// finds is what a cluster finds wrong with others, one of which may be left out.
func (x *strike) finds(from, but string) string {
	_, status, err := x.status(x.ctx, from)
	if err != nil {
		return err.Error()
	}
	if len(status.Members) != len(x.regions) {
		return fmt.Sprintf("%s knows %d clusters of %d", from, len(status.Members), len(x.regions))
	}
	for _, m := range status.Members {
		if !m.Self && m.Name != but && m.Verdict != "Reachable" {
			return fmt.Sprintf("%s says of %s: %s (%s)", from, m.Name, m.Verdict, m.Cause)
		}
	}
	return ""
}
