package reconcile

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

func drainOf(origin federation.ClusterName, name string, hold time.Duration, revision uint64) federation.Drain {
	return federation.Drain{ID: federation.PolicyID{Origin: origin, Name: name}, Region: "us-east", For: hold, Revision: revision}
}

// Its author may be dead: every cluster counts for itself, from when it first saw it.
func TestADrainEndsAfterItsTimeWithoutItsAuthor(t *testing.T) {
	clock, s := drainClock{}, &Spec{}
	boxed, open := drainOf("a", "boxed", time.Hour, 7), drainOf("a", "open", 0, 8)
	holds := func(now time.Duration, drains ...federation.Drain) string {
		var out []string
		for _, d := range inForceDrains(clock.hold(drains, s, now)) {
			out = append(out, d.ID.Name)
		}
		return strings.Join(out, ",")
	}
	for _, step := range []struct {
		now  time.Duration
		want string
	}{{time.Minute, "boxed,open"}, {time.Hour, "boxed,open"}, {time.Hour + time.Minute, "open"}, {1000 * time.Hour, "open"}} {
		if got := holds(step.now, boxed, open); got != step.want {
			t.Errorf("after %s: %q, want %q", step.now, got, step.want)
		}
	}
	boxed.Revision = 9 // asked for again
	if got := holds(1000*time.Hour, boxed); got != "boxed" {
		t.Errorf("a new revision: %q", got)
	}
	if holds(1000 * time.Hour); len(clock) != 0 {
		t.Errorf("what has gone is remembered: %v", clock)
	}
}

// An operator that restarts while the author is away does not begin the time anew.
func TestADrainsTimeRunsOnWhileAnOperatorRestarts(t *testing.T) {
	clock, boxed := drainClock{}, drainOf("a", "boxed", time.Hour, 7)
	seen := map[federation.PolicyID]time.Time{boxed.ID: time.Now().Add(-40 * time.Minute)}
	for now, want := range map[time.Duration]bool{time.Minute: true, 25 * time.Minute: false} {
		clock.recall([]federation.Drain{boxed}, seen, time.Now(), 0)
		if held := clock.hold([]federation.Drain{boxed}, &Spec{}, now); held[0].Holds != want {
			t.Errorf("%s after the restart: holds %t", now, held[0].Holds)
		}
	}
	seen[boxed.ID] = time.Now().Add(time.Hour) // the wall clock was put back
	clock = drainClock{}
	clock.recall([]federation.Drain{boxed}, seen, time.Now(), time.Minute)
	if held := clock.hold([]federation.Drain{boxed}, &Spec{}, 2*time.Hour); held[0].Holds {
		t.Error("a clock that was put back makes a drain longer than it is")
	}
}

func TestADrainOfAnAuthorWithoutAuthorityDoesNotHold(t *testing.T) {
	s := &Spec{Authors: []federation.ClusterName{"b"}}
	held := drainClock{}.hold([]federation.Drain{drainOf("a", "x", 0, 1), drainOf("b", "x", 0, 2)}, s, 0)
	if held[0].Holds || !strings.Contains(held[0].Why, "spec.authority") || !held[1].Holds {
		t.Errorf("%+v", held)
	}
}

func TestTooManyDrainsDoNotAllHold(t *testing.T) {
	var drains []federation.Drain
	for i := range 2 * federation.MaxDrains {
		drains = append(drains, drainOf("a", fmt.Sprint(i), 0, 1))
	}
	if n := len(inForceDrains(drainClock{}.hold(drains, &Spec{}, 0))); n != federation.MaxDrains {
		t.Errorf("%d hold", n)
	}
}

func TestAMemberThatRegistersAnotherRegionThanIsAttestedStandsNowhere(t *testing.T) {
	s := &Spec{Locations: map[federation.ClusterName]federation.Location{"a": {Region: "eu", Jurisdiction: "EU"}, "b": {Region: "eu"}, "gone": {Region: "eu"}}}
	got := s.attested(map[federation.ClusterName]federation.Member{"a": {Region: "eu"}, "b": {Region: "us"}, "c": {Region: "eu"}})
	if len(got) != 1 || got["a"].Jurisdiction != "EU" {
		t.Errorf("%v", got)
	}
}

func TestANewDrainDisplacesNoOlderOne(t *testing.T) {
	drains := []federation.Drain{drainOf("a", "newest", 0, 1000)}
	for i := range uint64(federation.MaxDrains) {
		drains = append(drains, drainOf("b", fmt.Sprintf("%03d", i), 0, 1+i))
	}
	for i, held := range (drainClock{}).hold(drains, &Spec{}, 0) {
		if held.ID != drains[i].ID || held.Holds != (i > 0) {
			t.Errorf("at %d, %s holds: %t", i, held.ID, held.Holds)
		}
	}
}
