//go:build bench

package fleetbench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/causeway-mesh/causeway/e2e/testbed"
)

var peakRSS = regexp.MustCompile(`(?m)^VmHWM:\s+(\d+) kB`)

// peakMiB is the largest resident set that a process has had, its program text included.
func (f *fleet) peakMiB(p *testbed.Process) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID()))
	must(f.t, err)
	kib, err := strconv.ParseFloat(string(peakRSS.FindSubmatch(status)[1]), 64)
	must(f.t, err)
	return kib / 1024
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

// profile saves profiles of the operator in the directory of -profiles: its CPU during the next span, then its heap.
func (f *fleet) profile(ctx context.Context, phase string, span time.Duration) {
	if *profiles == "" {
		return
	}
	must(f.t, os.MkdirAll(*profiles, 0o755))
	for _, kind := range []struct{ name, query string }{{"profile", fmt.Sprintf("?seconds=%.0f", span.Seconds())}, {"heap", ""}} {
		data, err := f.home.get(ctx, f.home.operatorPod(), "/debug/pprof/"+kind.name+kind.query)
		must(f.t, err)
		must(f.t, os.WriteFile(filepath.Join(*profiles, fmt.Sprintf("%s-%d.%s", phase, len(f.peers), kind.name)), data, 0o644))
	}
}
