package drill

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
)

// The reasons of a run that has come to its end.
const (
	ReasonObjectivesMet = "ObjectivesMet"
	ReasonChecksPassed  = "ChecksPassed"
	ReasonStandbyFails  = "StandbyFails"
	ReasonNotSteady     = "NotSteady"
	ReasonNotBack       = "NotBack" // traffic, or what has failed itself
	ReasonRecovery      = "RecoveryTooSlow"
	ReasonErrors        = "TooManyErrors"
	ReasonLatency       = "LatencyTooHigh"
	ReasonNotMeasured   = "NotMeasured"
)

// Judge says whether a run that was not cut short has met its objectives, and which
// reading has missed which. Readings come from gateways, so one that lacks the fault, or
// its end, proves nothing and is a miss; so is one whose connections still went in the end to what
// should have been dead.
func Judge(s federation.DrillSpec, dead []federation.ClusterName, readings []federation.DrillReading) (phase federation.DrillPhase, reason, message string) {
	if len(readings) == 0 {
		return federation.DrillFailed, ReasonNotMeasured, "no gateway has reported measurements"
	}
	if flaw := standbyFlaw(readings, destination.Allowed(s.Objectives.Errors), clearly); flaw != "" {
		return federation.DrillFailed, ReasonStandbyFails, flaw
	}
	for _, r := range readings {
		if reason, message := miss(s, dead, r); reason != "" {
			return federation.DrillFailed, reason, fmt.Sprintf("clients in %s of %s: %s", r.Client, r.Service, message)
		}
	}
	sum := Sum(readings)
	text := fmt.Sprintf("%d of %d %s failed", sum.Failed, sum.Connections, Unit(s))
	if sum.Recovery > 0 { // a soft fault needs none
		text = fmt.Sprintf("recovered within %s; %s", sum.Recovery.Round(time.Millisecond), text)
	}
	text += evidenceText(s, readings)
	for _, r := range readings {
		if r.Failback == 0 {
			return federation.DrillPassed, ReasonObjectivesMet, fmt.Sprintf("%s; traffic from %s to %s had not finished failing back", text, r.Client, r.Service)
		}
	}
	return federation.DrillPassed, ReasonObjectivesMet, text
}

func miss(s federation.DrillSpec, dead []federation.ClusterName, r federation.DrillReading) (reason, message string) {
	o, all, unit := s.Objectives, uint64(r.Connections), Unit(s)
	failed, made := uint64(r.Failed)+uint64(r.FailbackFailed), all+uint64(r.FailbackFailed)
	// What is slower or smaller is still home: nobody has to leave it for good.
	steady := r.Steady > 0 || s.Fault.Kind.Soft() && o.Recovery == 0
	switch flaw := cmp.Or(worseAnswers(r, destination.Allowed(s.Objectives.Errors), clearly), failedCheck(r)); {
	case flaw != "":
		return ReasonStandbyFails, flaw
	case !r.Injected:
		return ReasonNotMeasured, "the fault was not injected, or the measuring gateway did not report: see the gateways' logs"
	case !r.Lifted || all == 0:
		return ReasonNotMeasured, "the measuring gateway stopped reporting before the drill ended"
	case !steady:
		return ReasonNotSteady, unit + " did not go straight to a healthy cluster before the fault ended"
	case slices.Contains(dead, r.To) && s.Fault.Kind.Brownout():
		return ReasonNotSteady, fmt.Sprintf("requests went back to %s before the fault ended", r.To)
	case slices.Contains(dead, r.To):
		return ReasonNotMeasured, fmt.Sprintf("new connections still went to %s: the fault had no effect there", r.To)
	case o.Recovery > 0 && r.Steady > o.Recovery:
		return ReasonRecovery, fmt.Sprintf("recovered after %s, want %s at most", r.Steady.Round(time.Millisecond), o.Recovery)
	case r.Failback == 0 && r.FailbackFailed > 0:
		return ReasonNotBack, fmt.Sprintf("%d %s failed after the fault's end, and traffic had not failed back at the last measurement", r.FailbackFailed, unit)
	case o.Errors.Known && failed*1000 > uint64(o.Errors.PerMille)*made:
		return ReasonErrors, fmt.Sprintf("%d of %d %s failed, want %.1f%% at most", failed, made, unit, float64(o.Errors.PerMille)/10)
	case o.Latency > 0 && r.Latency > o.Latency:
		return ReasonLatency, fmt.Sprintf("%s took %s (p99) after the recovery, want %s at most", unit, r.Latency.Round(time.Millisecond), o.Latency)
	}
	return "", ""
}

// Sum is a run's readings in one line; the phase and the names are the caller's.
func Sum(readings []federation.DrillReading) federation.DrillResult {
	var out federation.DrillResult
	for _, r := range readings {
		out.Recovery = max(out.Recovery, r.Steady)
		out.Connections += r.Connections
		out.Failed += r.Failed + r.FailbackFailed
	}
	return out
}
