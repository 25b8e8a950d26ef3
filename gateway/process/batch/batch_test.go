package batch

import (
	"runtime"
	"sync/atomic"
	"testing"
)

// The race detector shuffles the scheduler's queues, so this asks only for most rounds, and plays enough to rule out chance.
func TestGoLastRunsAfterWhatIsReady(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const rounds = 20000
	last := 0
	for range rounds {
		var ran atomic.Bool
		found := make(chan bool)
		go ran.Store(true)
		GoLast(func() { found <- ran.Load() })
		if <-found {
			last++
		}
	}
	if last < rounds*6/10 {
		t.Errorf("it ran last in %d of %d rounds: Go's scheduler has changed, and writes carry fewer frames", last, rounds)
	}
}
