package main

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

// targetText is what fails, in words.
func targetText(t api.DrillTarget) string {
	text := ""
	switch {
	case t.Region != nil:
		text = "region " + string(*t.Region)
	case t.Cluster != nil && t.Gateway != nil:
		text = "gateway " + *t.Gateway + " of " + string(*t.Cluster)
	case t.Cluster != nil:
		text = "cluster " + string(*t.Cluster)
	case t.Link != nil:
		text = "link " + string(t.Link.From) + " to " + string(t.Link.To)
	}
	if t.ControlPlane != nil {
		text = *t.ControlPlane + " of the operators in " + text
	}
	if t.Service != nil {
		text = "service " + t.Service.Namespace + "/" + t.Service.Name + " in " + text
	}
	return text
}

// meansText names the means of a fault, and says what each does.
func meansText(all []string) string {
	does := map[federation.FaultMeans]string{
		federation.MeansSocketFilter: " (the kernel drops segments by a socket filter)",
		federation.MeansMinTTL:       " (the kernel drops segments by their TTL)",
		federation.MeansHeldBytes:    " (what arrives is acknowledged but not read)",
		federation.MeansInProcess:    " (connections are reset, refused or delayed)",
	}
	var out []string
	for _, means := range all {
		out = append(out, means+does[federation.FaultMeans(means)])
	}
	return strings.Join(out, ", ")
}

// micros is a time as a reading has it; what has not happened is "–".
func micros(us int64) string {
	if us == 0 {
		return "–"
	}
	return fmt.Sprintf("%d ms", max(1, (us+500)/1000))
}

// rehearsed is what the last run was; an operator of an earlier version tells the spec alone.
func rehearsed(d *api.FailoverDrill) api.DrillRehearsal {
	if r := d.Status.Rehearsed; r != nil {
		return *r
	}
	return api.DrillRehearsal{Target: d.Spec.Target, Fault: d.Spec.Fault, Duration: *d.Spec.Duration, Objectives: d.Spec.Objectives}
}

// drillMarkdown is a report for people. plot is the file of the plot; empty is none.
func drillMarkdown(d *api.FailoverDrill, plot string) string {
	s := d.Status
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("# Drill %s: %s\n", d.Name, s.Phase)
	line("%s: %s.\n", s.Reason, s.Message)
	line("| | |\n|---|---|")
	line("| what failed | %s |", targetText(rehearsed(d).Target))
	line("| how | %s for %s |", rehearsed(d).Fault.Type, rehearsed(d).Duration.Duration)
	if len(s.Means) > 0 {
		line("| means | %s |", meansText(s.Means))
	}
	if s.StartTime != nil {
		line("| when | %s, coordinated by %s |", s.StartTime.UTC().Format(time.RFC3339), s.Coordinator)
	}
	line("| objectives | %s |", objectives(rehearsed(d).Objectives))
	line("| new connections during the fault | %d, of which %d failed |", s.Connections, s.Failed)
	line("| recovery | %s |\n", cmp.Or(s.Recovery, "–"))
	if len(s.Readings) > 0 {
		line("Times count from when the fault was there, on each client gateway's own clock.\n")
		line("| clients in | service | served by | detected | decided | active | first success | steady | connections | failed | slow | then p99 | failback | failed |")
		line("|---|---|---|---|---|---|---|---|---|---|---|---|---|---|")
	}
	for _, r := range s.Readings {
		line("| %s | %s | %s → %s | %s | %s | %s | %s | **%s** | %d | %d | %d | %s | %s | %d |", r.Client, r.Service, cmp.Or(r.From, "–"), cmp.Or(r.To, "–"),
			micros(r.DetectedUS), micros(r.DecidedUS), micros(r.ActiveUS), micros(r.FirstSuccessUS), micros(r.SteadyUS), r.Connections, r.Failed, r.Slow,
			micros(r.LatencyUS), micros(r.FailbackUS), r.FailbackFailed)
	}
	for _, l := range s.Loads {
		switch {
		case l.Percent == nil:
			line("\n%s took over %s; how full it was is not known.", l.Cluster, l.Service)
		case *l.Percent > 100:
			line("\n**%s was over its capacity at %s: %d%%.**", l.Cluster, l.Service, *l.Percent)
		default:
			line("\n%s took over %s, and was at most %d%% full.", l.Cluster, l.Service, *l.Percent)
		}
	}
	if plot != "" {
		line("\n![How long new connections took](%s)", plot)
	}
	trend(line, s)
	return b.String()
}

// trend lists the runs, the newest first.
func trend(line func(string, ...any), s api.FailoverDrillStatus) {
	if len(s.History) == 0 {
		return
	}
	line("\n## Earlier runs\n\n| started | outcome | recovery | failed |\n|---|---|---|---|")
	for _, h := range s.History {
		line("| %s | %s: %s | %s | %d of %d |", h.StartTime.UTC().Format(time.RFC3339), h.Phase, h.Reason, micros(h.RecoveryUS), h.Failed, h.Connections)
	}
}

func objectives(o api.DrillObjectives) string {
	var out []string
	if o.RecoveryTime != nil {
		out = append(out, "recovery within "+o.RecoveryTime.Duration.String())
	}
	if o.MaxErrorRate != "" {
		out = append(out, "at most "+o.MaxErrorRate+" of the new connections fail")
	}
	if o.Latency != nil {
		out = append(out, "new connections within "+o.Latency.Duration.String()+" afterwards")
	}
	return cmp.Or(strings.Join(out, "; "), "none")
}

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

// drillJUnit is a report for build servers: the drill as one case, and one for each
// service that clients of a cluster called.
func drillJUnit(d *api.FailoverDrill) (string, error) {
	s := d.Status
	whole := junitCase{Class: "failoverdrill", Name: d.Name, Time: "0"}
	message := &junitMessage{s.Reason + ": " + s.Message}
	suite := junitSuite{Name: "failoverdrill/" + d.Name}
	switch s.Phase {
	case "Passed", "Simulated":
	case "Refused":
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
		case whole.Failure != nil: // one that has passed may have some of it
			if text := guilt(r, rehearsed(d)); text != "" {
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

// guilt is what a reading has of a failed drill; empty is nothing.
func guilt(r api.DrillReading, s api.DrillRehearsal) string {
	o := s.Objectives
	failed, made := r.Failed+r.FailbackFailed, r.Connections+r.FailbackFailed
	allowed, _ := strconv.ParseFloat(strings.TrimSuffix(o.MaxErrorRate, "%"), 64) // validated; none is 0
	within := func(us int64, bound *metav1.Duration) bool { return bound == nil || us <= bound.Microseconds() }
	switch {
	case r.SteadyUS == 0 && (o.RecoveryTime != nil || !federation.FaultKind(s.Fault.Type).Soft()):
		return "new connections did not become steady"
	case 100*float64(failed) > allowed*float64(made):
		return fmt.Sprintf("%d of %d new connections failed", failed, made)
	case !within(r.SteadyUS, o.RecoveryTime):
		return "recovered after " + micros(r.SteadyUS)
	case !within(r.LatencyUS, o.Latency):
		return "new connections took " + micros(r.LatencyUS) + " after the recovery"
	}
	return ""
}
