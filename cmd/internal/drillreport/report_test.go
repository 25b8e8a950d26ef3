package drillreport

import (
	"encoding/xml"
	"errors"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

func aDrill() *api.FailoverDrill {
	region, full := api.RegionName("us-east"), int32(120)
	began := metav1.Time{Time: time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)}
	d := &api.FailoverDrill{Spec: api.FailoverDrillSpec{Target: api.DrillTarget{Region: &region}, Fault: api.DrillFault{Type: "BlackHole"}, Duration: &metav1.Duration{Duration: 20 * time.Second}}}
	d.Name = "region-us-east"
	d.Status = api.FailoverDrillStatus{
		Run: "abc-1", Phase: "Passed", Reason: "ObjectivesMet", Message: "recovered within 790ms", StartTime: &began, Coordinator: "us-west",
		Recovery: "790ms", Connections: 1000,
		Readings: []api.DrillReading{{Client: "eu-west", Service: "shop/checkout:80", From: "us-east", To: "us-west", DetectedUS: 230_000, SteadyUS: 790_400,
			Connections: 1000, Before: []int64{0, 3}, During: []int64{0, 1, 3}}},
		Loads:   []api.DrillLoad{{Cluster: "us-west", Service: "shop/checkout:80", Percent: &full}},
		History: []api.DrillResult{{Run: "abc", StartTime: began, Phase: "Failed", Reason: "NotSteady", Connections: 10, Failed: 1}},
	}
	return d
}

func TestDrillReportIsOfWhatRanAndNotOfTheSpecSince(t *testing.T) {
	d, region := aDrill(), api.RegionName("eu-west")
	d.Status.Rehearsed = &api.DrillRehearsal{Target: api.DrillTarget{Region: &region}, Fault: api.DrillFault{Type: "Refuse"}, Duration: metav1.Duration{Duration: time.Minute}}
	if got := Markdown(d, ""); !strings.Contains(got, "| region eu-west |") || !strings.Contains(got, "| Refuse for 1m0s |") {
		t.Error(got)
	}
}

func TestDrillReportsSayWhatWasMeasured(t *testing.T) {
	d := aDrill()
	asJSON, jsonErr := JSON(d)
	asJUnit, junitErr := JUnit(d)
	if err := errors.Join(jsonErr, junitErr); err != nil {
		t.Fatal(err)
	}
	reports := map[string]string{"md": Markdown(d, "p.svg"), "json": asJSON, "junit": asJUnit, "svg": SVG(d)}
	for format, want := range map[string][]string{
		"md": {"# Drill region-us-east: Passed", "| eu-west | shop/checkout:80 | us-east → us-west | 230 ms | – |", "**790 ms**",
			"over its capacity at shop/checkout:80: 120%", "![How long new connections took](p.svg)", "Failed: NotSteady | – | 1 of 10"},
		"json":  {`"steadyUS": 790400`, `"region": "us-east"`},
		"junit": {`tests="2" failures="0"`, `time="0.790"`},
		"svg":   {"before the fault (3)", "during it (4, and 0 failed)", "</svg>"},
	} {
		for _, part := range want {
			if !strings.Contains(reports[format], part) {
				t.Errorf("%s lacks %q:\n%s", format, part, reports[format])
			}
		}
		if format == "svg" || format == "junit" {
			if err := xml.Unmarshal([]byte(reports[format]), new(struct{})); err != nil {
				t.Errorf("%s is no XML: %v", format, err)
			}
		}
	}
}

func TestJUnitTellsFailuresAndRefusals(t *testing.T) {
	for _, c := range []struct {
		phase  string
		steady int64
		want   string
	}{
		{"Failed", 790_400, `failures="1" skipped="0"`}, {"Failed", 0, `failures="2" skipped="0"`}, {"Aborted", 790_400, `failures="1" skipped="0"`},
		{"Refused", 0, `failures="0" skipped="2"`}, // in its baseline
		{"Passed", 0, `failures="0" skipped="0"`},  // of a loss, from which nobody has to move
	} {
		d := aDrill()
		d.Status.Phase, d.Status.Readings[0].SteadyUS = c.phase, c.steady
		if got, err := JUnit(d); err != nil || !strings.Contains(got, c.want) {
			t.Errorf("%+v: %v\n%s", c, err, got)
		}
	}
}

func TestJUnitNamesTheServiceThatMissedAnObjective(t *testing.T) {
	within := &metav1.Duration{Duration: time.Second}
	for want, edit := range map[string]func(*api.DrillReading){
		"2 of 1001 new connections failed": func(r *api.DrillReading) { r.Failed, r.FailbackFailed = 1, 1 },
		"recovered after 1001 ms":          func(r *api.DrillReading) { r.SteadyUS = 1_001_000 },
		"took 1002 ms after the recovery":  func(r *api.DrillReading) { r.LatencyUS = 1_002_000 },
		`failures="1"`:                     func(*api.DrillReading) {}, // the drill's own
	} {
		d := aDrill()
		d.Status.Phase, d.Spec.Objectives = "Failed", api.DrillObjectives{MaxErrorRate: "0.1%", RecoveryTime: within, Latency: within}
		edit(&d.Status.Readings[0])
		if got, err := JUnit(d); err != nil || !strings.Contains(got, want) {
			t.Errorf("want %s: %v\n%s", want, err, got)
		}
	}
}

func TestJUnitFailsTheServiceWhoseStandbyFailed(t *testing.T) {
	for failed, want := range map[bool]string{false: `failures="1"`, true: `failures="2"`} {
		d := aDrill()
		d.Status.Phase, d.Status.Reason, d.Status.Readings[0].StandbyFailed = "Failed", "StandbyFails", failed
		if got, err := JUnit(d); err != nil || !strings.Contains(got, want) {
			t.Errorf("want %s: %v\n%s", want, err, got)
		}
	}
}

func TestAReportMarksWhatWasMissedAndWhoDidNotRecover(t *testing.T) {
	d := aDrill()
	d.Spec.Objectives = api.DrillObjectives{RecoveryTime: &metav1.Duration{Duration: 2 * time.Second}, MaxErrorRate: "1%"}
	d.Status.Recovery, d.Status.MissedObjectives, d.Status.History[0].NotRecovered = "not recovered: eu-west", []string{"recoveryTime"}, "us-west"
	got := Markdown(d, "")
	for _, want := range []string{"| recovery | not recovered: eu-west |", "recovery within 2s (**missed**); at most 1% of the new connections fail |", "NotSteady | not recovered: us-west |"} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q:\n%s", want, got)
		}
	}
}

func TestJUnitFailsADrillThatCouldMeasureNothing(t *testing.T) {
	d := aDrill()
	d.Status.Phase, d.Status.Reason, d.Status.Readings = "Refused", "NotMeasured", nil
	if got, err := JUnit(d); err != nil || !strings.Contains(got, `failures="1" skipped="0"`) {
		t.Errorf("%v\n%s", err, got)
	}
}
