package main

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

const (
	// brownoutTimeout is after how long the client gives up on a request in the second act.
	brownoutTimeout = 2 * time.Second
	// leaveLimit and returnLimit bound how long traffic may take to leave an ill region, and to return to it.
	leaveLimit, returnLimit = 15 * time.Second, time.Minute
)

// brownout freezes the pods of a region, shows why traffic leaves it, and thaws them. Their kernel goes on
// accepting connections, so their readiness probes pass.
func (d *demo) brownout(ctx context.Context, m *mesh.Mesh, client *mesh.Client) ([]figure, error) {
	loadCtx, stop := context.WithCancel(ctx)
	recorder := &load.Recorder{Every: rate, Timeout: brownoutTimeout, Do: client.Request, OnResult: d.watch}
	var wg sync.WaitGroup
	finish := func() { stop(); wg.Wait() }
	defer finish()
	d.mu.Lock()
	d.reported, d.unreported = nil, nil
	d.mu.Unlock()

	d.say("BROWNOUT: the pods in %s hang, but stay Ready, and its gateways answer; the client gives up after %s", lost, brownoutTimeout)
	if err := signalPods(m.Shop[lost], (*testbed.Process).Pause); err != nil {
		return nil, err
	}
	fault := time.Now()
	wg.Go(func() { recorder.Run(loadCtx) })
	wg.Go(func() { d.reportShares(loadCtx) })
	left := d.awaitWithin(ctx, leaveLimit, func() bool { return mostlyAnsweredBy(d.reported, backup) })
	d.promise(left, "traffic did not leave %s within %s of its brownout", lost, leaveLimit)
	d.showEvidence(ctx, m)

	d.say("CURE: the pods in %s answer again; gateways test them with single requests, then traffic returns gradually", lost)
	cured := time.Now()
	if err := signalPods(m.Shop[lost], (*testbed.Process).Continue); err != nil {
		return nil, err
	}
	back := d.awaitWithin(ctx, returnLimit, func() bool { return allAnsweredBy(d.reported, lost) })
	d.promise(back, "%s did not get its traffic back within %s of its cure", lost, returnLimit)
	returned := time.Since(cured)
	if back {
		d.say("%s serves all requests again", lost)
	}
	finish()
	if err := errors.Join(ctx.Err(), d.keep("brownout.csv", fault, recorder.Results())); err != nil {
		return nil, err
	}
	return []figure{
		{"brownout_leave_ms", ms(leaveTime(load.Between(recorder.Results(), fault, cured), fault)), "ms"},
		{"brownout_failed_requests", float64(load.Failed(recorder.Results())), "count"},
		{"brownout_return_ms", ms(returned), "ms"},
	}, nil
}

func signalPods(pods []*testbed.Pod, signal func(*testbed.Process) error) error {
	var errs []error
	for _, p := range pods {
		errs = append(errs, signal(p.Process))
	}
	return errors.Join(errs...)
}

// showEvidence prints what causewayctl explain says, once gateways have told their operator.
func (d *demo) showEvidence(ctx context.Context, m *mesh.Mesh) {
	args := []string{"explain", "shop/checkout", "--from", consumer}
	var out string
	var err error
	shown := func() bool { return err == nil && strings.Contains(out, "Degraded") }
	for end := time.Now().Add(5 * time.Second); !shown() && time.Now().Before(end) && ctx.Err() == nil; pause(ctx, 200*time.Millisecond) {
		out, err = m.Ctl(ctx, d.world.Clusters[consumer], args...)
	}
	d.promise(shown(), "causewayctl explain did not show %s as Degraded (error: %v)", lost, err)
	d.say("causewayctl %s\n\n    %s\n", strings.Join(args, " "), strings.ReplaceAll(strings.TrimSpace(out), "\n", "\n    "))
}

// mostlyAnsweredBy says whether a cluster answered 19 of 20 requests. The rest may have tested another one.
func mostlyAnsweredBy(results []load.Result, cluster string) bool {
	answered := 0
	for _, r := range results {
		if r.Err == nil && clusterOf(r.Served) == cluster {
			answered++
		}
	}
	return answered > 0 && 20*answered >= 19*len(results)
}

// leaveTime is the time from a fault to the first of inARow requests that the backup region mostly answered; 0 is never.
func leaveTime(results []load.Result, fault time.Time) time.Duration {
	for i := 0; i+inARow <= len(results); i++ {
		if results[i].Err == nil && mostlyAnsweredBy(results[i:i+inARow], backup) {
			return results[i].Scheduled.Sub(fault)
		}
	}
	return 0
}
