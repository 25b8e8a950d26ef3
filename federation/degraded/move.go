package degraded

import "time"

// move is the state of a degraded class.
type move struct {
	// illness is the signs that it was left for. found is its calls from the onset until it was left, which stand for staying.
	illness signs
	found   tally
	left    time.Duration
	// from is when the others' calls begin that count.
	from time.Duration
	// trialShare of the calls may be trials now.
	trialShare float64
	split      split
}

// tried puts off further trials until the next review.
func (m *move) tried() bool {
	m.trialShare = 0
	return true
}

// leave sends all calls elsewhere.
func (c *class) leave(now time.Duration, illness signs) {
	c.move = &move{illness: illness, found: c.here(c.onset, now), left: now, from: c.since}
	c.rest = rest{untilCall: c.rest.untilCall, undone: c.rest.undone}
	c.begin(now)
}

// reviewHold judges the calls that have moved, and the trials.
func (c *class) reviewHold(now time.Duration) {
	m := c.move
	if m.found.open+m.found.by[pending] > 0 { // a slow call may yet turn out to hang
		m.found = tally{}
		m.found.add(c.log.calls[c.log.index(c.onset):c.log.index(m.left)], now, c.limit)
	}
	c.recallNeighbors(now)
	var there tally
	var v verdict
	for _, n := range [...]int{maxCalls, suspicious, habit} { // the first shows a small flaw, and the others a collapse
		var other string
		there, other = c.there(m.from, now, n)
		v = c.weigh(&m.found, &there)
		if m.illness |= v.cures; v.harms || v.there.bad >= nearlyAll*v.here.bad && v.there.wrong >= nearlyAll*v.here.wrong && v.there.bad*float64(there.all) >= habit/2 {
			c.retreat(now, &v, other)
			return
		}
	}
	// The worse the others do, the less a trial costs, and the more a late return does.
	if v.there.bad > minSlow*v.here.bad {
		c.lasts, c.proof = min(c.lasts, time.Duration(float64(c.cfg.HoldMin)*v.here.bad/v.there.bad)), c.cfg.Proof
	}
	if c.awaitTrials(now); c.state == OnTrial {
		c.judgeTrials(now, v.there.bad)
	}
}

// judgeTrials tests whether the trials are as the illness was, or as usual. It assumes a milder illness than was found,
// which is an estimate, and allows for a rare bad call of a cured target.
func (c *class) judgeTrials(now time.Duration, badThere float64) {
	m, n, trials := c.move, c.norm(c.limit), c.here(c.since, now)
	usual := c.usual.norm(c.limit, habit)
	s := m.illness | usual.unusual(&trials, c.group.ills(), certain)
	ill := max(m.found.showing(s).share(), minWrong)
	well := min(max(n.showing(s).share(), minWrong*ill), helpful*ill)
	ill = well + helpful*(ill-well)
	r := trials.showing(s)
	var latest tally
	latest.add(newest(c.log.since(c.since), habit/2), now, c.limit)
	switch {
	case r.favors(ill, well) >= few, latest.showing(s).bad >= few && latest.showing(s).exceeds(ratio{well * maxCalls, maxCalls}) >= certain:
		c.begin(now)
	case r.favors(well, ill) >= likely && badThere >= ill/2 && m.found.by[Served] == 0: // it was down and not overloaded, so it needs no ramp
		c.trust(now)
	case r.favors(well, ill) >= certain && badThere >= ill/2:
		c.divide(now)
	case now-c.since >= c.proof && (r.favors(well, ill) >= certain || r.all >= few*habit), c.sibling().returned > m.left && r.bad == 0 && r.all > 0:
		m.from = now
		c.comeBack(now)
	case float64(trials.open+trials.by[pending]) <= (r.all-r.bad)/2+habit*n.of[pending].share():
		m.trialShare = min(1, badThere+trialShare*min(1+r.all-r.bad, suspicious), min(1+r.all-r.bad, few)/c.pooledRate(now))
	}
}

// shift gives calls back by the ramp, unless the illness returns with them.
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
		c.divide(now)
		return
	}
	c.learned = m.from
	onset, ill := c.sickened(now, c.limit, c.group.ills())
	if !ill {
		if c.ramp(now) {
			c.trust(now)
			c.learned, c.rest.undone = m.from, 0
		}
		return
	}
	here = c.here(onset, now)
	there, _ = c.there(onset, now, maxCalls)
	switch v = c.weigh(&here, &there); {
	case v.proof(&here, &there) < likely && c.ramp(now):
		c.trust(now)
	case v.proof(&here, &there) >= likely:
		c.onset = onset
		c.leave(now, v.cures)
	}
}
