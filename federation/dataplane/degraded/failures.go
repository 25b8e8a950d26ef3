package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
)

// This file narrows the rule for a policy with FailuresOnly. It decides whether a comparison may begin, and which symptoms
// may justify a move. All signals still count against the others.

// findFailures is findDegradation for a cautious group. The symptoms are zero if failures have not risen.
func findFailures(q *evaluation, now time.Duration) (onset time.Duration, symptoms signals) {
	q.dropUnordered(now)
	calls, limit := q.log.Since(q.learned), q.group.rules.lateAfter(noAnswer)
	n, strongest := failureBaseline(q).Expectation(limit, 0), 0.0
	for _, s := range [...]signals{failures, unanswered, slowness} {
		if s&q.group.rules.triggers == 0 {
			continue
		}
		if at, proof := q.rise(calls, now, s, n.Showing(s)); proof >= overwhelming {
			if symptoms |= s; proof > strongest {
				onset, strongest = at, proof
			}
		}
	}
	if q.tolerated != nil {
		return onset, symptoms
	}
	if symptoms != 0 { // the cluster that it is borrowed from may leave the group
		*q.baseline = *failureBaseline(q)
	}
	if q.strict = false; symptoms == 0 && len(calls) > 0 {
		onset, symptoms = calls[0].Began, beyondCeiling(q, calls, now)
		q.strict = symptoms != 0
	}
	return onset, symptoms
}

// failureBaseline is the class's reference. A cluster that routing has only just begun to choose is measured against the one that
// has had most of the service's calls, or its first failures would be its baseline.
func failureBaseline(q *evaluation) *sample.Baseline {
	b := q.reference()
	if !q.firstChoice || q.tolerated != nil || b.All >= maxCalls/2 {
		return b
	}
	for _, t := range q.group.targets {
		if o := t.class(q.write).baseline; o.All > 2*b.All {
			b = o
		}
	}
	return b
}

// beyondCeiling returns the signals that are too frequent for any baseline: they miss an objective, or nearly all calls have them.
// A gateway that starts during an outage would otherwise learn it.
func beyondCeiling(q *evaluation, calls []sample.Call, now time.Duration) (symptoms signals) {
	test := func(s signals, ceiling float64) {
		if r := q.count(calls, now, s); r.Bad >= minBad && r.Above(ceiling) >= certain {
			symptoms |= s
		}
	}
	o := q.group.rules.objectives
	if test(1<<Failed, maxUsualFailures); o.Availability > 0 {
		test(1<<Failed, max(minWrong, 1-float64(o.Availability)/1e6))
	}
	if o.LatencyP99 > 0 {
		test(slowness, minWrong)
	}
	switch {
	case q.baseline.Confirmed: // the others close without a byte or give no answer too, so the protocol is one-way
	case mayBePolls(q, calls, now):
		test(failures, maxUsualFailures)
	default:
		test(failures|unanswered, maxUsualFailures)
	}
	return symptoms
}

// mayBePolls is true if most unanswered calls have lasted as long polls do, and the target has not been silent for longer than those.
func mayBePolls(q *evaluation, calls []sample.Call, now time.Duration) bool {
	var t sample.Tally
	for i := range calls {
		t.Add(calls[i:i+1], now, noAnswer-1)
	}
	return 2*t.Slow[Abandoned] > t.By[Abandoned] && now-max(q.target.served, q.answeredElsewhere, q.target.firstCall) < longestPoll
}

// mostFail says whether at least half of the calls fail, and from when on. The share since the onset must be clearly more
// than a large minority. A later start is picked for its failures, so it needs far stronger proof.
func mostFail(q *evaluation, now, onset time.Duration, symptoms signals) (from time.Duration, found bool) {
	calls := q.log.Since(onset)
	r := q.count(calls, now, symptoms)
	bad := r.Bad
	if now-max(q.target.served, q.answeredElsewhere) > noAnswer+noAnswer/2 { // the callers may all wait at other gateways
		bad += q.openElsewhere(now)
	}
	rareCalls := bad >= minBad && r.Bad == r.All && now-onset >= noAnswer
	if rareCalls || r.Share() >= half && r.Above(largeMinority) >= conclusive {
		return onset, true
	}
	from, _ = q.rise(calls, now, symptoms, stat.Ratio{})
	return from, from > onset && q.count(q.log.Since(from), now, symptoms).Above(half) >= overwhelming
}

// hangs is true if no call since the onset has been answered, and callers wait or have only just given up. Each further call
// would cost its caller a whole timeout, and tell nothing new.
func hangs(q *evaluation, now time.Duration, here *sample.Tally) bool {
	if !q.group.rules.failuresOnly || here.By[Abandoned] < few || here.By[Abandoned] < here.Ended() {
		return false
	}
	current := q.openElsewhere(now) > 0
	for _, call := range q.log.Since(q.onset) {
		if answers.Has(call.Outcome) {
			return false
		}
		current = current || call.Outcome == pending || now-call.Began-call.Took < minSpan
	}
	return current
}

// narrow takes from a verdict what may not justify a move.
func narrow(q *evaluation, v *verdict, n *sample.Expectation, here, there *sample.Tally) {
	v.symptoms &= q.group.rules.triggers
	if v.improves &= v.symptoms; n.Cost(there, v.improves).Bad >= helpful*n.Cost(here, v.improves).Bad {
		v.improves = 0
	}
}
