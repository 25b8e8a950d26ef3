package drill

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// asked is an engine that notes what it is asked for, or refuses.
type asked struct {
	Engine
	refuses      error
	set, removed []string
	requests     []federation.Drill
}

func (a *asked) SetDrill(_ context.Context, d federation.Drill) error {
	a.set, a.requests = append(a.set, d.Run), append(a.requests, d)
	return a.refuses
}

func (a *asked) RemoveDrill(_ context.Context, name string) error {
	a.removed = append(a.removed, name)
	return nil
}

func TestWhoMayNotAuthorIsToldSo(t *testing.T) {
	for says, c := range map[string]struct {
		view   reconcile.View
		answer error
	}{
		"no author":         {view: reconcile.View{NoAuthor: true}},
		"store add-cluster": {answer: fmt.Errorf("writing: %w", policystore.ErrForbidden)},
	} {
		c.view.Configured, c.view.StoreSynced = true, true
		d := &api.FailoverDrill{}
		(&Controller{engine: &asked{refuses: c.answer}, now: time.Now}).ask(t.Context(), &c.view, d)
		got := meta.FindStatusCondition(d.Status.Conditions, api.ConditionAccepted)
		if got == nil || got.Reason != api.ReasonForbidden || !strings.Contains(got.Message, says) {
			t.Errorf("want %q, got %+v", says, got)
		}
	}
}

// Authority that comes weeks later must break nothing: whoever asked has gone home.
func TestADrillRefusedForWantOfAuthorityRunsOnlyWhenItIsAskedForAgain(t *testing.T) {
	d, e := &api.FailoverDrill{}, &asked{}
	view := &reconcile.View{Configured: true, StoreSynced: true, NoAuthor: true}
	c := &Controller{engine: e, now: time.Now}
	c.ask(t.Context(), view, d)
	view.NoAuthor = false
	if c.ask(t.Context(), view, d); len(e.set) != 0 {
		t.Errorf("it runs by itself: %v", e.set)
	}
	d.Annotations = map[string]string{api.AnnotationDrillRun: "again"}
	if c.ask(t.Context(), view, d); len(e.set) != 1 {
		t.Errorf("asked for again: %v", e.set)
	}
}

// So must what a schedule asked for in vain; its next time is another run.
func TestAScheduledRunThatWasRefusedIsNotMadeUpFor(t *testing.T) {
	d, e, now := scheduled(), &asked{}, monday
	view := &reconcile.View{Configured: true, StoreSynced: true, NoAuthor: true}
	c := &Controller{engine: e, now: func() time.Time { return now }}
	c.ask(t.Context(), view, d)
	view.NoAuthor, now = false, monday.AddDate(0, 0, 2)
	if next := c.ask(t.Context(), view, d); len(e.set) != 0 || next.RequeueAfter != 5*24*time.Hour {
		t.Errorf("it runs by itself: %v; the next one is due in %s", e.set, next.RequeueAfter)
	}
	now = monday.AddDate(0, 0, 7)
	if c.ask(t.Context(), view, d); len(e.set) != 1 {
		t.Errorf("at its next time: %v", e.set)
	}
}

// A person's word counts at once, and stands until its run has been.
func TestAScheduledDrillRunsWhenItIsAskedForBeforeItsFirstTime(t *testing.T) {
	d, e := scheduled(), &asked{}
	d.Annotations = map[string]string{api.AnnotationDrillRun: "now"}
	view := &reconcile.View{Configured: true, StoreSynced: true}
	c := &Controller{engine: e, now: func() time.Time { return monday.Add(-time.Hour) }}
	for range 3 { // the store's answer and our own status each make us look again
		c.ask(t.Context(), view, d)
		view.Drills = e.requests
	}
	if len(e.set) != 1 || len(e.removed) != 0 || d.Status.Wanted != "now" {
		t.Errorf("asked for %v, taken back %v, wanted %q", e.set, e.removed, d.Status.Wanted)
	}
}

// One that gets a schedule asks for nothing until its time, and takes back what it had asked for.
func TestNothingIsAskedForBeforeTheScheduledTime(t *testing.T) {
	d, e := scheduled(), &asked{}
	now := d.CreationTimestamp.Add(time.Hour)
	view := &reconcile.View{Configured: true, StoreSynced: true, Self: "us-west", Drills: []federation.Drill{{Origin: "us-west", Name: d.Name, Run: "old"}}}
	result := (&Controller{engine: e, now: func() time.Time { return now }}).ask(t.Context(), view, d)
	got := meta.FindStatusCondition(d.Status.Conditions, api.ConditionAccepted)
	if len(e.set) != 0 || len(e.removed) != 1 || got == nil || !strings.Contains(got.Message, "2026-03-09T10:00:00Z") || now.Add(result.RequeueAfter).Weekday() != time.Monday {
		t.Errorf("asked for %v, taken back %v, again in %s, %+v", e.set, e.removed, result.RequeueAfter, got)
	}
}

// A store that comes back hours later would cut a region off in the busiest hour.
func TestARunThatCouldNotBeAskedForIsNotMadeUpFor(t *testing.T) {
	away := errors.New("away")
	for name, outage := range map[string]func(*asked, *reconcile.View, bool){
		"it takes no write": func(e *asked, _ *reconcile.View, over bool) { e.refuses = map[bool]error{false: away}[over] },
		"it cannot be read": func(_ *asked, v *reconcile.View, over bool) { v.StoreSynced = over },
	} {
		for kind, d := range map[string]*api.FailoverDrill{"scheduled": scheduled(), "applied": {}} {
			e, now := &asked{}, monday
			view := &reconcile.View{Configured: true, StoreSynced: true}
			c := &Controller{engine: e, now: func() time.Time { return now }}
			outage(e, view, false)
			c.ask(t.Context(), view, d)
			outage(e, view, true)
			now, e.set = monday.Add(9*time.Hour), nil
			for range 2 {
				if c.ask(t.Context(), view, d); len(e.set) != 0 || !condition.Because(d.Status.Conditions, api.ConditionAccepted, api.ReasonTooLate) {
					t.Errorf("%s, %s: it runs by itself: %v, %+v", name, kind, e.set, d.Status.Conditions)
				}
			}
			d.Annotations = map[string]string{api.AnnotationDrillRun: "again"}
			if c.ask(t.Context(), view, d); len(e.set) != 1 {
				t.Errorf("%s, %s: asked for again: %v", name, kind, e.set)
			}
		}
	}
}

func TestAShortOutageOfTheStoreCostsNoRun(t *testing.T) {
	d, e, now := &api.FailoverDrill{}, &asked{refuses: errors.New("away")}, monday
	view := &reconcile.View{Configured: true, StoreSynced: true}
	c := &Controller{engine: e, now: func() time.Time { return now }}
	c.ask(t.Context(), view, d)
	e.refuses, e.set, now = nil, nil, monday.Add(missed)
	if c.ask(t.Context(), view, d); len(e.set) != 1 {
		t.Errorf("asked for %v, %+v", e.set, d.Status.Conditions)
	}
}
