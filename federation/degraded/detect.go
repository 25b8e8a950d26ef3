package degraded

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// detect starts a comparison if the newest calls are worse than usual, and else learns from the older ones.
func (c *class) detect(now time.Duration) {
	g := c.group
	if c.backoff.review(now, c.calls); c.target.refusals.part == 1 || c.follow(now) || c.failsProbation(now) {
		return
	}
	onset, found := c.findDegradation(now)
	if !found && c.change.since != 0 {
		if c.change.since == now {
			c.learn(onset, now)
		}
		return
	}
	if !found {
		c.learn(max(min(c.learnUntil(now), c.recentFailure(now)), now-memory/2), now)
		return
	}
	c.learn(onset, now)
	// The calls of another cluster's comparison may be picked for being bad.
	compared := !c.firstChoice && slices.ContainsFunc(g.untrusted, func(o *class) bool { return o.write == c.write && o.state == Suspected })
	if !g.policy.Off && !compared && g.mayDegrade(c.target) && (c.hasOthers() || len(g.targets) == 1) {
		c.suspect(now, onset, c.baseline.limit())
	}
}

// findDegradation tests the newest calls against the baseline, and then against what a baseline may have.
func (c *class) findDegradation(now time.Duration) (onset time.Duration, found bool) {
	g := c.group
	if g.cautious() {
		return c.findCautiously(now)
	}
	objectives, backingOff := g.policy.Objectives, c.backoff.tolerated != nil
	c.strict = c.strict && backingOff
	if onset, found = c.findOnset(now, g.lateAfter(c.reference().limit()), g.triggers()); found {
		c.strict = false
		return onset, true
	}
	if backingOff || c.baseline.confirmed && objectives == (federation.Objectives{}) {
		return 0, false
	}
	c.strict = true
	onset, c.strict = c.findOnset(now, cmp.Or(objectives.LatencyP99, defaultLimit), g.triggers()&^statuses)
	return onset, c.strict
}

// reference is the baseline that the newest calls are tested against.
func (c *class) reference() *baseline {
	if c.backoff.tolerated != nil {
		return c.backoff.tolerated
	}
	return c.baseline
}

// learnUntil is when the newest calls begin that are not learned yet, so that a degradation shows first. They are half as
// many as the baseline has.
func (c *class) learnUntil(now time.Duration) time.Duration {
	calls, n := c.log.since(c.learned), min(max(int(c.reference().all)/2, minSample), maxCalls/2)
	for i := len(calls) - 1; i >= 0; i-- {
		if _, o := calls[i].at(now); o != pending {
			if n--; n == 0 {
				return min(calls[i].began, now-minSpan)
			}
		}
	}
	return c.learned
}

// learn adds the calls before a time to the baseline, up to the first that still waits.
func (c *class) learn(until, now time.Duration) {
	for _, call := range c.log.since(c.learned) {
		waited, o := call.at(now)
		if call.began >= until || o == pending {
			return
		}
		if call.excused > 0 { // a baseline that is too fast would make the target seem slow afterwards
			waited = max(waited, call.took-call.unused)
		}
		if c.reference().add(waited, o); c.backoff.maybeWorkload {
			c.baseline.add(waited, o)
		}
		if call.idle {
			c.baseline.idle++
		}
		c.learned = call.began + 1
	}
}

// follow moves a class without a comparison if the other has moved, and its own calls are wrong too. A rare class would
// otherwise stay for long in a cluster that is down.
func (c *class) follow(now time.Duration) bool {
	s := c.sibling()
	if s.part < 1 || c.backoff.veto.Cluster != "" || len(c.tried) > 0 {
		return false
	}
	var t tally
	onset := max(s.onset, c.learned)
	t.add(c.log.since(onset), now, s.limit)
	n, same := c.expectation(s.limit), s.move.symptoms
	r := t.showing(same)
	asBad := r.exceeds(n.showing(same)) >= likely && r.share() >= s.move.found.showing(same).share()/2
	brieflySlow := t.showing(same&^slowness).bad == 0 && r.bad < few
	own := c.count(c.log.since(onset), now, same)
	down := own.bad >= few && min(own.share(), s.move.found.showing(same).share()) >= nearlyAll
	if !asBad || brieflySlow || c.group.cautious() && !down {
		return false
	}
	if c.state == Trusted {
		c.suspect(now, onset, c.group.lateAfter(max(s.limit, c.baseline.limit())))
	}
	for _, o := range s.excluded {
		c.excluded = append(c.excluded, o.sibling())
	}
	for _, o := range s.tried {
		c.tried = append(c.tried, o.sibling())
	}
	c.leave(now, same)
	return true
}
