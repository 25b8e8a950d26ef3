package degraded

import (
	"slices"
	"time"
)

// limitFor is the limit that the others have to meet: half of what the slow calls take here, or else twice the usual limit.
// It is no stricter than the usual limit and, unless that is, no laxer than defaultLimit. An objective bounds it too.
func limitFor(q *evaluation, now, floor time.Duration) time.Duration {
	var slow []time.Duration
	limit := defaultLimit
	if q.strict && !q.baseline.Confirmed {
		floor = min(floor, limit)
	}
	for _, call := range q.log.Since(q.onset) {
		if waited, o := call.At(now); waited > floor && o != pending {
			slow = append(slow, waited)
		}
	}
	if slices.Sort(slow); len(slow) > 0 {
		limit = min(limit, slow[len(slow)/2]/2)
	} else {
		limit = min(limit, 2*floor)
	}
	limit = max(floor, limit.Round(Impatient))
	if p99 := q.group.rules.objectives.LatencyP99; p99 > 0 && (q.strict || p99 < limit || len(slow) == 0 || p99 < slow[len(slow)/2]) {
		return p99
	}
	return limit
}

// trimOnset puts off the onset if most calls since are one run of bad ones. A stray bad call shortly before an outage
// would make it seem partial.
func trimOnset(q *evaluation, now time.Duration, symptoms signals) {
	calls, run := q.log.Since(q.onset), 0
	for i := len(calls) - 1; i >= 0; i-- {
		switch waited, o := calls[i].At(now); {
		case symptoms.Cover(o, waited > q.limit):
			run++
		case o != pending && o != Void:
			if run >= max(minSample/2, i) {
				q.onset = calls[i+1].Began
			}
			return
		}
	}
}

// trend looks at the calls with the degradation. recovery is the proof that they have stopped, on the scale of the G-test.
// alike is the client and path that they have in common: two such calls tell more than dozens that are picked at random.
func trend(q *evaluation, now time.Duration, symptoms signals) (recovery float64, alike Kind) {
	var bad, own, all, run float64
	for _, call := range q.log.Since(q.onset) {
		waited, o := call.At(now)
		switch {
		case symptoms.Cover(o, waited > q.limit):
			if bad, all, run = bad+1, all+run+1, 0; call.Pooled {
				continue
			}
			if own++; own == 1 {
				alike = call.Kind
			}
			alike = common(alike, call.Kind)
		case o == pending:
			all, run = all+run, 0
		case o != Void && (!call.Pooled || symptoms&(slowness|unanswered) == 0 || now-call.Began > noAnswer): // the others' quick calls are known sooner than their slow ones
			run++
		default:
			all++
		}
	}
	if own < few {
		alike = Kind{}
	}
	return run * bad / max(all, 1), alike
}
