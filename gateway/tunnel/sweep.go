package tunnel

import (
	"context"
	"time"
)

const (
	// sweepAtOnce is how many PINGs of a sweep go out without a pause: a gateway with few tunnels
	// wakes up once for all.
	sweepAtOnce = 4
	// sweepPause lies between two of the others, unless there are too many for that.
	sweepPause = 10 * time.Millisecond
)

// Sweep probes tunnels, of which one that is silent for timeout is closed. It is to be called at an
// interval, and returns within a quarter of that, or when ctx ends: where timeout is less than the
// rest, a dead tunnel is found by the sweep after the one that has asked it. It takes its time, for all
// PINGs at once, and then all their answers, would hold up every request that comes meanwhile.
func Sweep(ctx context.Context, tunnels []*Tunnel, interval, timeout time.Duration) {
	pause := min(sweepPause, interval/4/time.Duration(len(tunnels)+1))
	due, asked := time.Now(), 0
	for _, t := range tunnels {
		if !t.Probe(timeout) {
			continue
		}
		if asked++; asked < sweepAtOnce {
			continue
		}
		if due = due.Add(pause); time.Until(due) > 0 {
			select {
			case <-ctx.Done():
				return
			case <-time.After(time.Until(due)):
			}
		}
	}
}
