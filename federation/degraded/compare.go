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

// compare weighs the class's calls against those that the others have got meanwhile.
func (c *class) compare(now time.Duration) {
	if c.follow(now) {
		return
	}
	p, from := &c.comparison, c.since
	if c.group.Replicas { // the others have had the same calls all along
		from = c.onset
	}
	c.limit = c.group.lateAfter(c.limitFor(now))
	here, fresh := c.here(c.onset, now), c.here(from, now)
	hangs := c.hangs(now, &here)
	if hangs {
		fresh = here
	}
	there, other := c.there(from, now, maxCalls)
	v := c.weigh(&here, &there)
	c.trimOnset(now, v.symptoms)
	recovery, alike := c.trend(now, v.symptoms)
	needed, noHelp := c.needed(now, &v, &here), c.othersDoNotHelp(&v, &here, &there)
	badThere := there.showing(v.anomalies).bad
	var (
		falseAlarm = v.symptoms == 0 && here.all >= few
		minority   = c.needsMajority() && c.count(c.log.since(c.onset), now, c.group.triggers()).share() < half
		// The calls that have raised the suspicion were picked for being bad, so those since must tell the same.
		betterThere = v.proof(&here, &there) >= needed && v.proof(&fresh, &there) >= freshProof*needed
		warming     = noHelp && c.warms(now, &v, &there)
		// The newest call here was good and some there were bad, so the next call may have something to lose.
		riskyToDivert = recovery >= oneGoodCall && v.here.bad >= mostCalls && badThere > 0 && (!noHelp || warming)
		// Only one client's or path's calls were compared, and now others have the symptoms too.
		spread      = p.picked != Kind{} && alike == Kind{}
		failedThere = noHelp && badThere-float64(there.by[pending]) >= 2
		exhausted   = there.all >= maxCalls/2
		unreachable = there.all+there.open == 0 && p.diverted >= minBad
		// Answers are right, so there is time to wait for more of them.
		brieflySlow = v.symptoms == slowness && here.slow[Served] > 0 && here.showing(slowness).bad < minSample
		persists    = fresh.all == 0 || fresh.showing(v.symptoms).bad > 0
	)
	p.credit, p.pace, p.alike = 0, 0.5, Kind{} // an empty case diverts nothing until the next review
	switch {
	case falseAlarm:
		c.trust(now)
		c.learned = c.onset
		c.learn(now, now)
	case recovery >= certain || now-c.since > memory:
		c.trust(now)
	case minority:
		c.trust(now)
		c.learned = c.onset
	case recovery >= likely: // a fault that has passed would make any other target look better
	case c.passOverNeighbors(now, &here, v.symptoms, noHelp):
	case betterThere && c.group.mayDegrade(c.target):
		c.leave(now, v.improves)
	case riskyToDivert:
	case noHelp && spread:
		c.since, p.picked, p.diverted = now, Kind{}, 0
	case warming:
		c.warm(now, &v, &fresh, &there)
	case failedThere, exhausted, unreachable:
		c.refuse(now, &v, &there, other)
	case hangs && badThere == 0 && there.by[pending] == 0:
		if p.credit, p.pace = minBad+there.all-there.open, 1; there.all == 0 {
			p.pace = min(1, minBad/c.pooledRate(now))
		}
	case !noHelp && persists && !brieflySlow:
		p.allow(&v, &fresh, &there, alike, c.pooledRate(now))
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

// needed is the proof that a move takes.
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
