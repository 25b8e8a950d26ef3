package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// A cautious group reports the changes for which it may not move calls. The baseline does not learn one until it has lasted for
// maxReport, and is then taken for the service's new behaviour. Failures never are.

// change is such a difference from the baseline. The zero value is none.
type change struct {
	// since is when it was first found.
	since time.Duration
	// triggers are its symptoms that would move calls if most calls had them.
	triggers signals
}

// findCautiously returns the onset of a degradation that may move calls, or else that of a change, which it notes.
func (c *class) findCautiously(now time.Duration) (onset time.Duration, found bool) {
	was := c.change
	c.change = change{}
	onset, symptoms := c.findFailures(now)
	changed := symptoms != 0
	switch {
	case changed && !c.needsMajority():
		return onset, true
	case changed:
		if from, most := c.mostFail(now, onset, symptoms); most {
			return from, true
		}
	case c.baseline.known():
		onset, changed = c.findOnset(now, c.reference().limit(), c.group.countedSignals()&(statuses|slowness))
	}
	switch {
	case !changed:
	case was.since == 0:
		c.change = change{now, symptoms}
	case now-was.since < maxReport, symptoms != 0:
		c.change = change{was.since, symptoms}
	default:
		*c.baseline, c.learned = baseline{confirmed: c.baseline.confirmed}, onset
		c.learn(now, now)
	}
	return onset, false
}

// recent are the calls of the last seconds, or at least a sample's worth.
func (c *class) recent(now time.Duration) []call {
	return newest(c.log.calls, max(minSample, len(c.log.since(now-noAnswer-noAnswer/2))))
}

// changeEvidence describes the change while the newest calls still show it, with the setting that would act on it.
func (c *class) changeEvidence(now time.Duration) federation.Degradation {
	if c.change.since == 0 {
		return c.idleEvidence(now)
	}
	if len(c.log.since(c.group.active-noAnswer)) == 0 { // the calls go elsewhere now
		return federation.Degradation{}
	}
	among, limit := c.change.triggers, c.group.lateAfter(defaultLimit)
	if among == 0 {
		among, limit = c.group.countedSignals()&(statuses|slowness), c.baseline.limit()
	}
	var t tally
	t.add(c.recent(now), now, limit)
	n := c.expectation(limit)
	symptoms := n.unusual(&t, among, likely)
	if symptoms == 0 {
		return federation.Degradation{}
	}
	dominant := n.cost(&t, symptoms).dominant
	d := federation.Degradation{Symptom: dominant.symptom(), Here: thousandths(t.showing(1 << dominant).share()), Needs: federation.NeedsMove}
	if dominant == pending {
		d.Limit = limit
	}
	switch p99 := c.group.policy.Objectives.LatencyP99; {
	case c.change.triggers != 0, dominant == Redirected, c.needsMajority() && d.Here < thousandths(half):
	case dominant != pending:
		d.Needs = federation.NeedsFailureCodes
	case p99 == 0:
		d.Needs = federation.NeedsLatencyP99
	case p99 > limit:
		d.Needs = federation.NeedsLowerLatencyP99
	}
	return d
}

// idleEvidence describes a rise of open connections that carry no byte.
func (c *class) idleEvidence(now time.Duration) federation.Degradation {
	var r ratio
	for _, call := range c.log.since(now - noAnswer) {
		if !call.pooled && now-call.began > minSpan {
			if r.all++; call.idle && call.outcome == pending {
				r.bad++
			}
		}
	}
	b := c.baseline
	if r.bad < minBad || r.exceeds(ratio{float64(b.idle), float64(b.all + b.idle)}) < conclusive {
		return federation.Degradation{}
	}
	return federation.Degradation{Symptom: federation.SymptomIdle, Here: thousandths(r.share()), Needs: federation.NeedsMove}
}
