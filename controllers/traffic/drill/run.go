package drill

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// A run's name is its occasion, a person's word, or both with a dash between them. The occasion
// is what is rehearsed or, with a schedule, the time: clusters that ask the same give it the
// same name.

// wordPattern is what a person's word may be, for it becomes part of a run's name.
var wordPattern = regexp.MustCompile(`^[a-zA-Z0-9]{1,40}$`)

// timeLayout is how a time of the schedule is written in a run's name.
const timeLayout = "20060102T1504"

// occasion is empty before the first time of a schedule.
func occasion(spec federation.DrillSpec, d *api.FailoverDrill) string {
	switch at := d.Status.ScheduledFor; {
	case d.Spec.Schedule == "":
		data, _ := json.Marshal(spec) // a value of plain fields
		sum := sha256.Sum256(data)
		return hex.EncodeToString(sum[:4])
	case at != nil:
		return at.UTC().Format(timeLayout)
	}
	return ""
}

// listen gives a person's word if it is a new one, and notes it: each is one run.
func listen(d *api.FailoverDrill) string {
	s, word := &d.Status, d.Annotations[api.AnnotationDrillRun]
	// A stored status may lack HeardRun, and have the word in its run's name.
	heard := word == s.HeardRun || s.HeardRun == "" && (s.Wanted == word || strings.HasSuffix(s.Wanted, "-"+word))
	if !wordPattern.MatchString(word) {
		return ""
	}
	s.HeardRun = word
	if heard {
		return ""
	}
	return word
}

// choose notes in the status which run is wanted: one for each new occasion, and one for each
// new word. last is the drill's last run, as the store has it. Nothing is wanted before the
// first time of a schedule but what has been already, so that it is not forgotten.
func choose(spec federation.DrillSpec, d *api.FailoverDrill, last federation.DrillRun) {
	s := &d.Status
	if s.Run == s.Wanted && !federation.DrillPhase(s.Phase).Active() {
		s.EndedRun = s.Run
	}
	now, word := occasion(spec, d), listen(d)
	was, _, _ := strings.Cut(s.Wanted, "-")
	if now != was && predatesSchedule(d) {
		now = ""
	}
	switch {
	case word != "":
		s.Wanted = strings.TrimPrefix(now+"-"+word, "-")
	case now != "" && now != was:
		s.Wanted = now
		if d.Spec.Schedule == "" && was != "" && spec.SameAs(last.DrillSpec) {
			s.EndedRun = now // its schedule was taken away, and what is rehearsed is the same
		}
	case now == "" && s.Wanted != s.HeardRun && (last.Run == "" || !drill.Done(federation.Drill{Run: s.Wanted}, last)):
		s.Wanted = ""
	}
}

// predatesSchedule says whether the status's scheduled time had long passed when the drill was last edited. It
// then comes from an earlier schedule, and running it would inject a fault that nobody expects.
func predatesSchedule(d *api.FailoverDrill) bool {
	s := &d.Status
	return d.Spec.Schedule != "" && s.ScheduledFor != nil && s.AskedTime != nil && s.AskedTime.Sub(s.ScheduledFor.Time) > missed
}

// request is what this cluster asks of the federation. A word that ended a run stands there still
// when the same is wanted again, and must not end that, too.
func request(view *reconcile.View, spec federation.DrillSpec, d *api.FailoverDrill) federation.Drill {
	out, last := federation.Drill{Origin: view.Self, Name: d.Name, DrillSpec: spec, Run: d.Status.Wanted}, view.DrillRuns[d.Name]
	if word := d.Annotations[api.AnnotationDrillAbort]; word == last.Run && last.Phase.Active() {
		out.Abort = word
	}
	if d.Status.EndedRun == out.Run && !drill.Done(out, last) {
		out.Ended = out.Run
	}
	return out
}

// recall notes a time of the schedule that was run, or asked for, and that the status does not
// know: that of an API server that was restored from a backup would be run again else.
func recall(view *reconcile.View, d *api.FailoverDrill, now time.Time) {
	names := []string{view.DrillRuns[d.Name].Run}
	for _, own := range view.Drills {
		if own.Origin == view.Self && own.Name == d.Name {
			names = append(names, own.Run)
		}
	}
	for _, name := range names {
		name, _, _ = strings.Cut(name, "-")
		at, err := time.Parse(timeLayout, name)
		if known := d.Status.ScheduledFor; d.Spec.Schedule != "" && err == nil && !at.After(now.Add(missed)) && (known == nil || at.After(known.Time)) {
			d.Status.ScheduledFor = &metav1.Time{Time: at}
		}
	}
}

// missed is by how much a run may be late.
const missed = 5 * time.Minute

// notice notes when what is asked for was seen to have changed.
func notice(d *api.FailoverDrill, now time.Time) {
	s, word := &d.Status, d.Annotations[api.AnnotationDrillRun]
	if s.AskedTime == nil || s.AskedRun != word || s.ObservedGeneration != d.Generation {
		s.AskedTime, s.AskedRun = &metav1.Time{Time: now}, word
	}
}

// late says whether a run that was never published is older than missed: the store was away, and
// whoever asked for it has gone home.
func late(view *reconcile.View, want federation.Drill, d *api.FailoverDrill, now time.Time) bool {
	asked := d.Status.AskedTime.Time
	if at := d.Status.ScheduledFor; at != nil && at.After(asked) {
		asked = at.Time
	}
	known := slices.ContainsFunc(view.Drills, func(o federation.Drill) bool {
		return o.Origin == want.Origin && o.Name == want.Name && o.Run == want.Run
	})
	return want.Run != "" && now.Sub(asked) > missed && want.Ended == "" && !known && !drill.Done(want, view.DrillRuns[want.Name])
}

// due notes in the status the time of the schedule that has come, and says how long it is
// until the next one; 0 is never. A time is run once: one that is not later than the last
// is none, as after a clock was set back.
func due(d *api.FailoverDrill, now time.Time) (time.Duration, error) {
	if d.Spec.Schedule == "" {
		return 0, nil
	}
	schedule, err := cron.ParseStandard(d.Spec.Schedule)
	if err != nil {
		return 0, fmt.Errorf("spec.schedule %q: %w", d.Spec.Schedule, err)
	}
	now = now.UTC()
	last := d.CreationTimestamp.Time
	if at := d.Status.ScheduledFor; at != nil {
		last = at.Time
	}
	from := now.Add(-missed)
	if last.After(from) {
		from = last.UTC()
	}
	for at := schedule.Next(from); !at.IsZero() && !at.After(now); at = schedule.Next(at) {
		d.Status.ScheduledFor = &metav1.Time{Time: at}
	}
	next := schedule.Next(now)
	if next.IsZero() {
		return 0, fmt.Errorf("spec.schedule %q names no day that ever comes", d.Spec.Schedule)
	}
	d.Status.NextRun = &metav1.Time{Time: next}
	return next.Sub(now), nil
}
