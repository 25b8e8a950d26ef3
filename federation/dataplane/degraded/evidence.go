package degraded

import (
	"cmp"
	"math"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
)

// Evidence says why a target is degraded. For one that has not been left, there is evidence if a move was refused for a
// anomaly of the others, or if most of its calls fail, or get no answer although the service is known to answer.
// Under FailuresOnly there is also evidence of the changes that move no calls. Other is empty in all these cases.
func (t *Target) Evidence(now time.Duration) (federation.Degradation, bool) {
	if t.group.expire(now); t.refusals.degraded() {
		return t.refusing(now), true
	}
	main := t.class(t.group.writes > 0.5)
	rare := t.class(!main.write)
	d, e := main.evidence(now), rare.evidence(now)
	// Failures come first, and must not be added up with a mere change of the other class.
	if d.Advisory() && !e.IsZero() && !e.Advisory() {
		d = federation.Degradation{}
	} else if e.Advisory() && !d.IsZero() && !d.Advisory() {
		e = federation.Degradation{}
	}
	sum := d
	if d.IsZero() || e.Moved > d.Moved {
		sum = e
	}
	mean := func(a, b uint16) uint16 {
		return thousandths((main.weight()*float64(a) + rare.weight()*float64(b)) / 1000)
	}
	sum.Here, sum.There, sum.Moved = mean(d.Here, e.Here), mean(d.There, e.There), mean(d.Moved, e.Moved)
	sum.Veto.Share = mean(vetoedShare(d.Veto, sum.Veto), vetoedShare(e.Veto, sum.Veto))
	if t.group.together() {
		sum.Moved = max(d.Moved, e.Moved)
	}
	switch {
	case sum.Here == 0:
		return federation.Degradation{}, false
	case d.IsZero():
		sum.Only = rare.name()
	case e.IsZero() && thousandths(rare.weight()) > 0:
		sum.Only = main.name()
	}
	return sum, true
}

// vetoedShare is a class's part in the veto that is reported: none if its own names another cluster or symptom.
func vetoedShare(own, reported federation.Veto) uint16 {
	if own.Cluster != reported.Cluster || own.Symptom != reported.Symptom {
		return 0
	}
	return own.Share
}

// weight is the class's share in the calls.
func (s *series) weight() float64 {
	if s.write {
		return s.group.writes
	}
	return 1 - s.group.writes
}

func (s *series) name() federation.CallClass {
	if s.write {
		return federation.Writes
	}
	return federation.Reads
}

func (t *Target) refusing(now time.Duration) federation.Degradation {
	d := federation.Degradation{Symptom: federation.SymptomFailed, Here: thousandths(t.refusals.found)}
	// Without another target it is tried last, and still gets all calls.
	if there, other := t.class(t.group.writes > 0.5).there(t.refusals.asked-noAnswer, now, minSample); other != "" {
		d.Other, d.There, d.Moved = federation.ClusterName(other), thousandths(there.Showing(1<<Failed).Share()), thousandths(t.refusals.part)
	}
	return d
}

func (c *class) evidence(now time.Duration) (d federation.Degradation) {
	if c.group.rules.cautious && c.state == Trusted && c.detection.change.since == 0 { // a pool's few calls would be dropped unlearned
		c.learn(now-memory/2, now)
	}
	if c.log.DropBefore(now - memory); c.degraded() {
		there, other := c.there(c.onset, now, few*minSample)
		if d = c.finding(&c.move.found, c.move.symptoms); other != "" {
			d.Other, d.There, d.Moved = federation.ClusterName(other), thousandths(there.Showing(c.move.symptoms).Share()), thousandths(c.part)
		}
		return d
	}
	vetoed := c.backoff.veto.Cluster != "" && now < c.backoff.latest
	ownFault := c.backoff.notShared && (!c.maybeWorkload || c.group.rules.objectives != federation.Objectives{})
	if d = c.outage(now); d.IsZero() && vetoed && ownFault {
		n, here := c.expectation(c.limit), c.here(now-noAnswer, now)
		if symptoms := n.Unusual(&here, c.group.rules.counted, likely); symptoms != 0 {
			d = c.finding(&here, symptoms)
		}
	}
	if !d.IsZero() && vetoed {
		d.Veto = c.backoff.veto
	}
	if c.group.rules.cautious && d.IsZero() {
		return c.detection.change.evidence(&c.evaluation, now)
	}
	return d
}

func (q *evaluation) finding(t *sample.Tally, symptoms signals) federation.Degradation {
	n := q.expectation(q.limit)
	d := federation.Degradation{Symptom: symptomOf(n.Cost(t, symptoms).Dominant), Here: thousandths(t.Showing(symptoms).Share())}
	if d.Symptom == federation.SymptomSlow || d.Symptom == federation.SymptomAbandoned && 2*t.Waiting > t.By[Abandoned] {
		d.Symptom, d.Limit = federation.SymptomSlow, q.limit
	}
	return d
}

// outage is the evidence that most of the newest calls fail. One that still waits counts if no other has been answered
// meanwhile, which tells it from a long poll.
func (s *series) outage(now time.Duration) federation.Degradation {
	const hung = noAnswer / 2
	var by [outcomes]int
	all, calls := 0, s.log.Since(now-noAnswer-hung)
	for i := len(calls) - 1; i >= 0 && all < minSample; i-- {
		call := &calls[i]
		hangs := now-call.Began-call.Unused-call.Excused > hung && call.Began > s.target.served
		if call.Outcome != Void && !call.Idle && !call.Pooled && (call.Outcome != pending || hangs) {
			by[call.Outcome]++
			all++
		}
	}
	failed, abandoned := by[Failed]+by[Refused], 0
	if s.group.expectsAnswers() {
		failed, abandoned = failed+by[Dropped], by[Abandoned]+by[pending]
	}
	d := federation.Degradation{Here: thousandths(float64(max(failed, abandoned)) / float64(cmp.Or(all, 1)))}
	switch {
	case failed+abandoned < max(minBad, all/2) && (!s.group.Connections || abandoned < max(few, all)): // a pool has only a few
		return federation.Degradation{}
	case failed >= abandoned:
		d.Symptom = federation.SymptomFailed
	case by[pending] > by[Abandoned]:
		d.Symptom, d.Limit = federation.SymptomSlow, hung
	default:
		d.Symptom = federation.SymptomAbandoned
	}
	return d
}

func thousandths(share float64) uint16 { return uint16(math.Round(1000 * min(max(share, 0), 1))) }
