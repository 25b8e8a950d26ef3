package tunnel

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/prober"
)

func TestColdPathBeatsSlowlyAndIsNotTakenForDeadWhenItWarms(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.open(newSink()) // somebody uses it
		x.path.Heat(Cold)
		time.Sleep(10 * time.Second)
		before := x.path.View()
		time.Sleep(950 * time.Millisecond) // the last PONG is old by now
		x.path.Heat(Hot)
		synctest.Wait()
		time.Sleep(3 * time.Second)
		synctest.Wait()
		if v := x.path.View(); before.State != table.PathUp || v.State != table.PathUp || len(x.changes) != 1 {
			t.Fatalf("%s, then %s: %v", before.State, v.State, x.changes)
		}
		x.stallAll()
		x.setRefuse(errRefused)
		time.Sleep(timeOfSilence)
		synctest.Wait()
		if v := x.path.View(); v.State != table.PathDown {
			t.Fatalf("a warm path that says nothing for %s is %s", timeOfSilence, v.State)
		}
	})
}

func TestColdPathTakesThreeSlowBeatsToBeDead(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.path.Heat(Cold)
		time.Sleep(3 * time.Second)
		x.stallAll()
		x.setRefuse(errRefused)
		time.Sleep(timeOfSilence)
		synctest.Wait()
		if v := x.path.View(); v.State != table.PathUp {
			t.Fatalf("after %s it is %s", timeOfSilence, v.State)
		}
		time.Sleep(4 * time.Second)
		synctest.Wait()
		if v := x.path.View(); v.State != table.PathDown {
			t.Fatalf("after three slow beats it is %s", v.State)
		}
	})
}

func TestUnusedPathBeatsSlowlyAndTheFirstStreamWarmsIt(t *testing.T) {
	inBubble(t, func(x *fabric) {
		time.Sleep(DefaultPathConfig().ActiveFor + 10*time.Second)
		if got := x.path.pace(); got != prober.Idle {
			t.Fatalf("nobody uses the path and its pace is %d", got)
		}
		s, _ := x.open(newSink())
		if got := x.path.pace(); got != prober.Fast {
			t.Fatalf("with a stream on it, its pace is %d", got)
		}
		time.Sleep(time.Minute) // a long stream keeps it warm
		x.stallAll()
		x.setRefuse(errRefused)
		time.Sleep(timeOfSilence)
		synctest.Wait()
		if v := x.path.View(); v.State != table.PathDown || s.t.Err() == nil {
			t.Fatalf("a path in use that is silent for %s is %s", timeOfSilence, v.State)
		}
	})
}
