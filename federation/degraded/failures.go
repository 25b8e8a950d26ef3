package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// This file narrows the rule for a policy with FailuresOnly. It decides whether a comparison may begin, and which symptoms
// may justify a move. All signals still count against the others.

// triggers are the signals that may move calls away from a target.
func (g *Group) triggers() signals {
	if !g.policy.FailuresOnly {
		return g.countedSignals()
	}
	s := failures | unanswered
	if g.policy.Objectives.LatencyP99 > 0 {
		s |= slowness
	}
	if g.Replicas {
		s |= 1 << Throttled
	}
	return s
}

// lateAfter is the limit beyond which slow calls trigger a move: the objective under FailuresOnly, or else the given one.
func (g *Group) lateAfter(limit time.Duration) time.Duration {
	if p99 := g.policy.Objectives.LatencyP99; g.policy.FailuresOnly && p99 > 0 {
		return p99
	}
	return limit
}

// cautious is true for clusters under FailuresOnly. They may differ in their data, so even one diverted call needs strong proof.
func (g *Group) cautious() bool { return g.policy.FailuresOnly && !g.Replicas }

// needsMajority is true if the class moves only when at least half of its calls fail.
func (c *class) needsMajority() bool { return c.group.cautious() && (c.write || c.group.Connections) }

// findFailures is findDegradation for a cautious group. The symptoms are zero if failures have not risen.
func (c *class) findFailures(now time.Duration) (onset time.Duration, symptoms signals) {
	c.dropUnordered(now)
	calls, limit := c.log.since(c.learned), c.group.lateAfter(noAnswer)
	n, strongest := c.failureBaseline().expectation(limit, 0), 0.0
	for _, s := range [...]signals{failures, unanswered, slowness} {
		if s&c.group.triggers() == 0 {
			continue
		}
		if at, proof := c.rise(calls, now, s, n.showing(s)); proof >= overwhelming {
			if symptoms |= s; proof > strongest {
				onset, strongest = at, proof
			}
		}
	}
	if c.backoff.tolerated != nil {
		return onset, symptoms
	}
	if symptoms != 0 { // the cluster that it is borrowed from may leave the group
		*c.baseline = *c.failureBaseline()
	}
	if c.strict = false; symptoms == 0 && len(calls) > 0 {
		onset, symptoms = calls[0].began, c.beyondCeiling(calls, now)
		c.strict = symptoms != 0
	}
	return onset, symptoms
}

// failureBaseline is the class's reference. A cluster that routing has only just begun to choose is measured against the one that
// has had most of the service's calls, or its first failures would be its baseline.
func (c *class) failureBaseline() *baseline {
	b := c.reference()
	if !c.firstChoice || c.backoff.tolerated != nil || b.all >= maxCalls/2 {
		return b
	}
	for _, t := range c.group.targets {
		if o := t.class(c.write).baseline; o.all > 2*b.all {
			b = o
		}
	}
	return b
}

// recentFailure is when the oldest of the newest calls began that has failed, or now. A cautious group's baseline waits there: a
// young one would otherwise absorb a rise before that is proven.
func (c *class) recentFailure(now time.Duration) time.Duration {
	if c.group.cautious() && c.reference().known() {
		for _, call := range newest(c.log.since(c.learned), maxCalls/2) {
			if _, o := call.at(now); (failures | unanswered).has(o) {
				return call.began
			}
		}
	}
	return now
}

// count is the calls that have one of the signals. Open calls count as good, or a slow target would seem to give only its
// quick errors. Those after the newest bad call are left out if they may yet end like it.
func (c *class) count(calls []call, now time.Duration, s signals) (r ratio) {
	limit, took := c.group.lateAfter(noAnswer), time.Duration(0)
	var newer []call
	for i := range calls {
		if waited, o := calls[i].at(now); o != Void {
			if r.all++; s.cover(o, waited > limit) {
				r.bad, newer, took = r.bad+1, calls[i+1:], waited
			}
		}
	}
	for i := range newer {
		if waited, o := newer[i].at(now); o == pending && waited <= took {
			r.all--
		}
	}
	if took < PoolEvery {
		r.all += c.openElsewhere(now)
	}
	return r
}

