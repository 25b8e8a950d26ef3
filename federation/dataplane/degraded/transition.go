package degraded

import (
	"cmp"
	"slices"
	"time"
)

// action is what becomes of a class.
type action uint8

const (
	keep        action = iota
	suspect            // Trusted to Suspected
	compareAnew        // to Suspected, for another round or another cluster
	leave              // to Held
	holdAgain          // OnTrial to Held
	hurry              // a hold and its trials become shorter
	ramp               // OnTrial to Shifting
	searchSplit        // to Shifting, with half of the calls at most
	stepBack           // to Shifting, with a smaller share
	resize             // Shifting goes on with another share
	reinstate          // another class becomes Trusted
	trust              // to Trusted
	dismiss            // to Trusted, and its calls are usual
	arrive             // Shifting to Trusted, on probation
	stay               // to Trusted, with a backoff
)

// decision is an action with its arguments. Its zero value changes nothing.
type decision struct {
	action action
	// onset is when the degradation began, if that is news. limit is for a class that was Trusted.
	onset, limit time.Duration
	// from is when the calls begin that count next: the others' after leave, and its own in a Trusted class. 0 is the usual time.
	from time.Duration
	// symptoms is what it is left for.
	symptoms signals
	// part of the calls goes elsewhere after stepBack and resize.
	part float64
	// hold is the longest hold after hurry.
	hold time.Duration
	// recovered says that no degradation has shown on the way to arrive.
	recovered bool
	// other is the class to reinstate.
	other *evaluation
	// veto is why it stays.
	veto *veto
}

// apply is the only function that takes a class from one state to another, except that a hold ends by its time.
// It says whether there was anything to do.
func (c *class) apply(now time.Duration, d decision) bool {
	q, g := &c.evaluation, c.group
	if d.action == stepBack || d.action == leave && c.state == Shifting {
		c.target.keepReturned(cmp.Or(d.onset, c.onset))
	}
	if c.state == Trusted && (d.action == suspect || d.action == leave || d.action == stepBack) {
		g.untrusted = append(g.untrusted, c)
		c.limit, c.comparison, c.detection.change = d.limit, comparison{floor: d.limit}, change{}
		c.enter(now, Suspected)
	}
	switch c.onset = cmp.Or(d.onset, c.onset); d.action {
	case keep, suspect:
	case compareAnew:
		c.move = nil
		c.enter(now, Suspected)
	case leave:
		c.move = &move{symptoms: d.symptoms, found: c.here(c.onset, now), left: now, judged: now, from: cmp.Or(d.from, c.since)}
		c.backoff, c.tolerance = backoff{untilCall: c.backoff.untilCall, takenBack: c.backoff.takenBack}, tolerance{}
		fallthrough
	case holdAgain:
		c.begin(now)
		c.duration = max(c.duration, c.move.leastHold(q, now))
	case hurry:
		c.duration, c.proof = min(c.duration, d.hold), min(g.cfg.Proof, g.rules.dwell)
	case ramp:
		c.move.from = now
		c.startRamp(now)
	case searchSplit:
		c.enter(now, Shifting)
		c.part, c.move.split = min(c.part, 0.5), newSplit(now)
	case stepBack:
		c.move = cmp.Or(c.move, &move{left: now, judged: now})
		c.enter(now, Shifting)
		c.part, c.descent = d.part, descent{part: d.part, from: now + c.move.retry(q, now), time: max(g.rules.ramp, retryRamp)}
	case resize:
		c.part = d.part
	case reinstate:
		d.other.target.class(c.write).apply(now, decision{action: trust})
	case stay:
		c.tolerance = c.backoff.begin(q, now, d.veto, c.comparison.spent)
		c.apply(now, decision{action: dismiss, from: c.onset})
		c.tolerateWaiting()
	case arrive:
		if c.detection.probationEnds = now + probation; d.recovered {
			c.backoff.takenBack = 0
		}
		fallthrough
	case trust, dismiss: // the calls before from are neither learned nor held against the target again
		g.untrusted = slices.DeleteFunc(g.untrusted, func(o *class) bool { return o == c })
		c.excluded, c.tried, c.move, c.learned = nil, nil, nil, cmp.Or(d.from, now)
		if c.enter(now, Trusted); d.action == dismiss {
			c.learn(now, now)
		}
	}
	return d.action != keep
}
