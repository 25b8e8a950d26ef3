package routing_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func TestTrafficThatIsOnItsWayBackGoesOnUnderTheNextLeader(t *testing.T) {
	f := spilling(func(r *federation.Rules) { r.Spill.Ramp, r.Spill.Dwell = 10*time.Second, 5*time.Second })
	r := new(routing.Router)
	look := func(after time.Duration, when string, east, west uint16) {
		t.Helper()
		f.now += after
		r.Update(f.in, routing.News{All: true}, f.now)
		f.result.Table = r.Table()
		f.want(t, when, east, west)
	}
	succeed := func() {
		r = new(routing.Router)
		r.Adopt(f.result.Table.Unsettled(), f.now)
	}
	look(0, "all ready", 1000, 0)
	look(time.Minute, "at rest", 1000, 0)
	if got := f.result.Table.Unsettled(); got != nil {
		t.Errorf("at rest a gateway tells of %v", got)
	}
	f.ready("us-east", 0, 10)
	look(time.Second, "hard loss", 0, 1000)
	f.ready("us-east", 10, 10)
	look(time.Second, "home is ready again", 0, 1000)
	if d := cmp.Diff(table.Unsettled{port: {"us-west": 1000}}, f.result.Table.Unsettled()); d != "" {
		t.Error(d)
	}
	succeed()
	look(0, "a new leader, while home has to prove itself", 0, 1000)
	look(4900*time.Millisecond, "before the dwell time is over", 0, 1000)
	look(100*time.Millisecond, "the first step back", 100, 900)
	succeed()
	look(0, "a new leader in the middle of a ramp", 100, 900)
}
