package degraded

import (
	"slices"
	"time"
)

// comparison is the state of a Suspected class.
type comparison struct {
	// floor is the least limit.
	floor time.Duration
	// credit more calls may go elsewhere now, each with the probability pace, if they are alike.
	credit int
	pace   float64
	alike  Kind
	// picked is what alike was at the first of them.
	picked Kind
	// diverted counts the calls that this round has sent elsewhere, and spent those that earlier rounds have taken.
	diverted, spent int
	// begun says that any call has gone elsewhere.
	begun bool
}

// diverts says whether a call goes elsewhere for the comparison. Chance keeps a periodic load from fooling it.
func (p *comparison) diverts(k Kind, chance float64) bool {
	if p.credit <= 0 || chance >= p.pace || !p.alike.covers(k) {
		return false
	}
	p.credit--
	if p.diverted == 0 {
		p.picked = p.alike
	}
	p.diverted++
	p.begun = true
	return true
}

// compare reviews a Suspected class against the calls that other targets have served in the same period.
// The class is trusted again, or its calls move, or the comparison goes on.
func (c *class) compare(now time.Duration) {
	if c.follow(now) {
		return
	}
	r, p := c.readComparison(now), &c.comparison
	p.credit, p.pace, p.alike = 0, 0.5, Kind{} // unless a case grants credit, no call is diverted until the next review
	switch {
	case r.falseAlarm():
		c.trust(now)
		c.learned = c.onset
		c.learn(now, now)
	case r.recovery >= certain, now-c.since > memory:
		c.trust(now)
	case c.tooFewFail(now):
		c.trust(now)
		c.learned = c.onset
	case r.recovery >= likely: // wait: a fault that has passed would make any other target look better
	case c.passOverNeighbors(now, &r.here, r.verdict.symptoms, r.noHelp):
	case r.betterThere() && c.group.mayDegrade(c.target):
		c.leave(now, r.verdict.improves)
	default:
		c.continueComparison(now, &r)
	}
}

// tooFewFail is true if the class moves only when half of its calls fail, and fewer do.
func (c *class) tooFewFail(now time.Duration) bool {
	return c.needsMajority() && c.count(c.log.since(c.onset), now, c.group.triggers()).share() < half
}

// continueComparison decides how many more calls an undecided comparison diverts, or gives up on the other target.
func (c *class) continueComparison(now time.Duration, r *reading) {
	p := &c.comparison
	// Only the calls of one client or path were compared, and now other calls have the symptoms too.
	spread := p.picked != Kind{} && r.alike == Kind{}
	exhausted := r.there.all >= maxCalls/2
	unreachable := r.there.all+r.there.open == 0 && p.diverted >= minBad
	switch {
	case r.riskyToDivert():
	case r.noHelp && spread:
		c.since, p.picked, p.diverted = now, Kind{}, 0
	case r.warming:
		c.warm(now, &r.verdict, &r.fresh, &r.there)
	case r.failedThere(), exhausted, unreachable:
		c.refuse(now, &r.verdict, &r.there, r.other)
	case r.hangsOnlyHere():
		p.credit, p.pace = minBad+r.there.all-r.there.open, 1
		if r.there.all == 0 {
			p.pace = min(1, minBad/c.pooledRate(now))
		}
	case r.worthDiverting():
		p.allow(&r.verdict, &r.fresh, &r.there, r.alike, c.pooledRate(now))
	}
}

// warm diverts calls to others that may only be cold. As many calls stay, and show whether the degradation lasts.
// The others are judged anew after each minSample calls.
func (c *class) warm(now time.Duration, v *verdict, fresh, there *tally) {
	p := &c.comparison
	p.credit = min(minSample, 1+fresh.all+fresh.open-there.all) - there.open
	p.pace = min(maxPace*v.here.bad, minSample/c.pooledRate(now))
	if there.ended() >= minSample {
		p.spent, p.diverted, c.since = p.spent+there.all+there.open, 0, now
	}
}

