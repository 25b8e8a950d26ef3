package engine

import (
	"testing"
	"time"
)

func TestThePauseOfABurstGrowsWithTheServicesWithinBounds(t *testing.T) {
	const ms = time.Millisecond
	for services, want := range map[int]time.Duration{0: 5 * ms, 50: 5 * ms, 1000: 100 * ms, 10000: 200 * ms} {
		if got := settleFor(5*ms, services); got != want {
			t.Errorf("%d services: %s, want %s", services, got, want)
		}
	}
}
