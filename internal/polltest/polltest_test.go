package polltest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/internal/polltest"
)

func TestAWaitEndsSoonAfterItsConditionOrItsLimit(t *testing.T) {
	const limit = time.Minute
	for _, due := range []time.Duration{0, 5 * time.Millisecond, 30 * time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			met := polltest.Within(limit, func() bool { return time.Since(began) >= due })
			want := min(due, limit)
			if waited := time.Since(began); met != (due <= limit) || waited < want || waited > want+min(want/5, 100*time.Millisecond) {
				t.Errorf("a condition that holds after %s: met %t after %s", due, met, waited)
			}
		})
	}
}
