package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
)

// judgeTrials decides from the trial calls whether the target is held again, gets its calls back, or needs more trials.
func (m *move) judgeTrials(q *evaluation, now time.Duration) decision {
	t := m.readTrials(q, now)
	urgent := m.badThere >= t.unhealthy/2 // the moved calls suffer too
	wasDown := m.found.By[Served] == 0    // a target that was down, and not overloaded, needs no ramp
	switch {
	case t.stillDegraded(), t.degradedAgain():
		return decision{action: holdAgain}
	case t.mayHang(q, now):
		m.trialShare = 0
	case urgent && wasDown && t.recovery() >= likely:
		return decision{action: trust}
	case urgent && t.recovery() >= certain:
		return decision{action: searchSplit}
	case t.passed(q, now, m.left):
		return decision{action: ramp}
	case !t.fewWaiting(): // the open trials must end first
	case t.overdue(q, now):
		m.trialShare = 1
	default:
		m.trialShare = min(1, m.badThere+trialShare*min(1+t.good(), minBad), min(1+t.good(), few)/q.pooledRate(now))
	}
	return decision{}
}

// trialResults describes the calls of a class since it went OnTrial.
type trialResults struct {
	calls sample.Tally
	// symptoms are those that caused the move, and any new ones of the trials.
	symptoms signals
	// total counts the trials with a symptom among all trials, and recent among the latest ones.
	total, recent stat.Ratio
	// healthy and unhealthy are the expected shares of bad trials with and without a recovery.
	healthy, unhealthy float64
	// slowShare is the share of slow calls in the baseline.
	slowShare float64
}

func (m *move) readTrials(q *evaluation, now time.Duration) (t trialResults) {
	expected, learned := q.expectation(q.limit), q.baseline.Expectation(q.limit, minSample)
	t.calls = q.here(q.since, now)
	t.symptoms = m.symptoms | learned.Unusual(&t.calls, q.group.rules.triggers, certain)
	t.healthy, t.unhealthy = m.hypotheses(&expected, t.symptoms)
	t.slowShare = expected.Of[pending].Share()
	var latest sample.Tally
	latest.Add(sample.Newest(q.log.Since(q.since), minSample/2), now, q.limit)
	t.total, t.recent = t.calls.Showing(t.symptoms), latest.Showing(t.symptoms)
	return t
}

func (t *trialResults) good() float64 { return t.total.All - t.total.Bad }

// recovery is the evidence that the target has recovered, on the scale of the G-test.
func (t *trialResults) recovery() float64 { return t.total.Favors(t.healthy, t.unhealthy) }

func (t *trialResults) stillDegraded() bool { return t.total.Favors(t.unhealthy, t.healthy) >= few }

// degradedAgain tests only the latest trials, because many earlier successes would hide a relapse.
func (t *trialResults) degradedAgain() bool {
	return t.recent.Bad >= few && t.recent.Exceeds(stat.Exactly(t.healthy)) >= certain
}

// fewWaiting is true if few trials are unanswered, compared with the good ones and with the baseline.
func (t *trialResults) fewWaiting() bool {
	return float64(t.calls.Open+t.calls.By[pending]) <= t.good()/2+minSample*t.slowShare
}

// mayHang is true if trials are waiting at a target that hung before. Where slowness is no symptom, a hanging
// trial counts as bad only when it ends.
func (t *trialResults) mayHang(q *evaluation, now time.Duration) bool {
	hangShowsLate := q.group.rules.failuresOnly && t.symptoms&(unanswered|slowness) == unanswered
	waiting := float64(t.calls.By[pending]) > minSample*t.slowShare
	waitingAtOtherGateways := t.total.All == 0 && q.openElsewhere(now) > 0
	return hangShowsLate && (waiting || waitingAtOtherGateways)
}

// passed is true if enough trials were good for long enough. Once the target's other class has returned, a
// single good trial suffices, provided that none was bad.
func (t *trialResults) passed(q *evaluation, now, left time.Duration) bool {
	enough := t.recovery() >= certain || t.total.All >= few*minSample
	proven := enough && now-q.since >= q.proof
	allGood := t.total.Bad == 0 && t.total.All > 0
	siblingReturned := q.sibling().returned > left
	return proven || siblingReturned && allGood
}

// overdue is true if every call should now be a trial. A rarely called target would otherwise stay OnTrial for hours.
func (t *trialResults) overdue(q *evaluation, now time.Duration) bool {
	applies := q.group.Replicas || q.group.rules.failuresOnly
	return applies && now-q.since >= max(memory/2, q.proof) && t.total.Bad == 0
}

// hypotheses are the shares of bad trials at a target that has recovered, and at one that has not. The first allows for a
// rare bad call. The second is milder than what was found, which is an estimate.
func (m *move) hypotheses(n *sample.Expectation, s signals) (healthy, unhealthy float64) {
	found := max(m.found.Showing(s).Share(), minWrong)
	healthy = min(max(n.Showing(s).Share(), minWrong*found), helpful*found)
	return healthy, healthy + helpful*(found-healthy)
}
