package degraded_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

// A read that fails in a comparison or a trial must still be retried where the writes go.
func TestOnlyTheTargetThatGetsTheWritesHasThem(t *testing.T) {
	w := afterOnset(1, 20, 0, fails, well).under(byDefault)
	preferred, standby := w.target(0), w.target(1)
	if preferred.HasWrites() {
		t.Error("a port without writes has some")
	}
	preferred.Begin(w.now, degraded.Kind{Write: true}).End(w.now, degraded.Served)
	for end := w.now + time.Minute; w.now < end && preferred.State() == degraded.Trusted; {
		w.run(50 * time.Millisecond)
	}
	if !preferred.HasWrites() || standby.HasWrites() {
		t.Errorf("during the comparison: %t and %t", preferred.HasWrites(), standby.HasWrites())
	}
	w.run(time.Minute)
	if preferred.HasWrites() || !standby.HasWrites() {
		t.Errorf("after the move: %t and %t", preferred.HasWrites(), standby.HasWrites())
	}
}
