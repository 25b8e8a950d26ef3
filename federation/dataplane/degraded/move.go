package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
)

// move watches a degraded class.
type move struct {
	// symptoms is the signals that it was left for. found is its calls from the onset until it was left, which stand for staying.
	symptoms signals
	found    sample.Tally
	left     time.Duration
	// from is when the others' calls begin that count.
	from time.Duration
	// trialShare of the calls may be trials now.
	trialShare float64
	// waited is how long the newest failing call took when the latest hold began.
	waited time.Duration
	split  *split // nil is none
	// pause is how long the return has waited after its latest failed step.
	pause time.Duration
	// badThere is the share of the moved calls that were bad when they were last judged.
	badThere float64
	judged   time.Duration
}

// tried puts off further trials until the next review.
func (m *move) tried() bool {
	m.trialShare = 0
	return true
}

// fromOverload is true if the target answered slowly before the move. Only then can returning calls harm it.
func (m *move) fromOverload() bool { return m.found.Slow[Served] > 0 }

// leastHold bounds what the next trial may cost in waiting time.
func (m *move) leastHold(q *evaluation, now time.Duration) time.Duration {
	if !q.group.rules.failuresOnly {
		return 0
	}
	for _, call := range q.log.Since(q.onset) {
		if waited, o := call.At(now); m.symptoms.Cover(o, waited > q.limit) {
			m.waited = min(waited, noAnswer)
		}
	}
	return waitFactor * m.waited
}

// review judges the calls that have moved, and takes them back if they fare no better.
func (m *move) review(q *evaluation, now time.Duration) decision {
	if m.found.Open+m.found.By[pending] > 0 { // a slow call may yet turn out to hang
		m.found = sample.Tally{}
		m.found.Add(q.log.Between(q.onset, m.left), now, q.limit)
	}
	if g := q.group; g.large() && now-m.judged < g.routineEvery() {
		return decision{}
	}
	m.recallNeighbors(q, now)
	var v verdict
	for _, n := range [...]int{maxCalls, minBad, minSample} { // the first shows a small anomaly, and the others a collapse
		there, other := q.there(m.from, now, n)
		v = weigh(q, &m.found, &there)
		m.symptoms |= v.improves
		asBad := v.there.Bad >= nearlyAll*v.here.Bad && v.there.Wrong >= nearlyAll*v.here.Wrong
		if v.harms || asBad && v.there.Bad*float64(there.All) >= minSample/2 {
			return takeBack(q, &v, other)
		}
	}
	// The worse the others do, the less a trial costs, and the more a late return does.
	if m.badThere, m.judged = v.there.Bad, now; v.there.Bad > minSlow*v.here.Bad {
		return decision{action: hurry, hold: time.Duration(float64(q.group.cfg.HoldMin) * v.here.Bad / v.there.Bad)}
	}
	return decision{}
}

// takeBack ends a move that does not help as a whole. A severe degradation is worth the search for a split.
func takeBack(q *evaluation, v *verdict, other string) decision {
	switch {
	case q.passOver(other):
		return decision{action: compareAnew}
	case v.here.Bad < 0.5 || v.broken, v.there.Dominant == Failed && v.dominantThere >= nearlyAll: // a small standby would serve some
		return v.stays(other)
	}
	return decision{action: searchSplit}
}

// draws moves q without a comparison if its calls are as wrong as those of s, the class that has made this move. A rare class
// would otherwise stay for long in a cluster that is down.
func (m *move) draws(s, q *evaluation, now time.Duration) decision {
	var t sample.Tally
	onset, same := max(s.onset, q.learned), m.symptoms
	t.Add(q.log.Since(onset), now, s.limit)
	n, r := q.expectation(s.limit), t.Showing(same)
	asBad := r.Exceeds(n.Showing(same)) >= likely && r.Share() >= m.found.Showing(same).Share()/2
	brieflySlow := t.Showing(same&^slowness).Bad == 0 && r.Bad < few
	own := q.count(q.log.Since(onset), now, same)
	down := own.Bad >= few && min(own.Share(), m.found.Showing(same).Share()) >= nearlyAll
	if !asBad || brieflySlow || q.group.rules.cautious && !down {
		return decision{}
	}
	for _, o := range s.excluded {
		q.excluded = append(q.excluded, o.sibling())
	}
	for _, o := range s.tried {
		q.tried = append(q.tried, o.sibling())
	}
	if q.state != Trusted {
		return decision{action: leave, symptoms: same}
	}
	return decision{action: leave, symptoms: same, onset: onset, limit: q.group.rules.lateAfter(max(s.limit, q.baseline.Limit()))}
}

// allowed says whether rules that have just been set allow the move, and narrows it to them.
func (m *move) allowed(q *evaluation) bool {
	r := &q.group.rules
	if r.off || !r.failuresOnly {
		return !r.off
	}
	if m.symptoms &= r.triggers; q.limit < r.late {
		m.symptoms &^= slowness
	}
	q.limit = r.lateAfter(q.limit)
	return m.symptoms != 0 && (!q.needsMajority() || m.found.Showing(m.symptoms).Share() >= half)
}
