package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
)

// reading is the data on which one review of a Suspected class decides.
type reading struct {
	// here counts the class's calls since the onset. fresh counts its calls during the comparison, and there those of
	// the other targets.
	here, fresh, there sample.Tally
	// other names the busiest of the other targets.
	other   string
	verdict verdict
	// badThere is the number of calls at the other targets that have an anomaly.
	badThere float64
	// minStatistic is the G statistic from which calls move.
	minStatistic float64
	// recovery is the evidence that the symptoms have stopped, on the same scale.
	recovery float64
	// alike is the client and path that the bad calls have in common, if any.
	alike Kind
	// hangs is true if the target has answered no call since the onset.
	hangs bool
	// noHelp is true if the other targets have proved no better. warming is true if they still get calls, because
	// they may only be cold.
	noHelp, warming bool
}

// read counts and weighs the calls on both sides. It also updates the class's latency limit and onset.
func (p *comparison) read(q *evaluation, now time.Duration, saved int) (r reading) {
	from := q.since
	if q.group.Replicas { // the other pods had comparable calls before the suspicion too
		from = q.onset
	}
	q.limit = q.group.rules.lateAfter(limitFor(q, now, p.floor))
	r.here, r.fresh = q.here(q.onset, now), q.here(from, now)
	r.hangs = hangs(q, now, &r.here)
	if r.hangs {
		r.fresh = r.here
	}
	r.there, r.other = q.there(from, now, maxCalls)
	r.verdict = weigh(q, &r.here, &r.there)

	trimOnset(q, now, r.verdict.symptoms)
	r.recovery, r.alike = trend(q, now, r.verdict.symptoms)
	r.minStatistic = needed(q, now, &r.verdict, &r.here)
	r.badThere = r.there.Showing(r.verdict.anomalies).Bad
	r.noHelp = p.othersDoNotHelp(q, &r.verdict, &r.here, &r.there)
	r.warming = r.noHelp && p.warms(q, now, &r.verdict, &r.there, saved)
	return r
}

func (r *reading) falseAlarm() bool { return r.verdict.symptoms == 0 && r.here.All >= few }

// betterThere is true if the other targets serve significantly better. The calls that raised the suspicion are a
// biased sample, so the later calls must show the difference too.
func (r *reading) betterThere() bool {
	return r.verdict.proof(&r.here, &r.there) >= r.minStatistic &&
		r.verdict.proof(&r.fresh, &r.there) >= freshProof*r.minStatistic
}

// riskyToDivert is true if the next call may succeed here and fail elsewhere: the latest call here was good, and some
// diverted calls were bad.
func (r *reading) riskyToDivert() bool {
	outageMayBeOver := r.recovery >= oneGoodCall && r.verdict.here.Bad >= mostCalls
	wouldDivert := !r.noHelp || r.warming
	return outageMayBeOver && r.badThere > 0 && wouldDivert
}

// failedThere is true if the other targets are no better, and at least two of their bad calls have ended.
func (r *reading) failedThere() bool {
	return r.noHelp && r.badThere-float64(r.there.By[pending]) >= 2
}

func (r *reading) hangsOnlyHere() bool {
	return r.hangs && r.badThere == 0 && r.there.By[pending] == 0
}

// worthDiverting is true if the symptoms persist, and the other targets may still prove better.
func (r *reading) worthDiverting() bool {
	symptoms := r.verdict.symptoms
	persists := r.fresh.All == 0 || r.fresh.Showing(symptoms).Bad > 0
	// Slow answers are still correct, so the comparison can wait for a larger sample.
	brieflySlow := symptoms == slowness && r.here.Slow[Served] > 0 && r.here.Showing(slowness).Bad < minSample
	return !r.noHelp && persists && !brieflySlow
}