// allow lets more calls be under way at the others as they succeed. pooled is the rate of the other gateways, which do the same.
func (p *comparison) allow(v *verdict, here, there *tally, alike Kind, pooled float64) {
	good := there.all - int(there.showing(v.anomalies&(v.improves|^slowness)).bad) - there.by[pending]
	clean := there.showing(v.anomalies).bad == 0
	p.credit = min(1+good-there.open, 2*(here.all+here.open)-there.all-there.open)
	switch {
	case good == 0:
		p.alike = alike
	case good >= 2 && clean:
		p.pace = maxPace
	case !clean && v.here.bad < mostCalls: // one more bad call may settle it
		good = 0
	}
	p.pace = min(p.pace, float64(2+good)/pooled)
}

// needed returns the G statistic from which calls move.
func (c *class) needed(now time.Duration, v *verdict, here *tally) float64 {
	switch {
	case v.improves == slowness && !c.group.Replicas:
		return conclusive
	case here.showing(v.symptoms&^slowness).share() >= nearlyAll && now-c.since >= c.cfg.Proof: // few calls, and little to lose
		return likely
	}
	return certain
}

// othersDoNotHelp says that the others do not help, and have had too many bad calls for that to be bad luck. One is never
// enough: an idle cluster may fail its first call.
func (c *class) othersDoNotHelp(v *verdict, here, there *tally) bool {
	n, anomalous := c.expectation(c.limit), there.showing(v.anomalies)
	marginal := v.improves == v.symptoms && 2*v.there.bad > v.here.bad && v.proof(here, there) < 1
	switch proof := anomalous.exceeds(n.showing(v.anomalies)); {
	case v.improves != 0 && !marginal, anomalous.bad < 2:
		return false
	case v.harms, anomalous.bad >= minBad, proof >= conclusive:
		return true
	case c.strict, c.comparison.picked != Kind{} && anomalous.bad == anomalous.all:
		return v.shared
	default:
		return v.shared && proof >= likely && n.showing(v.anomalies).share() < minSlow
	}
}

// warms says whether calls go on to others that have not helped yet, because they would fail here anyway. Others that
// fail in the same way most likely share the cause, and get only the calls that have been saved up.
func (c *class) warms(now time.Duration, v *verdict, there *tally) bool {
	if now-c.onset > noAnswer && len(slices.Collect(c.others())) > 1 { // the next one may be warm
		return false
	}
	allowed := maxWarming
	if saved := (c.calls - c.backoff.untilCall) / backoffPerCall; v.shared || v.anomalies&^slowness == v.symptoms&^slowness {
		allowed = min(allowed, saved)
	}
	nothingToLose := v.here.wrong >= nearlyAll || v.there.wrong == 0 && there.slow[Served] > 0
	mayBeCold := v.anomalies&(statuses|1<<Declined) == 0
	return nothingToLose && mayBeCold && !c.group.Replicas && c.comparison.spent+there.all+there.open < allowed
}

// refuse goes on to the others that have not been tried, or else ends the comparison.
func (c *class) refuse(now time.Duration, v *verdict, there *tally, other string) {
	p := &c.comparison
	wasted := max(there.all+there.open, int(few/max(v.here.bad, minWrong))) // or what the next comparison is likely to take
	if !v.shared {                                                          // their anomaly may pass, and their good calls have helped
		wasted = int(there.showing(v.anomalies).bad)
	}
	if v.failsOnlyHere { // a stall may have distorted the comparison
		wasted = min(wasted, 2)
	}
	if there.all == there.by[Declined] { // no call has been accepted there, so none has been lost
		wasted = 0
	}
	p.spent, p.diverted = p.spent+wasted, 0
	// A degradation that two clusters share is worth only a few more calls.
	otherCause, cheap := v.harms || v.anomalies != v.symptoms, v.here.bad >= nearlyAll || there.all <= minBad
	worthMore := otherCause || cheap && len(c.tried) < few-1
	if !worthMore || !c.passOver(now, other) {
		c.stay(now, v, other)
	}
}

// passOver starts a comparison with the clusters behind one that has not helped, if there are any.
func (c *class) passOver(now time.Duration, name string) bool {
	others := slices.Collect(c.others())
	i := slices.IndexFunc(others, func(o *class) bool { return o.target.name == name })
	if i < 0 || len(others) == 1 || c.group.Replicas {
		return false
	}
	c.excluded, c.tried, c.move = append(c.excluded, others[i]), append(c.tried, others[i]), nil
	c.enter(now, Suspected)
	return true
}
