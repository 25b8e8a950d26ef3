package drill

import (
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
)

const minRise, clearly, surely = destination.MinRise, destination.Clearly, destination.Surely

func sumAnswers(r federation.DrillReading, include func(federation.DrillAnswers) bool) (sum destination.Answers) {
	for _, a := range r.Answers {
		if include(a) {
			sum = sum.Plus(destination.Answers{All: a.Counts, Writes: a.Writes, Late: a.Late})
		}
	}
	return sum
}

// usualAnswers is what a reading's callers get without the fault: before it or, if they hardly called then, from the target after it.
func usualAnswers(r federation.DrillReading) destination.Answers {
	before := sumAnswers(r, func(a federation.DrillAnswers) bool { return a.Phase == federation.DrillBaseline })
	return sumAnswers(r, func(a federation.DrillAnswers) bool {
		return a.Phase == federation.DrillBaseline || before.All.Total() < enough && a.Phase == federation.DrillRestoring && !a.Standby
	})
}

// worseAnswers describes a standby at which a class of bad or unusual answers has grown by more than a share, or returns "".
func worseAnswers(r federation.DrillReading, rise, proof float64) string {
	for _, at := range r.Answers {
		switch worse := worseAt(r, at, rise, proof); {
		case worse.Text == "":
		case at.Hung:
			return fmt.Sprintf("the standby %s has left most real calls without an answer", at.Cluster)
		default:
			return fmt.Sprintf("at the standby %s, %s without the fault", at.Cluster, worse.Text)
		}
	}
	return ""
}

// worseAt compares one of a reading's answers with the usual ones, if they are a standby's.
func worseAt(r federation.DrillReading, at federation.DrillAnswers, rise, proof float64) destination.Rise {
	if !at.Standby || at.Phase == federation.DrillBaseline {
		return destination.Rise{}
	}
	if at.Hung && rise < 1 {
		return destination.Rise{Text: "most real calls got no answer", Share: 1}
	}
	// Calls stay at the standby for a while after the fault, and slow ones end only then.
	got := sumAnswers(r, func(a federation.DrillAnswers) bool {
		return a.Cluster == at.Cluster && (a.Phase == federation.DrillInjected || a.Phase == at.Phase)
	})
	return got.Above(usualAnswers(r), rise, proof)
}

// calledStandby says whether enough real calls have moved to be compared. Those that a standby has served all along show no failover.
func calledStandby(s federation.DrillSpec, r federation.DrillReading) bool {
	during := sumAnswers(r, func(a federation.DrillAnswers) bool { return a.Standby && a.Phase == federation.DrillInjected })
	atTarget := sumAnswers(r, func(a federation.DrillAnswers) bool { return !a.Standby && a.Phase != federation.DrillInjected })
	stays := s.Target.Gateway != "" || s.Target.ControlPlane != ""
	return min(during.Read(), usualAnswers(r).Read()) >= destination.FewAnswers && (stays || atTarget.Read() > 0)
}
