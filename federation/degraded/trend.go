package degraded

import (
	"slices"
	"time"
)

// limitFor is the limit that the others have to meet: half of what the slow calls take here, or else twice the usual limit.
// It is no stricter than the usual limit and, unless that is, no laxer than defaultLimit. An objective bounds it too.
func (c *class) limitFor(now time.Duration) time.Duration {
	var slow []time.Duration
	floor, limit := c.comparison.floor, defaultLimit
	if c.strict && !c.baseline.confirmed {
		floor = min(floor, limit)
	}
	for _, call := range c.log.since(c.onset) {
		if waited, o := call.at(now); waited > floor && o != pending {
			slow = append(slow, waited)
		}
	}
	if slices.Sort(slow); len(slow) > 0 {
		limit = min(limit, slow[len(slow)/2]/2)
	} else {
		limit = min(limit, 2*floor)
	}
	limit = max(floor, limit.Round(Impatient))
	if p99 := c.group.policy.Objectives.LatencyP99; p99 > 0 && (c.strict || p99 < limit || len(slow) == 0 || p99 < slow[len(slow)/2]) {
		return p99
	}
	return limit
}

// trimOnset puts off the onset if most calls since are one run of bad ones. A stray bad call shortly before an outage
// would make it seem partial.
func (c *class) trimOnset(now time.Duration, symptoms signals) {
	calls, run := c.log.since(c.onset), 0
	for i := len(calls) - 1; i >= 0; i-- {
		switch waited, o := calls[i].at(now); {
		case symptoms.cover(o, waited > c.limit):
			run++
		case o != pending && o != Void:
			if run >= max(minSample/2, i) {
				c.onset = calls[i+1].began
			}
			return
		}
	}
}

// trend looks at the calls with the degradation. recovery is the proof that they have stopped, on the scale of the G-test.
// alike is the client and path that they have in common: two such calls tell more than dozens that are picked at random.
func (c *class) trend(now time.Duration, symptoms signals) (recovery float64, alike Kind) {
	var bad, own, all, run float64
	for _, call := range c.log.since(c.onset) {
		waited, o := call.at(now)
		switch {
		case symptoms.cover(o, waited > c.limit):
			if bad, all, run = bad+1, all+run+1, 0; call.pooled {
				continue
			}
			if own++; own == 1 {
				alike = call.kind
			}
			alike = alike.shared(call.kind)
		case o == pending:
			all, run = all+run, 0
		case o != Void && (!call.pooled || symptoms&(slowness|unanswered) == 0 || now-call.began > noAnswer): // the others' quick calls are known sooner than their slow ones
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
