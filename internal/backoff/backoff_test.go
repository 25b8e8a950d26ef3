package backoff_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/internal/backoff"
)

func wantWithin(t *testing.T, got, ceiling time.Duration) {
	t.Helper()
	if got < ceiling/2 || got > ceiling {
		t.Fatalf("waits %v, want %v to %v", got, ceiling/2, ceiling)
	}
}

func TestWaitDoublesUpToTheLimitAndStartsOverAfterReset(t *testing.T) {
	b := backoff.Backoff{Min: time.Second, Max: 5 * time.Second}
	for range 100 {
		for _, seconds := range []time.Duration{1, 2, 4, 5, 5} {
			wantWithin(t, b.Next(), seconds*time.Second)
		}
		b.Reset()
	}
}

func TestLongOutageDoesNotOverflow(t *testing.T) {
	b := backoff.Backoff{Min: time.Hour, Max: 2 * time.Hour}
	for doublings := 1; doublings < 200; doublings++ {
		wantWithin(t, b.Delay(doublings), b.Max)
	}
}

func TestJitterSpreadsClients(t *testing.T) {
	seen := map[time.Duration]bool{}
	for range 100 {
		seen[backoff.Jitter(time.Second)] = true
	}
	if len(seen) < 90 {
		t.Errorf("100 clients chose only %d different waits", len(seen))
	}
}
