package batch

import (
	"runtime"
	"sync/atomic"
	"testing"
)

// The counter of the eventfd is never reset, so each further write has to wake the poller too. Go's monitor may poll the
// network early on a busy machine, so the order is asked only of most rounds.
func TestEachRoundEndsAfterWhatIsReady(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	round, err := NewRound()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = round.Close() }()
	const rounds = 2000
	last := 0
	for range rounds {
		var ran atomic.Bool
		go ran.Store(true)
		if round.Wait(); ran.Load() {
			last++
		}
	}
	if last < rounds*9/10 {
		t.Errorf("the ready goroutine had run in %d of %d rounds", last, rounds)
	}
}
