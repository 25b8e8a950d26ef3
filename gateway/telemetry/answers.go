package telemetry

import (
	"math/bits"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// AnswerTotals counts what callers have got from one cluster. The counts only grow, and may wrap around.
type AnswerTotals struct {
	Counts federation.AnswerCounts
	// Writes is the part of Counts whose method is not safe.
	Writes federation.AnswerCounts
	Late   uint32
	// Waited counts the calls by the time until their response began. The first bucket ends at 1 ms, and each is twice as long as the one before.
	Waited [federation.DrillBuckets]uint32
}

// Since is what has been counted after an earlier reading.
func (a AnswerTotals) Since(earlier AnswerTotals) AnswerTotals {
	a.Late -= earlier.Late
	for i := range a.Counts {
		a.Counts[i] -= earlier.Counts[i]
		a.Writes[i] -= earlier.Writes[i]
	}
	for i := range a.Waited {
		a.Waited[i] -= earlier.Waited[i]
	}
	return a
}

func (a AnswerTotals) plus(o AnswerTotals) AnswerTotals {
	a.Counts, a.Writes, a.Late = a.Counts.Plus(o.Counts), a.Writes.Plus(o.Writes), a.Late+o.Late
	for i := range a.Waited {
		a.Waited[i] += o.Waited[i]
	}
	return a
}

// Quantile is the end of the bucket that has a quantile of Waited; 0 without calls.
func (a AnswerTotals) Quantile(q float64) time.Duration {
	left := q * float64(a.Counts.Total())
	for i, n := range a.Waited {
		if left -= float64(n); n > 0 && left <= 0 {
			return time.Millisecond << i
		}
	}
	return 0
}

// answerPeriod is how often an answerHistory keeps its totals.
const answerPeriod = 15 * time.Second

// answerHistory is a target's totals now, and at the start of this period and of the one before.
type answerHistory struct {
	now, thisPeriod, lastPeriod AnswerTotals
	period                      time.Duration
}

func (h *answerHistory) turn(now time.Duration) {
	switch period := now.Truncate(answerPeriod); period - h.period {
	case 0:
	case answerPeriod:
		h.lastPeriod, h.thisPeriod, h.period = h.thisPeriod, h.now, period
	default:
		h.lastPeriod, h.thisPeriod, h.period = h.now, h.now, period
	}
}

// countAnswer counts what a caller has got, in the totals and in the window. The caller holds the target's lock.
func (to *target) countAnswer(now time.Duration, r *callstats.Result, v *callstats.Verdict) {
	if r.Left || v.Answer == federation.AnswerAbandoned && v.Waited < degraded.Impatient {
		return
	}
	h, recent := &to.answers, to.slot(now)
	h.turn(now)
	recent.Answers[v.Answer]++
	h.now.Counts[v.Answer]++
	if r.Write {
		recent.Writes[v.Answer]++
		h.now.Writes[v.Answer]++
	}
	h.now.Waited[min(bits.Len64(uint64(max(v.Waited-1, 0)/time.Millisecond)), len(h.now.Waited)-1)]++ //nolint:gosec // not negative
	if r.Late {
		h.now.Late++
	}
}

// Left counts a client that has given up. In HTTP/1 its request goes on, and may end much later, or with a response that nobody reads.
func (s *Service) Left(t *table.Table, r callstats.Result) {
	r.End = callstats.Canceled
	to, v, now := s.target(t, r.Cluster, r.Protocol), r.Verdict(), s.requests.now()
	to.mu.Lock()
	defer to.mu.Unlock()
	to.countAnswer(now, &r, &v)
	s.countPair(to, now, &r, &v)
}

// Answers returns a port's totals by cluster: now, and as they were 15 to 30 s ago.
func (r *Requests) Answers(port federation.ServicePort) (now, earlier map[federation.ClusterName]AnswerTotals) {
	now, earlier = map[federation.ClusterName]AnswerTotals{}, map[federation.ClusterName]AnswerTotals{}
	for _, to := range r.Service(port).all() {
		to.mu.Lock()
		to.answers.turn(r.now())
		now[to.cluster], earlier[to.cluster] = now[to.cluster].plus(to.answers.now), earlier[to.cluster].plus(to.answers.lastPeriod)
		to.mu.Unlock()
	}
	return now, earlier
}
