package degraded

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
)

// comparison watches a Suspected class.
type comparison struct {
	// floor is the least limit.
	floor time.Duration
	// symptoms are those of the latest review.
	symptoms signals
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
	if p.credit <= 0 || chance >= p.pace || !covers(p.alike, k) {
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

// review judges a Suspected class against the calls that other targets have served in the same period. The class is trusted
// again, or its calls move, or the comparison goes on. saved calls may be spent on warming.
func (p *comparison) review(q *evaluation, now time.Duration, saved int) decision {
	r := p.read(q, now, saved)
	p.symptoms = r.verdict.symptoms
	p.credit, p.pace, p.alike = 0, 0.5, Kind{} // unless a case grants credit, no call is diverted until the next review
	switch {
	case r.falseAlarm():
		return decision{action: dismiss, from: q.onset}
	case r.recovery >= certain, now-q.since > memory:
		return decision{action: trust}
	case q.needsMajority() && q.count(q.log.Since(q.onset), now, q.group.rules.triggers).Share() < half:
		return decision{action: trust, from: q.onset}
	case r.recovery >= likely: // wait: a fault that has passed would make any other target look better
		return decision{}
	case p.passOverNeighbors(q, now, &r):
		return decision{}
	case r.betterThere() && q.group.mayDegrade(q.target):
		return decision{action: leave, symptoms: r.verdict.improves}
	}
	return p.goOn(q, now, &r)
}

// goOn decides how many more calls an undecided comparison diverts, or gives up on the other target.
func (p *comparison) goOn(q *evaluation, now time.Duration, r *reading) decision {
	// Only the calls of one client or path were compared, and now other calls have the symptoms too.
	spread := p.picked != Kind{} && r.alike == Kind{}
	exhausted := r.there.All >= maxCalls/2
	unreachable := r.there.All+r.there.Open == 0 && p.diverted >= minBad
	switch {
	case r.riskyToDivert():
	case r.noHelp && spread:
		p.picked, p.diverted = Kind{}, 0
		return decision{action: compareAnew}
	case r.warming:
		return p.warm(r, q.pooledRate(now))
	case r.failedThere(), exhausted, unreachable:
		return p.refuse(q, &r.verdict, &r.there, r.other)
	case r.hangsOnlyHere():
		p.credit, p.pace = minBad+r.there.All-r.there.Open, 1
		if r.there.All == 0 {
			p.pace = min(1, minBad/q.pooledRate(now))
		}
	case r.worthDiverting():
		p.allow(&r.verdict, &r.fresh, &r.there, r.alike, q.pooledRate(now))
	}
	return decision{}
}

// warm diverts calls to others that may only be cold. As many calls stay, and show whether the degradation lasts.
// The others are judged anew after each minSample calls.
func (p *comparison) warm(r *reading, pooled float64) decision {
	p.credit = min(minSample, 1+r.fresh.All+r.fresh.Open-r.there.All) - r.there.Open
	if p.pace = min(maxPace*r.verdict.here.Bad, minSample/pooled); r.there.Ended() < minSample {
		return decision{}
	}
	p.spent, p.diverted = p.spent+r.there.All+r.there.Open, 0
	return decision{action: compareAnew}
}

// allow lets more calls be under way at the others as they succeed. pooled is the rate of the other gateways, which do the same.
func (p *comparison) allow(v *verdict, here, there *sample.Tally, alike Kind, pooled float64) {
	good := there.All - int(there.Showing(v.anomalies&(v.improves|^slowness)).Bad) - there.By[pending]
	clean := there.Showing(v.anomalies).Bad == 0
	p.credit = min(1+good-there.Open, 2*(here.All+here.Open)-there.All-there.Open)
	switch {
	case good == 0:
		p.alike = alike
	case good >= 2 && clean:
		p.pace = maxPace
	case !clean && v.here.Bad < mostCalls: // one more bad call may settle it
		good = 0
	}
	p.pace = min(p.pace, float64(2+good)/pooled)
}

// needed returns the G statistic from which calls move.
func needed(q *evaluation, now time.Duration, v *verdict, here *sample.Tally) float64 {
	switch {
	case v.improves == slowness && !q.group.Replicas:
		return conclusive
	case here.Showing(v.symptoms&^slowness).Share() >= nearlyAll && now-q.since >= q.group.cfg.Proof: // few calls, and little to lose
		return likely
	}
	return certain
}

// othersDoNotHelp says that the others do not help, and have had too many bad calls for that to be bad luck. One is never
// enough: an idle cluster may fail its first call.
func (p *comparison) othersDoNotHelp(q *evaluation, v *verdict, here, there *sample.Tally) bool {
	n, anomalous := q.expectation(q.limit), there.Showing(v.anomalies)
	marginal := v.improves == v.symptoms && 2*v.there.Bad > v.here.Bad && v.proof(here, there) < 1
	switch proof := anomalous.Exceeds(n.Showing(v.anomalies)); {
	case v.improves != 0 && !marginal, anomalous.Bad < 2:
		return false
	case v.harms, anomalous.Bad >= minBad, proof >= conclusive:
		return true
	case q.strict, p.picked != Kind{} && anomalous.Bad == anomalous.All:
		return v.shared
	default:
		return v.shared && proof >= likely && n.Showing(v.anomalies).Share() < minSlow
	}
}

// warms says whether calls go on to others that have not helped yet, because they would fail here anyway. Others that
// fail in the same way most likely share the cause, and get only the calls that have been saved up.
func (p *comparison) warms(q *evaluation, now time.Duration, v *verdict, there *sample.Tally, saved int) bool {
	if now-q.onset > noAnswer && len(slices.Collect(q.others())) > 1 { // the next one may be warm
		return false
	}
	allowed := maxWarming
	if v.shared || v.anomalies&^slowness == v.symptoms&^slowness {
		allowed = min(allowed, saved)
	}
	nothingToLose := v.here.Wrong >= nearlyAll || v.there.Wrong == 0 && there.Slow[Served] > 0
	mayBeCold := v.anomalies&(statuses|1<<Declined) == 0
	return nothingToLose && mayBeCold && !q.group.Replicas && p.spent+there.All+there.Open < allowed
}

// refuse goes on to the others that have not been tried, or else ends the comparison.
func (p *comparison) refuse(q *evaluation, v *verdict, there *sample.Tally, other string) decision {
	wasted := max(there.All+there.Open, int(few/max(v.here.Bad, minWrong))) // or what the next comparison is likely to take
	if !v.shared {                                                          // their anomaly may pass, and their good calls have helped
		wasted = int(there.Showing(v.anomalies).Bad)
	}
	if v.failsOnlyHere { // a stall may have distorted the comparison
		wasted = min(wasted, 2)
	}
	if there.All == there.By[Declined] { // no call has been accepted there, so none has been lost
		wasted = 0
	}
	p.spent, p.diverted = p.spent+wasted, 0
	// A degradation that two clusters share is worth only a few more calls.
	otherCause, cheap := v.harms || v.anomalies != v.symptoms, v.here.Bad >= nearlyAll || there.All <= minBad
	worthMore := otherCause || cheap && len(q.tried) < few-1
	if worthMore && q.passOver(other) {
		return decision{action: compareAnew}
	}
	return v.stays(other)
}
