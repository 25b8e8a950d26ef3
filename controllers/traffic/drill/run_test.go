package drill

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

var (
	monday    = time.Date(2026, 3, 9, 10, 0, 0, 0, time.UTC)
	rehearses = api.FailoverDrillSpec{Fault: api.DrillFault{Type: "Refuse"}}
)

// desk is a drill's object, the controller that looks at it, and a store in which each run that
// is asked for passes at once, unless it has been.
type desk struct {
	t    *testing.T
	d    *api.FailoverDrill
	now  time.Time
	view reconcile.View
	ran  []string
}

func newDesk(t *testing.T) *desk {
	k := &desk{t: t, d: &api.FailoverDrill{Spec: rehearses}, now: monday.Add(-time.Hour)}
	k.d.Name, k.d.CreationTimestamp = "region", metav1.Time{Time: monday.AddDate(0, 0, -7)}
	k.view = reconcile.View{Configured: true, StoreSynced: true, Self: "a", DrillRuns: map[string]federation.DrillRun{}}
	return k
}

// look reconciles, lets the federation do what is asked, and reconciles again. It wants these
// runs, and no others, to have been since the last look.
func (k *desk) look(want ...string) {
	k.t.Helper()
	k.ran = nil
	for range 3 {
		e := &asked{}
		(&Controller{engine: e, now: func() time.Time { return k.now }}).ask(k.t.Context(), &k.view, k.d)
		show(k.d, &k.view)
		if len(e.removed) > 0 {
			k.view.Drills, k.view.DrillRuns = nil, map[string]federation.DrillRun{}
		}
		for _, r := range e.requests {
			k.view.Drills = []federation.Drill{r}
			k.serve(r)
		}
	}
	if len(k.ran) != len(want) || len(want) == 1 && k.ran[0] != want[0] {
		k.t.Errorf("ran %q, want %q; %+v", k.ran, want, k.d.Status)
	}
}

func (k *desk) serve(r federation.Drill) {
	last := k.view.DrillRuns[r.Name]
	if drill.Done(r, last) || r.Abort == r.Run {
		return
	}
	k.ran = append(k.ran, r.Run)
	history := append([]federation.DrillResult{{Run: last.Run}}, last.History...)
	k.view.DrillRuns = map[string]federation.DrillRun{r.Name: {
		Name: r.Name, Run: r.Run, Owner: r.Origin, DrillSpec: r.DrillSpec, Phase: federation.DrillPassed, Reason: "ObjectivesMet", History: history,
	}}
}

func (k *desk) say(word string) { k.d.Annotations = map[string]string{api.AnnotationDrillRun: word} }

func (k *desk) passed() metav1.ConditionStatus {
	return meta.FindStatusCondition(k.d.Status.Conditions, api.ConditionPassed).Status
}

const base = "77a17b03" // of what rehearses says

func TestAPersonsWordCountsOnce(t *testing.T) {
	k := newDesk(t)
	k.look(base)
	k.say("w")
	k.look(base + "-w")
	k.d.Spec.Schedule = "0 10 * * 1"
	k.look() // nothing before its time, and the word was heard
	k.now = monday
	k.look("20260309T1000")
	k.now = monday.AddDate(0, 0, 7)
	k.look("20260316T1000")
	k.say("v")
	k.look("20260316T1000-v")
}

// A stored status may lack the word that was heard.
func TestAWordHeardByAnEarlierVersionIsNotHeardAgain(t *testing.T) {
	k := newDesk(t)
	k.d.Spec.Schedule, k.now = "0 10 * * 1", monday
	k.say("w")
	k.d.Status.Wanted, k.d.Status.ScheduledFor = "20260302T1000-w", &metav1.Time{Time: monday.AddDate(0, 0, -7)}
	k.look("20260309T1000")
}

func TestAScheduleThatIsAddedOrRemovedRunsNothingAndForgetsNothing(t *testing.T) {
	k := newDesk(t)
	k.look(base)
	k.d.Spec.Schedule = "0 10 * * 1"
	k.look()
	if k.view.DrillRuns["region"].Run != base {
		t.Error("the last run is forgotten")
	}
	k.now = monday
	k.look("20260309T1000")
	k.d.Spec.Schedule = ""
	k.look()
	if k.passed() != metav1.ConditionTrue {
		t.Errorf("what has passed is %s now", k.passed())
	}
	k.d.Spec.Fault.Type = "BlackHole"
	k.look("912cd8f2")
	k.d.Spec.Fault.Type = "Refuse"
	k.look(base) // its author wants it once more
}

