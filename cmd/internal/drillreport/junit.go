package drillreport

import (
	"encoding/xml"
	"fmt"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
)

type junitSuite struct {
	XMLName  xml.Name    `xml:"testsuite"`
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Class   string        `xml:"classname,attr"`
	Name    string        `xml:"name,attr"`
	Time    string        `xml:"time,attr"` // seconds: the recovery, 0 if there is none
	Failure *junitMessage `xml:"failure,omitempty"`
	Skipped *junitMessage `xml:"skipped,omitempty"`
}

type junitMessage struct {
	Message string `xml:"message,attr"`
}

// JUnit is a report for build servers: the drill as one case, and one for each
// service that clients of a cluster called.
func JUnit(d *api.FailoverDrill) (string, error) {
	s := d.Status
	whole := junitCase{Class: "failoverdrill", Name: d.Name, Time: "0"}
	message := &junitMessage{s.Reason + ": " + s.Message}
	suite := junitSuite{Name: "failoverdrill/" + d.Name}
	switch {
	case s.Phase == "Passed", s.Phase == "Simulated":
	case s.Phase == "Refused" && s.Reason != drill.ReasonNotMeasured: // build servers count a skipped case as a success
		whole.Skipped, suite.Skipped = message, 1
	default:
		whole.Failure, suite.Failures = message, 1
	}
	for _, r := range s.Readings {
		one := junitCase{Class: "failoverdrill." + d.Name, Name: r.Client + " to " + r.Service, Time: fmt.Sprintf("%.3f", float64(r.SteadyUS)/1e6)}
		switch {
		case whole.Skipped != nil:
			one.Skipped = message
			suite.Skipped++
		case s.Reason == drill.ReasonStandbyFails:
			if r.StandbyFailed {
				one.Failure = message
				suite.Failures++
			}
		case whole.Failure != nil: // a drill can pass although one reading missed an objective
			if text := missedObjective(r, rehearsed(d), Unit(d)); text != "" {
				one.Failure = &junitMessage{text}
				suite.Failures++
			}
		}
		suite.Cases = append(suite.Cases, one)
	}
	suite.Cases = append([]junitCase{whole}, suite.Cases...)
	suite.Tests = len(suite.Cases)
	out, err := xml.MarshalIndent(suite, "", "  ")
	return xml.Header + string(out) + "\n", err
}

// missedObjective returns the objective that a reading missed, or "".
func missedObjective(r api.DrillReading, s api.DrillRehearsal, unit string) string {
	o := s.Objectives
	failed, made := r.Failed+r.FailbackFailed, r.Connections+r.FailbackFailed
	allowed, _ := strconv.ParseFloat(strings.TrimSuffix(o.MaxErrorRate, "%"), 64) // validated; none is 0
	within := func(us int64, bound *metav1.Duration) bool { return bound == nil || us <= bound.Microseconds() }
	switch {
	case r.SteadyUS == 0 && (o.RecoveryTime != nil || !federation.FaultKind(s.Fault.Type).Soft()):
		return unit + " did not become steady"
	case 100*float64(failed) > allowed*float64(made):
		return fmt.Sprintf("%d of %d %s failed", failed, made, unit)
	case !within(r.SteadyUS, o.RecoveryTime):
		return "recovered after " + micros(r.SteadyUS)
	case !within(r.LatencyUS, o.Latency):
		return unit + " took " + micros(r.LatencyUS) + " after the recovery"
	}
	return ""
}
