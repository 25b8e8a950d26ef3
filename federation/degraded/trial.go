package degraded

import "time"

// judgeTrials decides from the trial calls whether the target is held again, gets its calls back, or needs more trials.
// badThere is the share of the moved calls that are bad.
func (c *class) judgeTrials(now time.Duration, badThere float64) {
	m, t := c.move, c.readTrials(now)
	urgent := badThere >= t.unhealthy/2 // the moved calls suffer too
	wasDown := m.found.by[Served] == 0  // a target that was down, and not overloaded, needs no ramp
	switch {
	case t.stillDegraded(), t.degradedAgain():
		c.eject(now)
	case c.trialsMayHang(now, &t):
		m.trialShare = 0
	case urgent && wasDown && t.recovery() >= likely:
		c.trust(now)
	case urgent && t.recovery() >= certain:
		c.startSplit(now)
	case c.passedTrials(now, &t):
		m.from = now
		c.startRamp(now)
	case !t.fewWaiting(): // the open trials must end first
	case c.trialsOverdue(now, &t):
		m.trialShare = 1
	default:
		m.trialShare = min(1, badThere+trialShare*min(1+t.good(), minBad), min(1+t.good(), few)/c.pooledRate(now))
	}
}

// trialResults describes the calls of a class since it went OnTrial.
type trialResults struct {
	calls tally
	// symptoms are those that caused the move, and any new ones of the trials.
	symptoms signals
	// total counts the trials with a symptom among all trials, and recent among the latest ones.
	total, recent ratio
	// healthy and unhealthy are the expected shares of bad trials with and without a recovery.
	healthy, unhealthy float64
	// slowShare is the share of slow calls in the baseline.
	slowShare float64
}

func (c *class) readTrials(now time.Duration) (t trialResults) {
	expected, learned := c.expectation(c.limit), c.baseline.expectation(c.limit, minSample)
	t.calls = c.here(c.since, now)
	t.symptoms = c.move.symptoms | learned.unusual(&t.calls, c.group.triggers(), certain)
	t.healthy, t.unhealthy = c.hypotheses(&expected, t.symptoms)
	t.slowShare = expected.of[pending].share()
	var latest tally
	latest.add(newest(c.log.since(c.since), minSample/2), now, c.limit)
	t.total, t.recent = t.calls.showing(t.symptoms), latest.showing(t.symptoms)
	return t
}

func (t *trialResults) good() float64 { return t.total.all - t.total.bad }

// recovery is the evidence that the target has recovered, on the scale of the G-test.
func (t *trialResults) recovery() float64 { return t.total.favors(t.healthy, t.unhealthy) }

func (t *trialResults) stillDegraded() bool { return t.total.favors(t.unhealthy, t.healthy) >= few }

// degradedAgain tests only the latest trials, because many earlier successes would hide a relapse.
func (t *trialResults) degradedAgain() bool {
	return t.recent.bad >= few && t.recent.exceeds(ratio{t.healthy * maxCalls, maxCalls}) >= certain
}

// fewWaiting is true if few trials are unanswered, compared with the good ones and with the baseline.
func (t *trialResults) fewWaiting() bool {
	return float64(t.calls.open+t.calls.by[pending]) <= t.good()/2+minSample*t.slowShare
}

// trialsMayHang is true if trials are waiting at a target that hung before. Where slowness is no symptom, a hanging
// trial counts as bad only when it ends.
func (c *class) trialsMayHang(now time.Duration, t *trialResults) bool {
	hangShowsLate := c.group.policy.FailuresOnly && t.symptoms&(unanswered|slowness) == unanswered
	waiting := float64(t.calls.by[pending]) > minSample*t.slowShare
	waitingAtOtherGateways := t.total.all == 0 && c.openElsewhere(now) > 0
	return hangShowsLate && (waiting || waitingAtOtherGateways)
}

// passedTrials is true if enough trials were good for long enough. Once the target's other class has returned, a
// single good trial suffices, provided that none was bad.
func (c *class) passedTrials(now time.Duration, t *trialResults) bool {
	enough := t.recovery() >= certain || t.total.all >= few*minSample
	proven := enough && now-c.since >= c.proof
	allGood := t.total.bad == 0 && t.total.all > 0
	siblingReturned := c.sibling().returned > c.move.left
	return proven || siblingReturned && allGood
}

// trialsOverdue is true if every call should now be a trial. A rarely called target would otherwise stay OnTrial for hours.
func (c *class) trialsOverdue(now time.Duration, t *trialResults) bool {
	applies := c.group.Replicas || c.group.policy.FailuresOnly
	return applies && now-c.since >= max(memory/2, c.proof) && t.total.bad == 0
}

// hypotheses are the shares of bad trials at a target that has recovered, and at one that has not. The first allows for a
// rare bad call. The second is milder than what was found, which is an estimate.
func (c *class) hypotheses(n *expectation, s signals) (healthy, unhealthy float64) {
	found := max(c.move.found.showing(s).share(), minWrong)
	healthy = min(max(n.showing(s).share(), minWrong*found), helpful*found)
	return healthy, healthy + helpful*(found-healthy)
}
