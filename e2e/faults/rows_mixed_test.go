package faults

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// Clients of a hung region call 20 times a second, and give up after 3 s.
const hungEvery, hungTimeout = 50 * time.Millisecond, 3 * time.Second

// previousExporterHangs stops the pods of a first region that runs the previous version. Their kernel still accepts
// connections, so they stay Ready, and only the caller's gateways can know.
func previousExporterHangs(x *strike) {
	defer x.rollToPrevious(x.clusters(first)...)()
	calls, stop := x.callFromConsumer()
	defer stop()
	x.awaitRegion(calls, first, wayHome)
	signal := func(send func(*testbed.Process) error) {
		for _, cluster := range x.clusters(first) {
			for _, pod := range x.pods[cluster] {
				x.must(send(pod.Process))
			}
		}
	}
	cure := x.undo(func() { signal((*testbed.Process).Continue) })
	signal((*testbed.Process).Pause)
	x.figure("hung_region_left", x.awaitRegion(calls, second, 20*time.Second).Seconds(), "s")
	cure()
	x.figure("hung_region_rejoined", x.awaitRegion(calls, first, time.Minute).Seconds(), "s")
}

// previousCaller has only the consumer on the previous version. Its clients follow the first region's readiness.
func previousCaller(x *strike) {
	defer x.rollToPrevious(consumer)()
	x.must(x.awaitFirst(within(wayHome)))
	calls, stop := x.callFromConsumer()
	defer stop()
	x.awaitRegion(calls, first, wayHome)
	ready := x.undo(func() { x.setReady(true) })
	x.setReady(false)
	x.awaitRegion(calls, second, 20*time.Second)
	ready()
	x.awaitRegion(calls, first, wayHome)
	stop()
	if all := calls.Results(); load.Failed(all) > 0 {
		x.t.Errorf("%d of %d connections failed", load.Failed(all), len(all))
	}
}

// callFromConsumer makes calls until stop, which waits for those under way.
func (x *strike) callFromConsumer() (calls *load.Recorder, stop func()) {
	calls = &load.Recorder{Every: hungEvery, Timeout: hungTimeout, Do: x.clients[consumer].Request}
	ctx, cancel := context.WithCancel(x.ctx)
	var wg sync.WaitGroup
	wg.Go(func() { calls.Run(ctx) })
	return calls, func() { cancel(); wg.Wait() }
}

// awaitRegion waits until a region has answered 95 % of the calls of two seconds, which leaves room for trials of
// another. It returns how long it was until those began. The calls are old enough for a hung one to have failed.
func (x *strike) awaitRegion(calls *load.Recorder, region string, limit time.Duration) time.Duration {
	x.t.Helper()
	const window = 2 * time.Second
	began := time.Now()
	var from time.Time
	eventually(x.t, within(limit)+window+hungTimeout, func() string {
		from = time.Now().Add(-hungTimeout - window)
		served := 0
		for _, r := range load.Between(calls.Results(), from, from.Add(window)) {
			if r.Err == nil && !r.Scheduled.Before(began) && x.regions[clusterOf(r.Served)] == region {
				served++
			}
		}
		if due := int(window / hungEvery); served*100 < due*95 {
			return fmt.Sprintf("%s has answered %d of %d calls", region, served, due)
		}
		return ""
	})
	return from.Sub(began)
}
