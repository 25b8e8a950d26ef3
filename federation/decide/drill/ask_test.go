package drill

import (
	"fmt"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestWhatHasRunIsNotWantedAgain(t *testing.T) {
	last := federation.DrillRun{Run: "x-2", Owner: "a", History: []federation.DrillResult{{Run: "x-1"}, {Run: "x"}}}
	for _, c := range []struct {
		origin federation.ClusterName
		run    string
		done   bool
	}{
		{"a", "x-2", true},
		{"a", "x", true},    // it has taken its word back
		{"a", "x-1", false}, // it has said it once more
		{"a", "y", false},
		{"b", "x", true}, // it has stood there since
		{"b", "x-1", true},
		{"b", "x-3", false},
	} {
		if got := Done(federation.Drill{Origin: c.origin, Run: c.run}, last); got != c.done {
			t.Errorf("%s of %s: %t", c.run, c.origin, got)
		}
	}
}

// Two clusters have the same drill from one repository; a person runs it in either.
func TestDrillsRunForAPersonsWordInAnyClusterAndForNothingElse(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", nil)
	r.ask("region", "c", nil)
	ran := func(run string) {
		t.Helper()
		r.tick(40)
		r.want("region", federation.DrillPassed, ReasonObjectivesMet)
		if got := r.in.Runs["region"].Run; got != run {
			t.Fatalf("%q has run last, want %q", got, run)
		}
	}
	ran("1")
	r.in.Drills[0].Run = "1-word"
	ran("1-word")
	r.in.Drills[1].Run = "1-other" // not the owner's
	ran("1-other")
	r.in.Drills = r.in.Drills[:1]
	ran("1-other")
	for n := range federation.MaxDrillHistory + 1 { // a's request stays known for as long as it stands
		r.ask("region", "c", nil).Run = fmt.Sprint("again", n)
		ran(fmt.Sprint("again", n))
		r.in.Drills = r.in.Drills[:1]
	}
	ran(fmt.Sprint("again", federation.MaxDrillHistory))
}

// The next coordinator may let others ask than this one.
func TestARunIsRememberedWhileAnybodyAsksForIt(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", nil)
	r.tick(10)
	r.in.Standing, r.in.Drills = r.in.Drills, nil
	r.step()
	r.want("region", federation.DrillAborted, ReasonForbidden)
	r.in.Drills = r.in.Standing
	r.tick(5)
	r.want("region", federation.DrillAborted, ReasonForbidden)
	r.in.Standing, r.in.Drills = nil, nil
	if r.step(); len(r.in.Runs) != 0 {
		t.Errorf("still there: %+v", r.in.Runs)
	}
}

// Stored drills may repeat a person's word at each scheduled time.
func TestAWordThatWasHeardDoesNotDoubleTheScheduledRun(t *testing.T) {
	r := newRig(t)
	for _, origin := range []federation.ClusterName{"a", "c"} {
		r.ask("region", origin, func(d *federation.Drill) { d.Run = "T0-word" })
	}
	r.tick(40)
	r.in.Drills[0].Run, r.in.Drills[1].Run = "T1-word", "T1"
	r.tick(80)
	r.want("region", federation.DrillPassed, ReasonObjectivesMet)
	if got := r.in.Runs["region"]; got.Run != "T1-word" || len(got.History) != 1 {
		t.Errorf("%q has run last, after %+v", got.Run, got.History)
	}
}

// The store was restored from before the run, or is a new one.
func TestARunThatTheStoreHasForgottenIsNotRepeated(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", func(d *federation.Drill) { d.Ended = d.Run })
	r.ask("region", "c", nil) // it knows less, and asks for the same
	if r.tick(5); r.in.Pending() || len(r.in.Runs) != 0 {
		t.Errorf("pending %t, runs %+v", r.in.Pending(), r.in.Runs)
	}
	r.in.Drills[0].Run = "2"
	r.step()
	r.want("region", federation.DrillBaseline, ReasonBeginsAfter)
}
