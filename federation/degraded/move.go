package degraded

import "time"

// move is the state of a degraded class.
type move struct {
	// symptoms is the signals that it was left for. found is its calls from the onset until it was left, which stand for staying.
	symptoms signals
	found    tally
	left     time.Duration
	// from is when the others' calls begin that count.
	from time.Duration
	// trialShare of the calls may be trials now.
	trialShare float64
	// waited is how long the newest failing call took when the latest hold began.
	waited time.Duration
	split  split
	// pause is how long the return has waited after its latest failed step.
	pause time.Duration
	// badThere is the share of the moved calls that were bad when they were last judged.
	badThere float64
	judged   time.Duration
}

// tried puts off further trials until the next review.
func (m *move) tried() bool {
	m.trialShare = 0
	return true
}

// leave sends all calls elsewhere.
func (c *class) leave(now time.Duration, symptoms signals) {
	c.move = &move{symptoms: symptoms, found: c.here(c.onset, now), left: now, judged: now, from: c.since}
	c.backoff = backoff{untilCall: c.backoff.untilCall, takenBack: c.backoff.takenBack}
	c.eject(now)
}

// eject begins a hold, which is long enough to bound what the next trial may cost in waiting time.
func (c *class) eject(now time.Duration) {
	for _, call := range c.log.since(c.onset) {
		if waited, o := call.at(now); c.move.symptoms.cover(o, waited > c.limit) {
			c.move.waited = min(waited, noAnswer)
		}
	}
	if c.begin(now); c.group.policy.FailuresOnly {
		c.duration = max(c.duration, waitFactor*c.move.waited)
	}
}

// reviewHold judges the calls that have moved, and the trials.
func (c *class) reviewHold(now time.Duration) {
	m := c.move
	if m.found.open+m.found.by[pending] > 0 { // a slow call may yet turn out to hang
		m.found = tally{}
		m.found.add(c.log.calls[c.log.index(c.onset):c.log.index(m.left)], now, c.limit)
	}
	if g := c.group; (!g.large() || now-m.judged >= g.routineEvery()) && !c.judgeMoved(now) {
		return
	}
	if c.awaitTrials(now); c.state == OnTrial {
		c.judgeTrials(now, m.badThere)
	}
}

// judgeMoved says whether the calls that have moved stay away, and takes them back if not.
func (c *class) judgeMoved(now time.Duration) bool {
	m := c.move
	c.recallNeighbors(now)
	var there tally
	var v verdict
	for _, n := range [...]int{maxCalls, minBad, minSample} { // the first shows a small anomaly, and the others a collapse
		var other string
		there, other = c.there(m.from, now, n)
		v = c.weigh(&m.found, &there)
		m.symptoms |= v.improves
		asBad := v.there.bad >= nearlyAll*v.here.bad && v.there.wrong >= nearlyAll*v.here.wrong
		if v.harms || asBad && v.there.bad*float64(there.all) >= minSample/2 {
			c.takeBack(now, &v, other)
			return false
		}
	}
	// The worse the others do, the less a trial costs, and the more a late return does.
	if v.there.bad > minSlow*v.here.bad {
		c.duration, c.proof = min(c.duration, time.Duration(float64(c.cfg.HoldMin)*v.here.bad/v.there.bad)), min(c.cfg.Proof, c.group.dwell())
	}
	m.badThere, m.judged = v.there.bad, now
	return true
}

// shift gives calls back by the ramp, unless the degradation returns with them.
func (c *class) shift(now time.Duration) {
	m := c.move
	here := c.here(m.from, now)
	there, other := c.there(m.from, now, maxCalls)
	v := c.weigh(&here, &there)
	if m.split.step > 0 {
		c.balance(now, &v, &here, &there, other)
		return
	}
	if v.harms && here.all >= few {
		c.startSplit(now)
		return
	}
	if step, failed := c.findFailedStep(now, m.from, conclusive); failed && there.all > 0 {
		c.stepBack(now, step)
		return
	}
	c.learned = m.from
	onset, found := c.findOnset(now, c.limit, c.group.triggers())
	if !found {
		if c.ramp(now) {
			c.trust(now)
			c.learned, c.backoff.takenBack, c.probationEnds = m.from, 0, now+probation
		}
		return
	}
	here = c.here(onset, now)
	there, _ = c.there(onset, now, maxCalls)
	switch v = c.weigh(&here, &there); {
	case v.proof(&here, &there) < likely && c.ramp(now):
		c.trust(now)
		c.probationEnds = now + probation
	case v.proof(&here, &there) >= likely:
		c.onset = onset
		c.leave(now, v.improves)
	}
}
