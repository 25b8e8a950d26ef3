package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
)

// shift gives calls back by the ramp, unless the degradation returns with them.
func (m *move) shift(q *evaluation, now time.Duration) decision {
	if m.split != nil {
		return m.split.review(q, now, m.fromOverload())
	}
	here := q.here(m.from, now)
	there, _ := q.there(m.from, now, maxCalls)
	if v := weigh(q, &here, &there); v.harms && here.All >= few {
		return decision{action: searchSplit}
	}
	if step, failed := findFailedStep(q, now, m.from, conclusive); failed && there.All > 0 {
		return step.back(q)
	}
	onset, found := findOnset(q, m.from, now, q.limit, q.group.rules.triggers)
	if found {
		here = q.here(onset, now)
		there, _ = q.there(onset, now, maxCalls)
		if v := weigh(q, &here, &there); v.proof(&here, &there) >= likely {
			return decision{action: leave, onset: onset, symptoms: v.improves}
		}
	}
	switch part := q.descent.partAt(now); {
	case part > 0:
		return decision{action: resize, part: part}
	case found:
		return decision{action: arrive}
	}
	return decision{action: arrive, from: m.from, recovered: true}
}

// failedStep describes a step of returning traffic whose failure rate is significantly above both the target's baseline and the other
// targets' rate.
type failedStep struct {
	onset time.Duration
	// excess is the share of its calls that would not have failed elsewhere.
	excess float64
}

// findFailedStep reports whether the calls since from fail significantly more often than both the baseline and calls
// to other destinations. It ignores faults that those destinations share. It also ignores a near-total outage, which
// the failover rule detects by comparing calls from the same period.
func findFailedStep(q *evaluation, now, from time.Duration, needed float64) (step failedStep, found bool) {
	if q.group.Replicas || q.group.rules.off {
		return step, false
	}
	var there stat.Ratio
	for o := range q.others() {
		r := o.count(sample.Newest(o.log.Since(now-memory), maxCalls/2), now, stepFailures)
		there = there.Plus(r)
	}
	if there.All < minSample/2 {
		return step, false
	}
	expected := there
	if n := q.baseline.Expectation(noAnswer, 0); q.baseline.Known() && n.Showing(stepFailures).Share() >= there.Share() {
		expected = n.Showing(stepFailures)
	}
	onset, proof := q.rise(q.log.Since(from), now, stepFailures, expected)
	if proof < needed {
		return step, false
	}
	here := q.count(q.log.Since(onset), now, stepFailures)
	meanwhile, _ := q.there(onset, now, maxCalls)
	sharedFault := meanwhile.Showing(stepFailures).Share() >= helpful*here.Share()
	outage := q.count(q.log.Since(onset), now, unserved).Share() >= nearlyAll
	return failedStep{onset, here.Share() - expected.Share()}, !outage && !sharedFault
}

// back reduces the target's share to one rampStep below the share that it served successfully.
func (s failedStep) back(q *evaluation) decision {
	d := decision{action: leave, onset: s.onset, limit: q.group.rules.lateAfter(q.baseline.Limit()), symptoms: stepFailures}
	if kept := (1-q.part)*(1-min(s.excess, half)) - rampStep; kept >= rampStep {
		d.action, d.part = stepBack, 1-kept
	}
	return d
}

// retry notes a failed step, and returns how long the next one waits. Each waits longer.
func (m *move) retry(q *evaluation, now time.Duration) time.Duration {
	m.symptoms, m.found, m.from = stepFailures, q.here(q.onset, now), now+settle
	m.pause = max(min(2*m.pause, probation/2), 2*q.group.cfg.Proof)
	return m.pause
}