// rise finds the call from which on a signal most clearly exceeds its share in the baseline and in the calls before.
func (c *class) rise(calls []call, now time.Duration, s signals, before ratio) (onset time.Duration, proof float64) {
	after, limit := c.count(calls, now, s), c.group.lateAfter(noAnswer)
	for i := 0; after.bad >= few; i++ {
		waited, o := calls[i].at(now)
		if o == Void {
			continue
		}
		if s.cover(o, waited > limit) {
			risen := after.share() >= before.share()+minWrong && (helpful*after.share() >= before.share() || after.bad == after.all)
			if p := after.exceeds(before); risen && p > proof {
				onset, proof = calls[i].began, p
			}
			before.bad, after.bad = before.bad+1, after.bad-1
		}
		before.all, after.all = before.all+1, after.all-1
	}
	return onset, proof
}

// beyondCeiling returns the signals that are too frequent for any baseline: they miss an objective, or nearly all calls have them.
// A gateway that starts during an outage would otherwise learn it.
func (c *class) beyondCeiling(calls []call, now time.Duration) (symptoms signals) {
	test := func(s signals, ceiling float64) {
		if r := c.count(calls, now, s); r.bad >= minBad && r.above(ceiling) >= certain {
			symptoms |= s
		}
	}
	o := c.group.policy.Objectives
	if test(1<<Failed, maxUsualFailures); o.Availability > 0 {
		test(1<<Failed, max(minWrong, 1-float64(o.Availability)/1e6))
	}
	if o.LatencyP99 > 0 {
		test(slowness, minWrong)
	}
	switch {
	case c.baseline.confirmed: // the others close without a byte or give no answer too, so the protocol is one-way
	case c.mayBePolls(calls, now):
		test(failures, maxUsualFailures)
	default:
		test(failures|unanswered, maxUsualFailures)
	}
	return symptoms
}

// mayBePolls is true if most unanswered calls have lasted as long polls do, and the target has not been silent for longer than those.
func (c *class) mayBePolls(calls []call, now time.Duration) bool {
	var t tally
	for i := range calls {
		t.add(calls[i:i+1], now, noAnswer-1)
	}
	return 2*t.slow[Abandoned] > t.by[Abandoned] && now-max(c.target.served, c.answeredElsewhere, c.target.firstCall) < longestPoll
}

// mostFail says whether at least half of the calls fail, and from when on. The share since the onset must be clearly more
// than a large minority. A later start is picked for its failures, so it needs far stronger proof.
func (c *class) mostFail(now, onset time.Duration, symptoms signals) (from time.Duration, found bool) {
	calls := c.log.since(onset)
	r := c.count(calls, now, symptoms)
	bad := r.bad
	if now-max(c.target.served, c.answeredElsewhere) > noAnswer+noAnswer/2 { // the callers may all wait at other gateways
		bad += c.openElsewhere(now)
	}
	rareCalls := bad >= minBad && r.bad == r.all && now-onset >= noAnswer
	if rareCalls || r.share() >= half && r.above(largeMinority) >= conclusive {
		return onset, true
	}
	from, _ = c.rise(calls, now, symptoms, ratio{})
	return from, from > onset && c.count(c.log.since(from), now, symptoms).above(half) >= overwhelming
}

// hangs is true if no call since the onset has been answered, and callers wait or have only just given up. Each further call
// would cost its caller a whole timeout, and tell nothing new.
func (c *class) hangs(now time.Duration, here *tally) bool {
	if !c.group.policy.FailuresOnly || here.by[Abandoned] < few || here.by[Abandoned] < here.ended() {
		return false
	}
	current := c.openElsewhere(now) > 0
	for _, call := range c.log.since(c.onset) {
		if answers.has(call.outcome) {
			return false
		}
		current = current || call.outcome == pending || now-call.began-call.took < minSpan
	}
	return current
}

// narrow takes from a verdict what may not justify a move.
func (c *class) narrow(v *verdict, n *expectation, here, there *tally) {
	v.symptoms &= c.group.triggers()
	if v.improves &= v.symptoms; n.cost(there, v.improves).bad >= helpful*n.cost(here, v.improves).bad {
		v.improves = 0
	}
}

// mayStayAway says whether a policy that has just been set allows the class's move.
func (c *class) mayStayAway(p federation.DegradedPolicy) bool {
	if p.Off || !p.FailuresOnly {
		return !p.Off
	}
	m := c.move
	if m.symptoms &= c.group.triggers(); c.limit < p.Objectives.LatencyP99 {
		m.symptoms &^= slowness
	}
	c.limit = c.group.lateAfter(c.limit)
	return m.symptoms != 0 && (!c.needsMajority() || m.found.showing(m.symptoms).share() >= half)
}
