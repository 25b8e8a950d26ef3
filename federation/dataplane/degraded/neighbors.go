package degraded

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
)

// passOverNeighbors takes the neighbors that share the degradation out of the comparison, if any other cluster is left. A group
// may know all of its targets only after a call has gone elsewhere, so one is sent first. It says whether it has done either.
func (p *comparison) passOverNeighbors(q *evaluation, now time.Duration, r *reading) bool {
	symptoms := r.verdict.symptoms
	var alike []*evaluation
	var theirs stat.Ratio
	ours, left := r.here.Showing(symptoms), 0
	for o := range q.others() {
		if left++; !o.isNeighbor(now) {
			continue
		}
		var t sample.Tally
		t.Add(o.log.Since(q.onset), now, q.limit)
		if own := t.Showing(symptoms); ours.Exceeds(own) < likely {
			alike, theirs, left = append(alike, o), theirs.Plus(own), left-1
		}
	}
	n := q.expectation(q.limit)
	shared := 2*theirs.Share() >= ours.Share() && theirs.Exceeds(n.Showing(symptoms)) >= likely
	switch {
	case theirs.Bad < 2 || !shared && !r.noHelp:
		return false
	case left > 0:
		q.excluded, p.diverted = append(q.excluded, alike...), 0
		return true
	case !p.begun:
		p.credit, p.pace = 1, 1
		return true
	}
	return false
}

// recallNeighbors lets the neighbors that have turned out to be well take the calls that have moved. One that
// has failed with those is not among them: it may be well only without them.
func (m *move) recallNeighbors(q *evaluation, now time.Duration) {
	found := m.found.Showing(m.symptoms)
	q.excluded = slices.DeleteFunc(q.excluded, func(o *evaluation) bool {
		if o.state != Trusted || slices.Contains(q.tried, o) {
			return false
		}
		var t sample.Tally
		t.Add(o.log.Since(max(m.left, o.since)), now, q.limit)
		r := t.Showing(m.symptoms)
		return found.Exceeds(r) >= certain && 2*r.Share() < found.Share()
	})
}