func TestAScheduleThatComesBackDoesNotRepeatItsLastTime(t *testing.T) {
	k := newDesk(t)
	k.d.Spec.Schedule, k.now = "0 10 * * 1", monday
	k.look("20260309T1000")
	k.d.Spec.Schedule, k.d.Spec.Fault.Type = "", "BlackHole"
	k.d.Generation++
	k.look("912cd8f2")
	k.d.Spec.Schedule, k.now = "0 10 * * 1", monday.AddDate(0, 0, 2)
	k.d.Generation++
	k.look()
	k.now = monday.AddDate(0, 0, 7)
	k.look("20260316T1000")
}

func TestARestoredAPIServerRepeatsNoRun(t *testing.T) {
	k := newDesk(t)
	k.d.Spec.Schedule, k.now = "0 10 * * 1", monday
	k.look("20260309T1000")
	backup := k.d.DeepCopy()
	k.now = monday.AddDate(0, 0, 7)
	k.look("20260316T1000")
	k.d, k.now = backup, k.now.Add(4*time.Hour)
	k.look()

	k = newDesk(t)
	k.look(base)
	backup = k.d.DeepCopy()
	k.d.Spec.Fault.Type = "BlackHole"
	k.look("912cd8f2")
	k.d = backup
	k.look()
}

func TestAPolicyStoreThatForgotTheRunDoesNotRepeatIt(t *testing.T) {
	k := newDesk(t)
	k.look(base)
	k.view.DrillRuns, k.view.Drills = nil, nil
	k.look()
	if k.passed() != metav1.ConditionTrue {
		t.Errorf("what has passed is %s now", k.passed())
	}
}

func TestOnlyWhatHasRunIsPassed(t *testing.T) {
	k := newDesk(t)
	k.d.Spec.Schedule, k.now = "0 10 * * 1", monday
	k.look("20260309T1000")
	k.d.Spec.Fault.Type = "BlackHole"
	k.look()
	if got := k.d.Status.Rehearsed; k.passed() != metav1.ConditionUnknown || got.Fault.Type != "Refuse" {
		t.Errorf("%s, and the report speaks of %+v", k.passed(), got)
	}
}

func TestARunThatWasKeptIsNotShown(t *testing.T) {
	k := newDesk(t)
	k.look(base)
	k.view.StoreSynced = false
	for _, kept := range []federation.DrillRun{{}, {Run: base, Phase: federation.DrillInjected}} {
		k.view.DrillRuns = map[string]federation.DrillRun{"region": kept}
		if k.look(); k.passed() != metav1.ConditionTrue || k.d.Status.Phase != string(federation.DrillPassed) {
			t.Errorf("%s, %s", k.passed(), k.d.Status.Phase)
		}
	}
}

func TestAnAbortEndsOnlyTheRunThatIsUnderWay(t *testing.T) {
	k := newDesk(t)
	k.look(base)
	run := k.view.DrillRuns["region"]
	k.d.Annotations = map[string]string{api.AnnotationDrillAbort: base}
	for phase, want := range map[federation.DrillPhase]string{federation.DrillInjected: base, federation.DrillAborted: ""} {
		run.Phase = phase
		k.view.DrillRuns = map[string]federation.DrillRun{"region": run}
		if got := request(&k.view, run.DrillSpec, k.d).Abort; got != want {
			t.Errorf("%s: aborts %q, want %q", phase, got, want)
		}
	}
	k.d.Spec.Fault.Type = "BlackHole"
	k.look("912cd8f2")
	k.d.Spec.Fault.Type = "Refuse"
	k.look(base) // the annotation stands there still
}

func TestAnInvalidEditEndsTheRunThatIsUnderWay(t *testing.T) {
	for phase, want := range map[federation.DrillPhase]string{federation.DrillInjected: base, federation.DrillPassed: ""} {
		k := newDesk(t)
		k.look(base)
		run := k.view.DrillRuns["region"]
		run.Phase = phase
		k.view.DrillRuns["region"] = run
		k.d.Spec.Duration = &metav1.Duration{Duration: 2 * federation.MaxDrill}
		k.look()
		if got := k.view.Drills[0].Abort; got != want {
			t.Errorf("%s: aborts %q, want %q", phase, got, want)
		}
	}
}
