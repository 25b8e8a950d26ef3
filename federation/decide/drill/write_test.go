package drill

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

func TestWhatDidNotReachTheStoreIsDecidedAgain(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", nil)
	lost := func(want federation.DrillPhase) { // a second in which the store takes no write
		t.Helper()
		var d Decision
		r.now += time.Second
		if d, r.state = Step(r.in, r.now, r.state); len(d.Put) != 1 || d.Put[0].Phase != want {
			t.Fatalf("decided %+v, want %s", d.Put, want)
		}
	}
	r.tick(23)
	r.want("region", federation.DrillInjected, ReasonInjected)
	lost(federation.DrillRestoring)
	r.tick(1) // not after another whole duration
	r.want("region", federation.DrillRestoring, ReasonRestoring)
	r.tick(2)
	lost(federation.DrillPassed)
	r.tick(1)
	r.want("region", federation.DrillPassed, ReasonObjectivesMet)
}
