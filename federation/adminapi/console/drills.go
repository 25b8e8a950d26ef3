package console

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// drillSummary is the last run of a drill, in the list of all.
type drillSummary struct {
	Name  string                `json:"name"`
	Phase federation.DrillPhase `json:"phase"`
	Began time.Time             `json:"began"`
}

// drillReport is the last run of a drill as the policy store has it, so any cluster shows every drill.
// Its durations are in nanoseconds.
type drillReport struct {
	federation.DrillRun
	Sum federation.DrillResult `json:"sum"`
	// Unit names what was measured, in the plural.
	Unit string `json:"unit"`
}

// drillRecovery is the recovery time that the report of a run states; 0 is none, or a run that is forgotten.
func drillRecovery(last federation.DrillRun, run string) time.Duration {
	if last = drill.Proven(last); last.Run == run {
		return drill.Sum(last.Readings).Recovery
	}
	if i := slices.IndexFunc(last.History, func(h federation.DrillResult) bool { return h.Run == run }); i >= 0 {
		return last.History[i].Recovery
	}
	return 0
}

// drillEvents has one event for each run that the store remembers, at its start.
func drillEvents(v *reconcile.View) (out []event) {
	for _, name := range slices.Sorted(maps.Keys(v.DrillRuns)) {
		run := drill.Proven(v.DrillRuns[name])
		out = append(out, drillEvent(name, run.Phase, run.Began, run.Message))
		for _, h := range run.History {
			if h.Run != run.Run {
				out = append(out, drillEvent(name, h.Phase, h.Began, fmt.Sprintf("%s; %d of %d probes failed", h.Reason, h.Failed, h.Connections)))
			}
		}
	}
	return out
}

func drillEvent(name string, phase federation.DrillPhase, began time.Time, detail string) event {
	e, state := event{At: began, Kind: kindDrill, Tone: toneInfo, Detail: detail, Drill: name}, "was "+strings.ToLower(string(phase))
	switch {
	case phase.Active():
		state = "is running"
	case phase == federation.DrillPassed:
		e.Tone, state = toneGood, "passed"
	case phase == federation.DrillFailed:
		e.Tone, state = toneBad, "failed"
	case phase != federation.DrillSimulated:
		e.Tone = toneWarn
	}
	e.Title = "Drill " + name + " " + state
	return e
}
