package main

import (
	"context"
	"log/slog"
	"math"
	"os"
	"runtime"
	"time"

	"github.com/causeway-mesh/causeway/gateway/admission"
)

// Without a CPU limit Go has a thread for each core of the node. A gateway to which busy neighbours leave a fraction of a core
// then spends a part of that on waking threads. A fixed number would take the other cores away on an idle node too, so the
// gateway has fewer threads only while it is starved.

const (
	// minThreads lets the kernel, which is fair, share one processor between handshakes and streams. Handshakes take half of
	// the threads that the gateway has started with, and Go alone looks at the network only every 10 ms while one
	// thread is busy.
	minThreads = 2
	// A process is starved if it waits for the CPU for starvedPart of a second, and uses less than half of its threads.
	starvedPart = 0.75
	// It gets all threads back once it uses busyPart of those that it has, or has not waited that much for calmAfter.
	busyPart, calmAfter = 0.75, 30 * time.Second
)

// threadsAreSet says that the user has chosen their number.
func threadsAreSet() bool { return os.Getenv("GOMAXPROCS") != "" }

// spread has Go use minThreads where it sees one processor.
func spread() {
	if !threadsAreSet() && runtime.GOMAXPROCS(0) < minThreads {
		runtime.GOMAXPROCS(minThreads)
	}
}

// threadLimit is how many threads serve a process best. The zero value is Go's default.
type threadLimit struct {
	threads int // 0 is the default
	calm    time.Duration
}

// adjust takes how many threads the process has had for the elapsed time, and how long it has used and awaited the CPU.
func (l *threadLimit) adjust(threads int, elapsed, used, waited time.Duration) {
	cores := used.Seconds() / elapsed.Seconds()
	if l.calm += elapsed; waited.Seconds() >= starvedPart*elapsed.Seconds() {
		l.calm = 0
	}
	switch enough := max(minThreads, int(math.Ceil(2*cores))); {
	case cores >= busyPart*float64(threads) || l.calm >= calmAfter:
		l.threads = 0
	case l.calm == 0 && 2*enough <= threads:
		l.threads = enough
	}
}

// fitThreads follows a threadLimit until ctx ends.
func fitThreads(ctx context.Context, cpu *admission.CPU, log *slog.Logger) {
	if threadsAreSet() || runtime.GOMAXPROCS(0) < 2*minThreads {
		return
	}
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	var limit threadLimit
	for {
		began, used, waited, before := time.Now(), cpu.Used(), cpu.Waited(), limit.threads
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		limit.adjust(runtime.GOMAXPROCS(0), time.Since(began), cpu.Used()-used, cpu.Waited()-waited)
		switch limit.threads {
		case before:
		case 0:
			runtime.SetDefaultGOMAXPROCS()
			log.Info("the gateway uses all its threads again", "threads", runtime.GOMAXPROCS(0))
		default:
			runtime.GOMAXPROCS(limit.threads)
			log.Info("the gateway is short of CPU, and uses fewer threads meanwhile", "threads", limit.threads)
		}
	}
}
