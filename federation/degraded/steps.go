package degraded

import (
	"cmp"
	"time"
)

// A return goes in steps, and each must serve as well as the others, from which its calls come. The last steps have few
// calls to show for themselves, so the test goes on for a while after them. It is the same whoever has moved the calls.

// Returning says that routing is giving the target calls back, after it had lost them.
func (t *Target) Returning(now time.Duration) {
	for i := range t.classes {
		t.classes[i].probationEnds = now + probation
	}
}

// dwell is how long trials must be good at first.
func (g *Group) dwell() time.Duration { return cmp.Or(g.policy.Dwell, g.cfg.Proof) }

// rampTime is how long a return takes if no step fails.
func (g *Group) rampTime() time.Duration { return cmp.Or(g.policy.Ramp, g.cfg.Ramp) }

// failedStep is a step of a return that fails clearly more calls than the others do, and than is usual here.
type failedStep struct {
	onset time.Duration
	// excess is the share of its calls that would not have failed elsewhere.
	excess float64
}

// findFailedStep tests the calls from a time on. It leaves an outage to the rule for leaving, which compares calls of one period.
func (c *class) findFailedStep(now, from time.Duration, needed float64) (step failedStep, found bool) {
	if c.group.Replicas || c.group.policy.Off {
		return step, false
	}
	var there ratio
	for o := range c.others() {
		r := o.count(newest(o.log.since(now-memory), maxCalls/2), now, unserved)
		there = ratio{there.bad + r.bad, there.all + r.all}
	}
	if there.all < minSample/2 {
		return step, false
	}
	expected := there
	if n := c.baseline.expectation(noAnswer, 0); c.baseline.known() && n.showing(unserved).share() >= there.share() {
		expected = n.showing(unserved)
	}
	onset, proof := c.rise(c.log.since(from), now, unserved, expected)
	if proof < needed {
		return step, false
	}
	here := c.count(c.log.since(onset), now, unserved)
	meanwhile, _ := c.there(onset, now, maxCalls)
	sharedFault := meanwhile.showing(unserved).share() >= helpful*here.share()
	return failedStep{onset, here.share() - expected.share()}, here.share() < nearlyAll && !sharedFault
}

// failsProbation takes a Trusted class a step back if it has just got its calls again, and fails more of them than the others did.
func (c *class) failsProbation(now time.Duration) bool {
	if now >= c.probationEnds || c.backoff.tolerated != nil {
		return false
	}
	step, found := c.findFailedStep(now, c.learned, overwhelming)
	if found {
		c.suspect(now, step.onset, c.group.lateAfter(c.baseline.limit()))
		c.move = &move{left: now, judged: now}
		c.stepBack(now, step)
	}
	return found
}

// stepBack keeps the calls that a step has served, less one step. The next attempt comes later each time, and goes slowly.
func (c *class) stepBack(now time.Duration, step failedStep) {
	m, kept := c.move, (1-c.part)*(1-min(step.excess, half))-rampStep
	if c.onset = step.onset; kept < rampStep {
		c.leave(now, unserved)
		return
	}
	m.symptoms, m.found, m.from = unserved, c.here(c.onset, now), now+settle
	m.pause = max(min(2*m.pause, probation/2), 2*c.cfg.Proof)
	c.enter(now, Shifting)
	c.part, c.descent = 1-kept, descent{part: 1 - kept, from: now + m.pause, time: max(c.group.rampTime(), retryRamp)}
}
