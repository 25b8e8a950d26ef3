package degraded

import "time"

// judgeTrials tests whether the trials are as the degradation was, or as the baseline. badThere is the share of the moved
// calls that are bad.
func (c *class) judgeTrials(now time.Duration, badThere float64) {
	m, n, trials := c.move, c.expectation(c.limit), c.here(c.since, now)
	learned := c.baseline.expectation(c.limit, minSample)
	s := m.symptoms | learned.unusual(&trials, c.group.triggers(), certain)
	healthy, unhealthy := c.hypotheses(&n, s)
	var latest tally
	latest.add(newest(c.log.since(c.since), minSample/2), now, c.limit)
	var (
		r, recent       = trials.showing(s), latest.showing(s)
		good            = r.all - r.bad
		recovery        = r.favors(healthy, unhealthy)
		stillDegraded   = r.favors(unhealthy, healthy) >= few
		degradedAgain   = recent.bad >= few && recent.exceeds(ratio{healthy * maxCalls, maxCalls}) >= certain
		urgent          = badThere >= unhealthy/2
		wasDown         = m.found.by[Served] == 0 // and not overloaded, so it needs no ramp
		proven          = now-c.since >= c.proof && (recovery >= certain || r.all >= few*minSample)
		siblingReturned = c.sibling().returned > m.left && r.bad == 0 && r.all > 0
		fewWaiting      = float64(trials.open+trials.by[pending]) <= good/2+minSample*n.of[pending].share()
		// Slowness is no symptom here, so a trial that hangs shows only when it ends.
		mayHang = s&(unanswered|slowness) == unanswered && c.group.policy.FailuresOnly &&
			(float64(trials.by[pending]) > minSample*n.of[pending].share() || r.all == 0 && c.openElsewhere(now) > 0)
		// A target that is rarely asked would wait for hours if only some of its calls could be trials.
		overdue = (c.group.Replicas || c.group.policy.FailuresOnly) && now-c.since >= max(memory/2, c.proof) && r.bad == 0
	)
	switch {
	case stillDegraded, degradedAgain:
		c.eject(now)
	case mayHang:
		m.trialShare = 0
	case urgent && wasDown && recovery >= likely:
		c.trust(now)
	case urgent && recovery >= certain:
		c.startSplit(now)
	case proven, siblingReturned:
		m.from = now
		c.startRamp(now)
	case fewWaiting && overdue:
		m.trialShare = 1
	case fewWaiting:
		m.trialShare = min(1, badThere+trialShare*min(1+good, minBad), min(1+good, few)/c.pooledRate(now))
	}
}

// hypotheses are the shares of bad trials at a target that has recovered, and at one that has not. The first allows for a
// rare bad call. The second is milder than what was found, which is an estimate.
func (c *class) hypotheses(n *expectation, s signals) (healthy, unhealthy float64) {
	found := max(c.move.found.showing(s).share(), minWrong)
	healthy = min(max(n.showing(s).share(), minWrong*found), helpful*found)
	return healthy, healthy + helpful*(found-healthy)
}
