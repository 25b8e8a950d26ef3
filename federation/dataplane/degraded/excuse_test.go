package degraded_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

func TestPropertyAGatewaysOwnDelayMovesNothingAndHidesNoFailure(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(rapid.Uint64().Draw(t, "seed"), rapid.IntRange(5, 100).Draw(t, "rate"), noPolicy, well, well)
		w.client = clients(4, 4, time.Duration(rapid.IntRange(1, 3).Draw(t, "timeout"))*time.Second)
		w.run(20 * time.Second)
		w.lag = time.Duration(rapid.IntRange(100, 5000).Draw(t, "lag")) * time.Millisecond
		during := w.run(15 * time.Second)
		w.lag = 0
		if after := w.run(15 * time.Second); during.movedPercent()+after.movedPercent() > 0 || w.targets[0].State() != degraded.Trusted {
			t.Fatalf("while the gateway was late: %+v; afterwards: %+v", during, after)
		}

		w.lag, w.servers[0] = 200*time.Millisecond, rapid.SampledFrom([]server{fails, hangs}).Draw(t, "illness")
		if w.until(20*time.Second, func(r result) bool { return r.movedPercent() > 75 }) == never {
			t.Fatal("a late gateway has not left a cluster that serves nothing")
		}
	})
}
