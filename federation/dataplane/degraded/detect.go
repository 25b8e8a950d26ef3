package degraded

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// detection watches a Trusted class.
type detection struct {
	change change
	// probationEnds is until when the class is still tested as the last step of a return.
	probationEnds time.Duration
}

// review suspects the class if its newest calls are worse than usual, and else has it learn from the older ones.
func (d *detection) review(q *evaluation, now time.Duration) decision {
	g := q.group
	if now < d.probationEnds && q.tolerated == nil {
		if step, failed := findFailedStep(q, now, q.learned, overwhelming); failed {
			return step.back(q)
		}
	}
	find := findDegradation
	if g.rules.cautious {
		find = d.findCautiously
	}
	onset, found := find(q, now)
	switch {
	case found, d.change.since == now:
		q.learn(onset, now)
	case d.change.since == 0:
		q.learn(max(min(q.learnUntil(now), q.recentFailure(now)), now-memory/2), now)
	}
	if !found || g.rules.off || !g.mayDegrade(q.target) || !q.hasOthers() && len(g.targets) != 1 {
		return decision{}
	}
	// The calls of another cluster's comparison may be picked for being bad.
	if !q.firstChoice && slices.ContainsFunc(g.untrusted, func(o *class) bool { return o.write == q.write && o.state == Suspected }) {
		return decision{}
	}
	return decision{action: suspect, onset: onset, limit: q.baseline.Limit()}
}

// findDegradation tests the newest calls against the baseline, and then against what a baseline may have.
func findDegradation(q *evaluation, now time.Duration) (onset time.Duration, found bool) {
	r, backingOff := &q.group.rules, q.tolerated != nil
	q.strict = q.strict && backingOff
	if onset, found = findOnset(q, q.learned, now, r.lateAfter(q.reference().Limit()), r.triggers); found {
		q.strict = false
		return onset, true
	}
	if backingOff || q.baseline.Confirmed && r.objectives == (federation.Objectives{}) {
		return 0, false
	}
	q.strict = true
	onset, q.strict = findOnset(q, q.learned, now, cmp.Or(r.objectives.LatencyP99, defaultLimit), r.triggers&^statuses)
	return onset, q.strict
}
