package console

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// drillSummary is the last run of a drill, in the list of all.
type drillSummary struct {
	Name  string                `json:"name"`
	Phase federation.DrillPhase `json:"phase"`
	Began time.Time             `json:"began"`
	Label label                 `json:"label"`
}

// drillReport is the last run of a drill as the policy store has it, so any cluster shows every drill.
// Its durations are in nanoseconds.
type drillReport struct {
	federation.DrillRun
	Sum federation.DrillTotal `json:"sum"`
	// Unit names what was measured, in the plural.
	Unit string `json:"unit"`
	// Label is that of the run, and Labels has that of each phase in its history.
	Label  label                           `json:"label"`
	Labels map[federation.DrillPhase]label `json:"labels"`
	// Takeovers are the Loads, judged.
	Takeovers []drillRow `json:"takeovers"`
	// Answers are what real callers have got, in the order of time. Checks are the results of the standbys' checks.
	Answers []drillRow `json:"answers"`
	Checks  []drillRow `json:"checks"`
}

// drillRow is what a run has found of one port in one cluster. Each table uses only some fields.
type drillRow struct {
	Client  federation.ClusterName `json:"client,omitempty"`
	Service string                 `json:"service"`
	Port    string                 `json:"port"`
	Cluster federation.ClusterName `json:"cluster"`
	Label   label                  `json:"label"`
	Detail  string                 `json:"detail,omitempty"`
	Request string                 `json:"request,omitempty"`
	P50MS   float64                `json:"p50Ms,omitempty"`
	P99MS   float64                `json:"p99Ms,omitempty"`
}

func reportOf(run federation.DrillRun) *drillReport {
	run = drill.Proven(run)
	out := &drillReport{DrillRun: run, Sum: drill.Total(run), Unit: drill.Unit(run.DrillSpec), Label: drillLabel(run.Phase), Labels: map[federation.DrillPhase]label{}}
	row := func(client federation.ClusterName, port federation.ServicePort, cluster federation.ClusterName, l label) drillRow {
		return drillRow{Client: client, Service: port.Service.String(), Port: port.PortText(), Cluster: cluster, Label: l}
	}
	for _, h := range run.History {
		out.Labels[h.Phase] = drillLabel(h.Phase)
	}
	for _, l := range run.Loads {
		out.Takeovers = append(out.Takeovers, row("", l.Service, l.Cluster, loadLabel(l.Load)))
	}
	periods := []federation.DrillPhase{federation.DrillBaseline, federation.DrillInjected, federation.DrillRestoring}
	for n, when := range []string{"Before the fault", "During the fault", "After the fault"} {
		for _, r := range run.Readings {
			for _, a := range r.Answers {
				if a.Phase == periods[n] {
					one := row(r.Client, r.Service, a.Cluster, label{toneNone, when})
					one.Detail, one.P50MS, one.P99MS = countsText(a.Counts), explain.Millis(a.P50), explain.Millis(a.P99)
					out.Answers = append(out.Answers, one)
				}
			}
		}
	}
	for _, r := range run.Readings {
		for _, c := range r.Checks {
			one := row(r.Client, r.Service, c.Cluster, checkLabel(c))
			if one.Request, one.Detail = c.Check, c.Finding; c.Sent > 0 {
				one.Detail = strings.TrimSuffix(fmt.Sprintf("%d of %d failed: %s", c.Failed, c.Sent, c.Finding), ": ")
			}
			out.Checks = append(out.Checks, one)
		}
	}
	return out
}

func loadLabel(load federation.Measure) label {
	text := federation.WholePercent(float64(load.PerMille)/whole) + " of its capacity"
	switch {
	case !load.Known:
		return label{toneNone, "Not known"}
	case load.PerMille > whole:
		return label{toneBad, text}
	}
	return label{toneGood, text}
}

func checkLabel(c federation.StandbyCheck) label {
	switch {
	case c.Fails():
		return label{toneBad, "Failed"}
	case c.Pending:
		return label{toneInfo, "Pending"}
	case c.Sent == 0:
		return label{toneNone, "Not checked"}
	case c.Proves():
		return label{toneGood, "Passed"}
	}
	return label{toneNone, "Answered"}
}

// countsText is such as "2xx: 90, 401/403: 10".
func countsText(counts federation.AnswerCounts) string {
	var out []string
	for class := range federation.AnswerConnected + 1 {
		if counts[class] > 0 {
			out = append(out, fmt.Sprintf("%s: %d", class, counts[class]))
		}
	}
	return strings.Join(out, ", ")
}

// drillRecovery is the recovery time that the report of a run states; 0 is none, or a run that is forgotten.
func drillRecovery(last federation.DrillRun, run string) time.Duration {
	if last = drill.Proven(last); last.Run == run {
		return drill.Total(last).Recovery
	}
	if i := slices.IndexFunc(last.History, func(h federation.DrillResult) bool { return h.Run == run }); i >= 0 {
		return last.History[i].Recovery
	}
	return 0
}

// runID names one run of a drill.
type runID struct{ drill, run string }

// runTimes are by this replica's clock. ended is zero while the run is under way.
type runTimes struct{ began, ended time.Time }

// watchedRuns are those that this leader has seen under way. The store has no time for a run's end.
// The map is replaced, never written to.
type watchedRuns map[runID]runTimes

func (w watchedRuns) next(v *reconcile.View, now time.Time) watchedRuns {
	out := watchedRuns{}
	for name, run := range v.DrillRuns {
		keep := func(id runID, active bool) {
			times, watched := w[id]
			switch {
			case !watched && !active:
				return
			case !watched && run.Began.Before(now):
				times.began = run.Began
			case !watched: // the coordinator's clock is ahead
				times.began = now
			case !active && times.ended.IsZero():
				times.ended = now
			}
			out[id] = times
		}
		for _, h := range run.History {
			keep(runID{name, h.Run}, false)
		}
		keep(runID{name, run.Run}, run.Phase.Active())
	}
	return out
}

// drillEvents has the runs that the store remembers. A run whose end this leader has seen has its result there, after
// the events that its fault has caused. Any other has one event, at its start.
func (m moment) drillEvents() (out []event) {
	add := func(id runID, phase federation.DrillPhase, began time.Time, detail string) {
		times := m.runs[id]
		if !times.ended.IsZero() {
			out = append(out, event{At: times.began, Kind: kindDrill, Tone: toneInfo, Title: "Drill " + id.drill + " began", Drill: id.drill})
		}
		out = append(out, drillEvent(id.drill, phase, cmp.Or(times.ended, times.began, began), detail))
	}
	for _, name := range slices.Sorted(maps.Keys(m.DrillRuns)) {
		run := drill.Proven(m.DrillRuns[name])
		add(runID{name, run.Run}, run.Phase, run.Began, run.Message)
		for _, h := range run.History {
			if h.Run != run.Run {
				add(runID{name, h.Run}, h.Phase, h.Began, fmt.Sprintf("%s; %d of %d probes failed", h.Reason, h.Failed, h.Connections))
			}
		}
	}
	return out
}

func drillEvent(name string, phase federation.DrillPhase, at time.Time, detail string) event {
	l := drillLabel(phase)
	state := lowerFirst(l.Text)
	switch {
	case phase.Active():
		state = "is " + state
	case phase != federation.DrillPassed && phase != federation.DrillFailed:
		state = "was " + state
	}
	return event{At: at, Kind: kindDrill, Tone: l.Tone, Title: "Drill " + name + " " + state, Detail: detail, Drill: name}
}
