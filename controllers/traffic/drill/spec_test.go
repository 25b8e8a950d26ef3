package drill

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

func TestSpecIsPublishedAsItIsWritten(t *testing.T) {
	region, half := api.RegionName("us-east"), int32(50)
	got, err := Spec(api.FailoverDrillSpec{
		Target:     api.DrillTarget{Region: &region, Service: &api.DrillService{Namespace: "shop", Name: "cart"}},
		Fault:      api.DrillFault{Type: "Loss", Percent: &half},
		Duration:   &metav1.Duration{Duration: time.Minute},
		Objectives: api.DrillObjectives{RecoveryTime: &metav1.Duration{Duration: time.Second}, MaxErrorRate: "0%"},
		Guards:     api.DrillGuards{MaxErrorRate: "0.5%", BlastRadius: 34, MaxConcurrent: 2, QuietHours: []api.DrillQuietHours{{From: "22:30", To: "06:00"}}},
	})
	want := federation.DrillSpec{
		Target:     federation.DrillTarget{Region: "us-east", Service: federation.ServiceName{Namespace: "shop", Name: "cart"}},
		Fault:      federation.Fault{Kind: federation.FaultLoss, Part: 500},
		Duration:   time.Minute,
		Objectives: federation.DrillObjectives{Recovery: time.Second, Errors: federation.Measure{Known: true}},
		Guards: federation.DrillGuards{
			MaxErrors: federation.Measure{Known: true, PerMille: 5}, BlastRadius: 34, Concurrent: 2, Quiet: []federation.QuietHours{{From: 1350, To: 360}},
		},
	}
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}

// A drill that breaks nothing would go into the trend as a failure that was rehearsed.
func TestAFaultThatBreaksNothingIsRefused(t *testing.T) {
	for kind, percent := range map[string]int32{"Loss": 0, "Capacity": 100} {
		other := 100 - percent
		if _, err := Spec(api.FailoverDrillSpec{Fault: api.DrillFault{Type: kind, Percent: &percent}}); err == nil {
			t.Errorf("%s of %d%% is taken", kind, percent)
		}
		if _, err := Spec(api.FailoverDrillSpec{Fault: api.DrillFault{Type: kind, Percent: &other}}); err != nil {
			t.Error(err)
		}
	}
}

// wanted is the run that a look at the drill would ask for; the drill stays as it is.
func wanted(spec federation.DrillSpec, d *api.FailoverDrill) string {
	d = d.DeepCopy()
	choose(spec, d, federation.DrillRun{})
	return d.Status.Wanted
}

// scheduled is a drill at ten each Monday, created on the Monday before.
func scheduled() *api.FailoverDrill {
	d := &api.FailoverDrill{Spec: api.FailoverDrillSpec{Schedule: "0 10 * * 1"}}
	d.CreationTimestamp = metav1.Time{Time: time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)}
	return d
}

func TestEachTimeOfTheScheduleIsOneRun(t *testing.T) {
	d := scheduled()
	monday := time.Date(2026, 3, 9, 10, 0, 0, 0, time.UTC)
	if next, err := due(d, monday.Add(-time.Minute)); err != nil || next != time.Minute || d.Status.ScheduledFor != nil {
		t.Errorf("a minute before: next in %s, %v, %v", next, err, d.Status.ScheduledFor)
	}
	first := wanted(federation.DrillSpec{}, d)
	if _, err := due(d, monday.Add(time.Second)); err != nil || d.Status.ScheduledFor == nil || !d.Status.ScheduledFor.Equal(&metav1.Time{Time: monday}) {
		t.Fatalf("at its time: %v, %v", err, d.Status.ScheduledFor)
	}
	second := wanted(federation.DrillSpec{}, d)
	if _, err := due(d, monday.Add(2*time.Minute)); err != nil || second == first || wanted(federation.DrillSpec{}, d) != second {
		t.Errorf("runs %s, %s, %s; want one more", first, second, wanted(federation.DrillSpec{}, d))
	}
}

func TestScheduledDrillRunsNeitherWhenItIsAppliedNorWhenItIsEdited(t *testing.T) {
	d := scheduled()
	if run := wanted(federation.DrillSpec{Duration: time.Minute}, d); run != "" {
		t.Errorf("%q is wanted before its time", run)
	}
	_, _ = due(d, time.Date(2026, 3, 9, 10, 0, 0, 0, time.UTC))
	was := wanted(federation.DrillSpec{Duration: time.Minute}, d)
	if now := wanted(federation.DrillSpec{Duration: time.Hour}, d); now != was || was != "20260309T1000" {
		t.Errorf("%q became %q because another duration is written", was, now)
	}
	if d.Annotations = map[string]string{api.AnnotationDrillRun: "now"}; wanted(federation.DrillSpec{}, d) == was {
		t.Error("a person's word asks for nothing")
	}
}

// Names are in the store: one that changes with a version of Causeway would repeat every drill
// at the upgrade.
func TestRunOfASpecHasTheNameItAlwaysHad(t *testing.T) {
	spec := federation.DrillSpec{
		Target: federation.DrillTarget{Region: "us-east"}, Fault: federation.Fault{Kind: federation.FaultBlackHole}, Duration: 20 * time.Second,
	}
	if got := wanted(spec, &api.FailoverDrill{}); got != "171e8013" {
		t.Errorf("got %s", got)
	}
}

func TestNodeClockMovedRepeatsNoRunAndCatchesUpOnNone(t *testing.T) {
	d := scheduled()
	monday := time.Date(2026, 3, 9, 10, 0, 0, 0, time.UTC)
	_, _ = due(d, monday)
	was := wanted(federation.DrillSpec{}, d)
	for name, now := range map[string]time.Time{
		"set back a minute, and over the time again": monday.Add(30 * time.Second),
		"set back a week":                  monday.AddDate(0, 0, -7),
		"set forward over several Mondays": monday.AddDate(0, 0, 24),
	} {
		if _, err := due(d, now); err != nil || wanted(federation.DrillSpec{}, d) != was {
			t.Errorf("%s: %v, another run is wanted: %v", name, err, d.Status.ScheduledFor)
		}
	}
}

func TestSchedulesThatNeverComeAreTold(t *testing.T) {
	for schedule, says := range map[string]string{"0 10 30 2 *": "never", "0 25 * * *": "spec.schedule"} {
		d := scheduled()
		d.Spec.Schedule = schedule
		if _, err := due(d, time.Now()); err == nil || !strings.Contains(err.Error(), says) && !strings.Contains(err.Error(), "no day that ever comes") {
			t.Errorf("%s: %v", schedule, err)
		}
	}
}

func TestClustersThatAskTheSameNameTheSameRun(t *testing.T) {
	a, b := &api.FailoverDrill{}, &api.FailoverDrill{}
	a.Generation, b.Generation, b.UID = 3, 1, "other"
	spec := federation.DrillSpec{Duration: time.Minute}
	if wanted(spec, a) != wanted(spec, b) {
		t.Error("one spec gives two runs")
	}
	if a.Annotations = map[string]string{api.AnnotationDrillRun: "x1"}; wanted(spec, a) == wanted(spec, b) {
		t.Error("a person's word asks for nothing")
	}
	if a.Annotations[api.AnnotationDrillRun] = "no/key"; wanted(spec, a) != wanted(spec, b) {
		t.Error("a word that cannot be part of a name is taken")
	}
}
