package main

import (
	"context"
	"log/slog"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/gateway/admission"
)

func TestOnlyAStarvedGatewayHasFewerThreads(t *testing.T) {
	const all = 16
	type phase struct {
		seconds        int
		cores, waiting float64
		want           int
	}
	starved := phase{1, 0.1, 1, 2}
	for name, phases := range map[string][]phase{
		"idle":                           {{60, 0.01, 0, all}},
		"busy on an idle node":           {{60, 14, 1, all}},
		"with a request of eight cores":  {{60, 8, 1, all}},
		"with a request of two cores":    {{60, 2, 1, 4}},
		"the neighbours leave":           {starved, {1, 1.8, 1, all}, {60, 12, 1, all}},
		"the load ends, but not for now": {starved, {20, 0.05, 0.1, 2}, starved, {29, 0.05, 0.1, 2}, {1, 0.05, 0.1, all}},
	} {
		var limit threadLimit
		threads := all
		for i, p := range phases {
			for range p.seconds {
				limit.adjust(threads, time.Second, time.Duration(p.cores*float64(time.Second)), time.Duration(p.waiting*float64(time.Second)))
				if threads = limit.threads; threads == 0 {
					threads = all
				}
			}
			if threads != p.want {
				t.Errorf("%s: %d threads after phase %d, want %d", name, threads, i, p.want)
			}
		}
	}
}

func TestAUsersNumberOfThreadsStays(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for setting, want := range map[string]int{"": minThreads, "16": 16} {
		t.Setenv("GOMAXPROCS", setting)
		runtime.GOMAXPROCS(16)
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			cpu := admission.NewCPU()
			cpu.CatchUp, cpu.Used = func() { time.Sleep(time.Second) }, func() time.Duration { return 0 }
			var run sync.WaitGroup
			run.Go(func() { _ = cpu.Run(ctx) }) // it needs no descriptor
			fitThreads(ctx, cpu, slog.New(slog.DiscardHandler))
			run.Wait()
		})
		if got := runtime.GOMAXPROCS(0); got != want {
			t.Errorf("with GOMAXPROCS=%s a starved gateway has %d threads, want %d", setting, got, want)
		}
	}
}
