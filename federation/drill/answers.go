package drill

import (
	"fmt"
	"math"

	"github.com/causeway-mesh/causeway/federation"
)

const (
	// fewAnswers calls are the least that a comparison needs on each side.
	fewAnswers = 5
	// A class of answers has risen clearly if its share has grown by minRise, with a G-test's statistic of clearly. Chance
	// reaches that once in 4,000 tests. The guard tests every second, so it needs surely.
	minRise, clearly, surely = 0.05, 12, 18
)

// answers is a sum of DrillAnswers.
type answers struct {
	federation.AnswerCounts
	late uint32
}

func sumAnswers(r federation.DrillReading, include func(federation.DrillAnswers) bool) (sum answers) {
	for _, a := range r.Answers {
		if include(a) {
			sum = answers{sum.Plus(a.Counts), sum.late + a.Late}
		}
	}
	return sum
}

// usualAnswers is what a reading's callers get without the fault: before it or, if they hardly called then, from the target after it.
func usualAnswers(r federation.DrillReading) answers {
	before := sumAnswers(r, func(a federation.DrillAnswers) bool { return a.Phase == federation.DrillBaseline })
	return sumAnswers(r, func(a federation.DrillAnswers) bool {
		return a.Phase == federation.DrillBaseline || before.Total() < enough && a.Phase == federation.DrillRestoring && !a.Standby
	})
}

// worseAnswers describes a standby at which a class of bad or unusual answers has grown by more than a share, or returns "".
func worseAnswers(r federation.DrillReading, rise, proof float64) string {
	usual := usualAnswers(r)
	for _, at := range r.Answers {
		if !at.Standby || at.Phase == federation.DrillBaseline {
			continue
		}
		if at.Hung && rise < 1 {
			return fmt.Sprintf("the standby %s has left most real calls without an answer", at.Cluster)
		}
		// Calls stay at the standby for a while after the fault, and slow ones end only then.
		got := sumAnswers(r, func(a federation.DrillAnswers) bool {
			return a.Cluster == at.Cluster && (a.Phase == federation.DrillInjected || a.Phase == at.Phase)
		})
		if what := got.risenAbove(usual, rise, proof); what != "" {
			return fmt.Sprintf("at the standby %s, %s", at.Cluster, what)
		}
	}
	return ""
}

func (a answers) risenAbove(usual answers, rise, proof float64) string {
	all, usualAll := a.Total(), usual.Total()
	describe := func(what string, n, usualN uint32) string {
		return fmt.Sprintf("%d of %d real calls %s, against %d of %d without the fault", n, all, what, usualN, usualAll)
	}
	risen := func(n, usualN uint32) bool {
		return n >= 3 && share(n, all) > share(usualN, usualAll)+rise && gTest(n, all, usualN, usualAll) >= proof
	}
	failed := a.AnswerCounts[federation.AnswerFailed]
	if usualAll < fewAnswers && failed >= fewAnswers && share(failed, all) > max(0.5, rise) { // that is usual for no service
		return describe("failed", failed, usual.AnswerCounts[federation.AnswerFailed])
	}
	for class := federation.AnswerRedirected; class <= federation.AnswerAbandoned; class++ {
		if n, usualN := a.AnswerCounts[class], usual.AnswerCounts[class]; risen(n, usualN) {
			return describe(fate(class), n, usualN)
		}
	}
	if risen(a.late, usual.late) {
		return describe("were answered after latencyP99", a.late, usual.late)
	}
	return ""
}

func fate(class federation.AnswerClass) string {
	switch class {
	case federation.AnswerFailed:
		return "failed"
	case federation.AnswerAbandoned:
		return "were given up without an answer"
	default:
		return "got " + class.String()
	}
}

func share(n, all uint32) float64 { return float64(n) / float64(max(all, 1)) }

// gTest is the statistic for two samples having different shares.
func gTest(n, all, otherN, otherAll uint32) float64 {
	likelihood := func(n, all uint32) float64 {
		if n == 0 || n >= all {
			return 0
		}
		return float64(n)*math.Log(share(n, all)) + float64(all-n)*math.Log(1-share(n, all))
	}
	return 2 * (likelihood(n, all) + likelihood(otherN, otherAll) - likelihood(n+otherN, all+otherAll))
}

// calledStandby says whether enough real calls have moved to be compared. Those that a standby has served all along show no failover.
func calledStandby(s federation.DrillSpec, r federation.DrillReading) bool {
	read := func(a answers) uint32 { return a.Total() - a.AnswerCounts[federation.AnswerConnected] }
	during := sumAnswers(r, func(a federation.DrillAnswers) bool { return a.Standby && a.Phase == federation.DrillInjected })
	atTarget := sumAnswers(r, func(a federation.DrillAnswers) bool { return !a.Standby && a.Phase != federation.DrillInjected })
	stays := s.Target.Gateway != "" || s.Target.ControlPlane != ""
	return read(during) >= fewAnswers && read(usualAnswers(r)) >= fewAnswers && (stays || read(atTarget) > 0)
}
