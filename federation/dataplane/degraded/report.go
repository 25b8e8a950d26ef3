package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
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
func (d *detection) findCautiously(q *evaluation, now time.Duration) (onset time.Duration, found bool) {
	was := d.change
	d.change = change{}
	onset, symptoms := findFailures(q, now)
	changed := symptoms != 0
	switch {
	case changed && !q.needsMajority():
		return onset, true
	case changed:
		if from, most := mostFail(q, now, onset, symptoms); most {
			return from, true
		}
	case q.baseline.Known():
		onset, changed = findOnset(q, q.learned, now, q.reference().Limit(), q.group.rules.counted&(statuses|slowness))
	}
	switch {
	case !changed:
	case was.since == 0:
		d.change = change{now, symptoms}
	case now-was.since < maxReport, symptoms != 0:
		d.change = change{was.since, symptoms}
	default:
		*q.baseline, q.learned = sample.Baseline{Confirmed: q.baseline.Confirmed}, onset
		q.learn(now, now)
	}
	return onset, false
}

// evidence describes the change while the newest calls still show it, with the setting that would act on it.
func (c change) evidence(q *evaluation, now time.Duration) federation.Degradation {
	if c.since == 0 {
		return q.idleEvidence(now)
	}
	if len(q.log.Since(q.group.active-noAnswer)) == 0 { // the calls go elsewhere now
		return federation.Degradation{}
	}
	among, limit := c.triggers, q.group.rules.lateAfter(defaultLimit)
	if among == 0 {
		among, limit = q.group.rules.counted&(statuses|slowness), q.baseline.Limit()
	}
	var t sample.Tally
	t.Add(q.recent(now), now, limit)
	n := q.expectation(limit)
	symptoms := n.Unusual(&t, among, likely)
	if symptoms == 0 {
		return federation.Degradation{}
	}
	dominant := n.Cost(&t, symptoms).Dominant
	d := federation.Degradation{Symptom: symptomOf(dominant), Here: thousandths(t.Showing(1 << dominant).Share()), Needs: federation.NeedsMove}
	if dominant == pending {
		d.Limit = limit
	}
	switch p99 := q.group.rules.objectives.LatencyP99; {
	case c.triggers != 0, dominant == Redirected, q.needsMajority() && d.Here < thousandths(half):
	case dominant != pending:
		d.Needs = federation.NeedsFailureCodes
	case p99 == 0:
		d.Needs = federation.NeedsLatencyP99
	case p99 > limit:
		d.Needs = federation.NeedsLowerLatencyP99
	}
	return d
}
