package degraded

import (
	"math"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// For a target that has not been left, the calls of the last current count. One that is still waiting after hung counts
// if no other call has been answered meanwhile, which tells it from a long poll.
const current, hung = 15 * time.Second, 5 * time.Second

// Evidence says why a target is degraded. For one that has not been left, there is evidence if most of its calls fail,
// or get no answer although the service is known to answer; Other is empty then.
func (t *Target) Evidence(now time.Duration) (federation.Degradation, bool) {
	if t.expire(now); !t.degraded() {
		return t.unrelieved(now)
	}
	there, other := t.lately(now)
	d := federation.Degradation{Symptom: t.symptom(now), Here: thousandths(t.move.found), There: thousandths(there.share()),
		Other: federation.ClusterName(other), Moved: thousandths(t.moved())}
	if d.Symptom == federation.SymptomSlow {
		d.Limit = t.measure.limit
	}
	if other == "" {
		d.Moved = 0 // it is tried last, and still gets them all
	}
	return d, true
}

func (t *Target) unrelieved(now time.Duration) (federation.Degradation, bool) {
	by, all := outcomes(t.log.since(now-current), func(c *call) bool {
		return c.outcome != Void && (c.outcome != pending || now-c.began > hung && c.began > t.served)
	})
	failed, abandoned := by[Failed]+by[Refused], 0
	if t.group.answers {
		failed, abandoned = failed+by[Dropped], by[Abandoned]+by[pending]
	}
	if failed+abandoned < max(suspicious, all/2) {
		return federation.Degradation{}, false
	}
	d := federation.Degradation{Symptom: federation.SymptomFailed, Here: thousandths(float64(failed) / float64(all))}
	if abandoned > failed {
		d.Symptom, d.Here = federation.SymptomAbandoned, thousandths(float64(abandoned)/float64(all))
	}
	if abandoned > failed && by[pending] > by[Abandoned] {
		d.Symptom, d.Limit = federation.SymptomSlow, hung
	}
	return d, true
}

// symptom names what was wrong with most of the newest bad calls.
func (t *Target) symptom(now time.Duration) federation.Symptom {
	by, all := outcomes(t.log.calls, func(c *call) bool { return t.measure.against(c, now) == bad })
	switch {
	case t.measure.abandoned, 2*by[Abandoned] > all-by[pending]:
		return federation.SymptomAbandoned
	case t.measure.limit > 0:
		return federation.SymptomSlow
	}
	return federation.SymptomFailed
}

// outcomes counts the newest calls that are wanted, by their outcome.
func outcomes(calls []call, wanted func(*call) bool) (by [Void + 1]int, all int) {
	for c := range newestFirst(calls) {
		if wanted(c) {
			by[c.outcome]++
			if all++; all == habit {
				break
			}
		}
	}
	return by, all
}

func thousandths(share float64) uint16 { return uint16(math.Round(1000 * min(max(share, 0), 1))) }
