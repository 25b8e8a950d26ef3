//go:build bench

package fleetbench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/e2e/internal/adminpage"
	"github.com/causeway-mesh/causeway/e2e/internal/resident"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

func (f *fleet) peakMiB(p *testbed.Process) float64 {
	mib, err := resident.PeakMiB(p.PID())
	must(f.t, err)
	return mib
}

// corePercent is the share of one core that each process uses during the next span.
func corePercent(span time.Duration, processes ...*testbed.Process) []float64 {
	before, began := make([]time.Duration, len(processes)), time.Now()
	for i, p := range processes {
		before[i] = p.CPU()
	}
	time.Sleep(span)
	out := make([]float64, len(processes))
	for i, p := range processes {
		out[i] = 100 * (p.CPU() - before[i]).Seconds() / time.Since(began).Seconds()
	}
	return out
}

// eventSpan is the length of the CPU profile of a start or a failover.
const eventSpan = 10 * time.Second

// profile begins to profile the operator and the gateway, if -profiles is set: their CPU during the next span, then their heaps.
// The returned function waits until all are saved.
func (f *fleet) profile(ctx context.Context, phase string, span time.Duration) (wait func()) {
	if *profiles == "" {
		return func() {}
	}
	must(f.t, os.MkdirAll(*profiles, 0o755))
	save := func(pod *testbed.Pod, kind, page string) error {
		var data []byte
		err := until(ctx, func() (err error) {
			data, err = adminpage.Get(ctx, f.home.cluster.Site, pod, "/debug/pprof/"+page)
			return err
		})
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(*profiles, fmt.Sprintf("%s-%d.%s", phase, len(f.peers), kind)), data, 0o644)
	}
	var group errgroup.Group
	for prefix, pod := range map[string]*testbed.Pod{"": f.home.operatorPod(), "gateway.": f.home.gatewayPod()} {
		group.Go(func() error {
			return errors.Join(save(pod, prefix+"cpu", fmt.Sprintf("profile?seconds=%.0f", span.Seconds())), save(pod, prefix+"heap", "heap"))
		})
	}
	return func() { must(f.t, group.Wait()) }
}
