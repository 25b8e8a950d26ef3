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
	return judge(s, dead, readings, nil)
}

func judge(s federation.DrillSpec, dead []federation.ClusterName, readings []federation.DrillReading, more summaries) (phase federation.DrillPhase, reason, message string) {
	if len(readings) == 0 {
		return federation.DrillFailed, ReasonNotMeasured, "no gateway has reported measurements"
	}
	if flaw := standbyFlaw(readings, destination.Allowed(s.Objectives.Errors), clearly); flaw != "" {
		return federation.DrillFailed, ReasonStandbyFails, flaw
	}
	for _, r := range readings {
		why, text := miss(s, dead, r)
		if why != "" && (reason == "" || reason == ReasonNotMeasured && why != ReasonNotMeasured) { // a gap must not hide a failure
			reason, message = why, fmt.Sprintf("clients in %s of %s: %s", r.Client, r.Service, text)
		}
	}
	if reason != "" {
		return federation.DrillFailed, reason, message
	}
	sum := more.sum(readings)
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
	o, unit, missed := s.Objectives, Unit(s), missedObjectives(s, dead, r)
	failed, made := probes(r)
	switch flaw := cmp.Or(worseAnswers(r, destination.Allowed(s.Objectives.Errors), clearly), failedCheck(r)); {
	case flaw != "":
		return ReasonStandbyFails, flaw
	case !r.Injected:
		return ReasonNotMeasured, "the fault was not injected, or the measuring gateway did not report: see the gateways' logs"
	case !r.Lifted || r.Connections == 0:
		return ReasonNotMeasured, "the measuring gateway stopped reporting before the drill ended"
	case !recovered(s, dead, r) && r.Steady == 0:
		return ReasonNotSteady, unit + " did not go straight to a healthy cluster before the fault ended"
	case !recovered(s, dead, r):
		return ReasonNotSteady, fmt.Sprintf("requests went back to %s before the fault ended", r.To)
	case slices.Contains(dead, r.To):
		return ReasonNotMeasured, fmt.Sprintf("new connections still went to %s: the fault had no effect there", r.To)
	case slices.Contains(missed, federation.ObjectiveRecoveryTime):
		return ReasonRecovery, fmt.Sprintf("recovered after %s, want %s at most", r.Steady.Round(time.Millisecond), o.Recovery)
	case r.Failback == 0 && r.FailbackFailed > 0:
		return ReasonNotBack, fmt.Sprintf("%d %s failed after the fault's end, and traffic had not failed back at the last measurement", r.FailbackFailed, unit)
	case slices.Contains(missed, federation.ObjectiveMaxErrorRate):
		return ReasonErrors, fmt.Sprintf("%d of %d %s failed, want %.1f%% at most", failed, made, unit, float64(o.Errors.PerMille)/10)
	case slices.Contains(missed, federation.ObjectiveLatency):
		return ReasonLatency, fmt.Sprintf("%s took %s (p99) after the recovery, want %s at most", unit, r.Latency.Round(time.Millisecond), o.Latency)
	}
	return "", ""
}

// recovered says whether a reading's traffic became steady where it should. What is only slower or smaller need not be left.
func recovered(s federation.DrillSpec, dead []federation.ClusterName, r federation.DrillReading) bool {
	steady := r.Steady > 0 || s.Fault.Kind.Soft() && s.Objectives.Recovery == 0
	return steady && (!s.Fault.Kind.Brownout() || !slices.Contains(dead, r.To))
}

// missedObjectives are all that a reading has missed. Traffic that has not recovered has no latency after its recovery either.
func missedObjectives(s federation.DrillSpec, dead []federation.ClusterName, r federation.DrillReading) (missed []federation.DrillObjective) {
	o, lost := s.Objectives, !recovered(s, dead, r)
	if lost || o.Recovery > 0 && r.Steady > o.Recovery {
		missed = append(missed, federation.ObjectiveRecoveryTime)
	}
	if failed, made := probes(r); o.Errors.Known && failed*1000 > uint64(o.Errors.PerMille)*made {
		missed = append(missed, federation.ObjectiveMaxErrorRate)
	}
	if o.Latency > 0 && (lost || r.Latency > o.Latency) {
		missed = append(missed, federation.ObjectiveLatency)
	}
	return missed
}

// probes counts those that the objective on errors is about.
func probes(r federation.DrillReading) (failed, made uint64) {
	return uint64(r.Failed) + uint64(r.FailbackFailed), uint64(r.Connections) + uint64(r.FailbackFailed)
}
