package udp

import (
	"testing"
	"testing/synctest"
)

func TestAServiceWithManyFlowsNeitherFillsTheTableNorEvictsOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultConfig()
		cfg.MaxFlows = 100
		leaking := newFixture(t, cfg)
		other, held := leaking, 0
		other.metrics = new(*leaking.metrics)
		other.metrics.Of.Name = "other"
		for leaking.open(held, 1, 0) != nil {
			held++
		}
		quiet := other.open(-1, 1, 1) // the first choice for an eviction
		if held != 90 || quiet == nil {
			t.Fatalf("one service has %d of 100 flows, and the other's is %v", held, quiet)
		}
		elapse(evictAfter)
		for n := range 50 {
			if leaking.open(held+n, 1, 0) == nil || quiet.Context().Err() != nil {
				t.Fatal("a new flow has not displaced one of its own service")
			}
		}
	})
}
