package degraded

import (
	"iter"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
)

// evaluation is a class as the deciding parts see it: its calls, its state, and the findings about its latest degradation.
// They add to the findings, and only read the state.
type evaluation struct {
	series
	hold

	// onset is when the latest degradation began, and limit after how long its calls count as slow.
	onset, limit time.Duration
	// strict is true if the calls are no worse than the baseline, but miss the objectives or are too bad for a baseline.
	strict bool
	// down is true while all of its calls fail, and no other class is known to serve.
	down bool
	// excluded are the others that have turned out not to help, and get none of its calls. tried are those of them that
	// have failed with its calls. The rest are neighbors with the same degradation.
	excluded, tried []*evaluation
}

// peer is the same class of another target.
func (q *evaluation) peer(t *Target) *evaluation { return &t.class(q.write).evaluation }

func (q *evaluation) sibling() *evaluation { return &q.target.class(!q.write).evaluation }

func (q *evaluation) expectation(limit time.Duration) sample.Expectation {
	n := q.baseline.Expectation(limit, minSample)
	n.Of[Failed] = n.Of[Failed].AtMost(0.5) // it is never usual that most calls fail
	if q.strict && !q.baseline.Confirmed {
		n.CapUnconfirmed()
	}
	if q.strict {
		n.Within(q.group.rules.objectives)
	}
	return n
}

// others are those that the class is compared with. In a large group they are of the panel, if that has any.
func (q *evaluation) others() iter.Seq[*evaluation] {
	return func(yield func(*evaluation) bool) {
		g := q.group
		targets, left := g.targets, len(g.targets)
		if g.large() {
			if left = panelSize; slices.ContainsFunc(g.panel, q.comparesWith) {
				targets = g.panel
			}
		}
		for _, t := range targets {
			if !q.comparesWith(t) {
				continue
			}
			if left--; !yield(q.peer(t)) || left == 0 {
				return
			}
		}
	}
}

func (q *evaluation) comparesWith(t *Target) bool {
	o := q.peer(t)
	return o != q && !o.degraded() && t.refusals.part < 1 && !slices.Contains(q.excluded, o)
}

func (q *evaluation) hasOthers() bool {
	for range q.others() {
		return true
	}
	return false
}

// passOver excludes a cluster that has not helped, if there are others behind it.
func (q *evaluation) passOver(name string) bool {
	others := slices.Collect(q.others())
	i := slices.IndexFunc(others, func(o *evaluation) bool { return o.target.name == name })
	if i < 0 || len(others) == 1 || q.group.Replicas {
		return false
	}
	q.excluded, q.tried = append(q.excluded, others[i]), append(q.tried, others[i])
	return true
}

// here tallies the class's calls from a time on.
func (q *evaluation) here(from, now time.Duration) (t sample.Tally) {
	t.Add(q.log.Since(from), now, q.limit)
	return t
}

// there tallies the newest n calls of each other from a time on, and names the one that has had most.
func (q *evaluation) there(from, now time.Duration, n int) (t sample.Tally, busiest string) {
	most := 0
	for o := range q.others() {
		calls := o.log.Since(from)
		if t.Add(sample.Newest(calls, n+len(o.log.Since(now-min(q.limit, defaultLimit)))), now, q.limit); len(calls) > most {
			most, busiest = len(calls), o.target.name
		}
	}
	return t, busiest
}
