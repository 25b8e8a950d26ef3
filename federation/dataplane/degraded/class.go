package degraded

import (
	"slices"
	"time"
)

// class is the reads or the writes of one target. Each is judged by itself, and may take the other along; see Group.together.
// It asks the part that is in charge of its state for a decision, and applies that.
type class struct {
	evaluation
	detection  detection
	comparison comparison
	move       *move // nil unless it is degraded
	backoff    backoff
	exemption  exemption

	// reviewed is when the state was last reviewed. seen is the group's count of outcomes then.
	reviewed time.Duration
	seen     uint64
}

func (c *class) takes(now time.Duration, turn Turn, k Kind, chance float64, session bool) bool {
	q := &c.evaluation
	if c.firstChoice = turn == Own; c.firstChoice {
		c.lastFirstChoice = now
	}
	if takes, decided := c.group.outage(c.write).steers(q, now, turn, session && q.down && q.isBystanderOfOutage(k, now)); decided {
		return takes
	}
	passedOver := func(o *class) bool {
		return slices.Contains(o.excluded, q) || c.group.together() && slices.Contains(o.excluded, q.sibling())
	}
	if turn == Instead && slices.ContainsFunc(c.group.untrusted, passedOver) {
		return false
	}
	if c.newFailure || now-c.reviewed >= reviewEvery && !c.reviewCanWait(now) || c.state == Suspected && c.seen != c.group.ended {
		c.review(now)
	}
	if c.state != OnTrial && chance < c.takenAlong(now) {
		return false
	}
	switch c.state {
	case Suspected:
		return session && c.comparison.credit > 0 && q.isBystander(k, c.comparison.symptoms, q.onset, q.limit, now) || !c.comparison.diverts(k, chance)
	case OnTrial:
		return chance < c.move.trialShare && c.admits(now, chance/c.move.trialShare) && c.move.tried()
	default:
		return c.admits(now, chance)
	}
}

// takenAlong is the part of the class's calls that goes elsewhere because the target's other class does.
func (c *class) takenAlong(now time.Duration) float64 {
	if !c.group.together() {
		return 0
	}
	s := c.target.class(!c.write)
	if s.state == Shifting && s.move.split == nil && now-s.reviewed >= reviewEvery { // its own calls may be too rare to drive its ramp
		s.review(now)
	}
	return s.part
}

// review asks the parts in their order. A class that stops being Trusted is reviewed in its new state at once.
func (c *class) review(now time.Duration) {
	q := &c.evaluation
	c.reviewed, c.seen, c.newFailure = now, c.group.ended, false
	c.group.expire(now)
	if d := c.group.outage(c.write).review(q, now); c.apply(now, d) && d.action == leave {
		return
	}
	if c.state == Trusted {
		if c.backoff.ends(q, now) {
			c.tolerance = tolerance{}
		}
		if c.target.refusals.part < 1 && !c.apply(now, c.follow(now)) {
			c.apply(now, c.detection.review(q, now))
		}
	}
	switch c.state {
	case Suspected:
		if !c.apply(now, c.follow(now)) {
			c.apply(now, c.comparison.review(q, now, c.backoff.saved(q)))
		}
	case Held, OnTrial:
		c.apply(now, c.move.review(q, now))
		if c.awaitTrials(now); c.state == OnTrial {
			c.apply(now, c.move.judgeTrials(q, now))
		}
	case Shifting:
		c.apply(now, c.move.shift(q, now))
	case Trusted:
	}
	c.log.DropBefore(now - memory)
}

// follow asks the move of the target's other class whether this one goes with it.
func (c *class) follow(now time.Duration) decision {
	if s := c.target.class(!c.write); s.part >= 1 && c.backoff.veto.Cluster == "" && len(c.tried) == 0 {
		return s.move.draws(&s.evaluation, &c.evaluation, now)
	}
	return decision{}
}
