package degraded

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
)

// A plain outage is a cluster that fails every call while another serves them as usual. Comparisons, backoffs and splits
// weigh harder cases, and their waits depend on what came before. This rule comes ahead of them, and has no memory.

// outage is the search for a serving cluster, for the reads or the writes of a group.
type outage struct {
	// until is when the search ends, unless a class is found down again.
	until time.Duration
	// next is the class that the present call is to try; nil is none.
	next *evaluation
}

// downSince returns when the class's calls began to fail, if all have failed for Config.Proof.
func (s *series) downSince(now time.Duration) (onset time.Duration, down bool) {
	first := len(s.log.Calls)
	for first > 0 && !answers.Has(s.log.Calls[first-1].Outcome) {
		first--
	}
	calls := s.log.Calls[first:]
	if len(calls) < minBad || now-calls[0].Began-calls[0].Took < s.group.cfg.Proof || now-calls[len(calls)-1].Began > noAnswer {
		return 0, false
	}
	run, usual := s.count(calls, now, unserved), s.usual().Expectation(noAnswer, 0)
	unusual := run.Exceeds(usual.Showing(unserved)) >= overwhelming || s.count(calls, now, 1<<Failed).Above(maxUsualFailures) >= overwhelming
	return calls[0].Began, run.Bad >= minBad && run.Share() >= nearlyAll && unusual
}

// queues is true if the calls go unanswered after a cluster was left for slow answers. Each may then be too small, and serve
// only while it has no calls. The search for a split deals with that.
func queues(q *evaluation, onset, now time.Duration) bool {
	overloaded := func(o *class) bool { return o.write == q.write && o.move != nil && o.move.fromOverload() }
	return slices.ContainsFunc(q.group.untrusted, overloaded) && q.count(q.log.Since(onset), now, unanswered).Share() >= half
}

// usual is the baseline that knows the most of the group's reads or writes.
func (s *series) usual() *sample.Baseline {
	b := s.baseline
	for _, t := range s.group.targets {
		if o := t.class(s.write).baseline; o.All > b.All {
			b = o
		}
	}
	return b
}

// servedSince counts the class's newest calls that have been answered as usual, and says when the first of them began.
func (s *series) servedSince(now time.Duration, usual *sample.Expectation) (from time.Duration, calls int) {
	for _, call := range slices.Backward(s.log.Calls) {
		switch waited, o := call.At(now); {
		case now-call.Began > noAnswer+s.group.cfg.Proof && calls == 0:
			return from, 0
		case o == Void, o == Canceled, o == pending && waited <= max(defaultLimit, usual.Limit):
		case o == Served, o == Reached, statuses.Has(o) && usual.Of[o].Share() >= minWrong:
			from, calls = call.Began, calls+1
		default:
			return from, calls
		}
	}
	return from, calls
}

// review moves the calls of a class that is down, if another serves. Otherwise it has the others tried.
func (o *outage) review(q *evaluation, now time.Duration) decision {
	g := q.group
	if q.down = false; g.Replicas || g.rules.off || q.part >= 1 || !g.mayDegrade(q.target) {
		return decision{}
	}
	onset, down := q.downSince(now)
	if !down || !g.rules.failuresOnly && queues(q, onset, now) {
		return decision{}
	}
	serving, from := servingOther(q, now)
	if serving == nil {
		q.down, o.until = true, now+g.cfg.Proof
		return decision{}
	}
	for _, c := range g.untrusted {
		c.excluded = slices.DeleteFunc(c.excluded, func(x *evaluation) bool { return x == serving })
	}
	switch {
	case serving.degraded(): // if it comes first in the route, that is all it takes
		return decision{action: reinstate, other: serving}
	case q.log.Calls[len(q.log.Calls)-1].Began < serving.since: // it has had no call since that was done
		return decision{}
	}
	q.excluded, q.tried = nil, nil
	for other := range q.others() {
		if other != serving && !other.isNeighbor(now) {
			q.excluded = append(q.excluded, other)
		}
	}
	return decision{action: leave, onset: onset, limit: g.rules.lateAfter(q.baseline.Limit()), from: from, symptoms: unserved}
}

// servingOther returns a class that serves as usual, and since when. It prefers one that is not degraded. In a split, that
// must have lasted: the other has failed under all calls before.
func servingOther(q *evaluation, now time.Duration) (serving *evaluation, from time.Duration) {
	b := q.usual()
	usual := b.Expectation(b.Limit(), minSample)
	for _, t := range q.group.targets {
		o := q.peer(t)
		if o == q || t.refusals.part >= 1 || serving != nil && (!serving.degraded() || o.degraded()) {
			continue
		}
		if since, calls := o.servedSince(now, &usual); calls >= few && (q.state != Shifting || now-since >= noAnswer) {
			serving, from = o, since
		}
	}
	return serving, from
}

// dueForProbe says whether a class should get a call that would fail where it is going. Each gets one in Config.Proof, and
// further ones while they succeed.
func (s *series) dueForProbe(now time.Duration) bool {
	calls := s.log.Calls
	if len(calls) == 0 || calls[len(calls)-1].Began < s.probed {
		return now-s.probed >= s.group.cfg.Proof
	}
	latest := &calls[len(calls)-1]
	wait := s.group.cfg.Proof
	if statuses.Has(latest.Outcome) { // another answer may mislead its caller, which is worse than a failure
		wait = s.group.cfg.HoldMax
	} else if latest.Outcome == pending || latest.Outcome == Abandoned { // calls pile up in a cluster that hangs
		wait = noAnswer
	}
	return now-latest.Began >= wait || latest.Outcome == Served && now-s.probed >= reviewEvery
}

// steers sends single calls from a class that is down to the others. decided is false for all other calls, such as a bystander's.
func (o *outage) steers(q *evaluation, now time.Duration, turn Turn, bystander bool) (takes, decided bool) {
	if turn == Own {
		o.next = nil
	}
	switch {
	case o.next != nil:
		if takes = o.next == q; takes {
			o.next = nil
		}
		return takes, true
	case now >= o.until:
		return false, false
	case !q.down && q.dueForProbe(now):
		q.probed = now
		return true, true
	case !q.down, bystander:
		return false, false
	}
	for _, t := range q.group.targets {
		if other := q.peer(t); other != q && t.refusals.part < 1 && other.dueForProbe(now) {
			o.next, other.probed = other, now
			return false, true
		}
	}
	return false, false
}
