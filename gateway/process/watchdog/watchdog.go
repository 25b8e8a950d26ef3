// Package watchdog tells a process that is stuck from one that is busy.
//
// It owns running checks, and the verdict on one that does not return. It leaves to the checks which locks and loops
// they pass through, and the restart to the liveness probe.
//
// Run is called once. Any goroutine may call Err.
//
// Invariants:
//  1. Time counts against a check only while the process gets the CPU promptly. A restart would not help one that
//     is starved or was frozen, and would move its load to the other replicas.
//  2. Err waits for nothing.
package watchdog

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Checks run every restTicks. One is stuck after stuckTicks punctual ticks.
	restTicks, stuckTicks = 5, 30
	// maxStacks bounds the stacks in the log, in bytes.
	maxStacks = 256 << 10
)

// Check passes through the locks and loops of one part.
type Check struct {
	Part string
	Pass func()
}

// Watchdog is ready as the zero value.
type Watchdog struct {
	stuck atomic.Pointer[error]
	// yield waits for a turn on the CPU; nil is runtime.Gosched.
	yield func()
}

// Err says which part is stuck; nil is none.
func (w *Watchdog) Err() error {
	if err := w.stuck.Load(); err != nil {
		return *err
	}
	return nil
}

// Run repeats the checks until ctx ends, and the one under way has returned.
func (w *Watchdog) Run(ctx context.Context, tick time.Duration, log *slog.Logger, checks ...Check) {
	if w.yield == nil {
		w.yield = runtime.Gosched
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(restTicks * tick):
		}
		for _, c := range checks {
			w.await(c, tick, log)
		}
	}
}

func (w *Watchdog) await(c Check, tick time.Duration, log *slog.Logger) {
	passed := make(chan struct{})
	go func() { defer close(passed); c.Pass() }()
	for punctual := 0; punctual < stuckTicks; {
		began := time.Now()
		select {
		case <-passed:
			return
		case <-time.After(tick):
		}
		w.yield() // a timer puts its goroutine ahead of all that wait
		if time.Since(began) < tick+tick/4 {
			punctual++
		}
	}
	err := fmt.Errorf("%s has made no progress for %s", c.Part, stuckTicks*tick)
	w.stuck.Store(&err) // first: the log may be what is stuck
	var stacks strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1) // a Builder never fails
	log.Error("the gateway is stuck, and fails its liveness probe: report this bug", "error", err, "stacks", stacks.String()[:min(stacks.Len(), maxStacks)])
	<-passed
	w.stuck.Store(nil)
}

// Pass returns when it has held each lock in turn.
func Pass(locks ...sync.Locker) {
	for _, l := range locks {
		l.Lock()
		l.Unlock() //nolint:staticcheck // getting it is the point
	}
}
