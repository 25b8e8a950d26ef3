package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
)

// findOnset returns the time since which one of the given signals is significantly more frequent than in the baseline.
// It looks at the calls since from, which count as slow after limit.
func findOnset(q *evaluation, from, now, limit time.Duration, among signals) (onset time.Duration, found bool) {
	search := newOnsetSearch(q, now, limit, among)
	calls := q.log.Since(from)
	for i := len(calls) - 1; i >= 0; i-- {
		search.add(&calls[i])
	}
	return search.onset, search.found
}

// onsetSearch takes calls from the newest to the oldest, and tests each bad one as the start of a degradation.
type onsetSearch struct {
	now, limit time.Duration
	among      signals
	expected   sample.Expectation
	// A degradation must last for minDuration, unless minBurst calls have had the same bad outcome.
	minDuration time.Duration
	minBurst    float64
	// slowMargin is how far the share of slow calls must exceed the baseline.
	slowMargin float64

	// badBy counts the bad calls by outcome, and the slow ones under pending.
	badBy [outcomes]float64
	// outcomeSample and latencySample count the calls among which bad outcomes and slow calls are a share.
	outcomeSample, latencySample float64

	// minStatistic is the G statistic that an onset must reach: first the threshold, then that of the best onset so far.
	minStatistic float64
	onset        time.Duration
	found        bool
}

func newOnsetSearch(q *evaluation, now, limit time.Duration, among signals) onsetSearch {
	s := onsetSearch{
		now: now, limit: limit, among: among, expected: q.expectation(limit),
		minDuration: minSpan, minBurst: minBad, slowMargin: minSlow, minStatistic: conclusive,
	}
	switch {
	case q.tolerated != nil:
		s.expected = q.tolerated.Expectation(limit, minBad)
	case !q.baseline.Known():
		s.among &^= statuses
		s.minStatistic = certain
	}
	if q.group.Replicas { // a bad pod must be ejected before calls leave its whole cluster
		s.minDuration, s.minBurst, s.minStatistic = minSpan/2, few, certain
	}
	if limit == q.group.rules.objectives.LatencyP99 {
		s.slowMargin = minWrong
	}
	return s
}

// add counts the next older call.
func (s *onsetSearch) add(c *sample.Call) {
	waited, o := c.At(s.now)
	if o == Void {
		return
	}
	overdue := o == pending && waited > min(s.limit, defaultLimit)
	if !overdue {
		s.outcomeSample++
	}
	if o != pending && s.among.Has(o) {
		s.addBad(o, c.Began, s.outcomeSample, minWrong)
	}
	// A call younger than the limit cannot be slow yet, so counting it would bias the sample.
	if s.among&slowness != 0 && s.now-c.Began > s.limit {
		s.latencySample++
		if waited > s.limit {
			s.addBad(pending, c.Began, s.latencySample, s.slowMargin)
		}
	}
}

// addBad counts a bad call, and makes it the onset if no newer call has stronger evidence.
func (s *onsetSearch) addBad(o Outcome, began time.Duration, among, margin float64) {
	s.badBy[o]++
	r, expected := stat.Ratio{Bad: s.badBy[o], All: among}, s.expected.Of[o]
	if !s.enoughBad(o, began) || !risenAbove(r, expected.Share(), margin) {
		return
	}
	statistic := r.Exceeds(expected)
	outage := r.Bad >= minSample/2 && r.Share() >= nearlyAll
	if outage { // a baseline of few calls gives weak evidence, and would otherwise learn the outage as normal
		statistic *= 2
	}
	if statistic >= s.minStatistic {
		s.minStatistic, s.onset, s.found = statistic, began, true
	}
}

// enoughBad is true if the bad calls since began are more than a brief hiccup.
func (s *onsetSearch) enoughBad(o Outcome, began time.Duration) bool {
	lasted := s.now-began >= s.minDuration
	burst := o != pending && s.badBy[o] >= s.minBurst
	return s.badBy[o] >= few && (lasted || burst)
}

// risenAbove is true if r exceeds the expected share by margin, and by enough for a move to help.
func risenAbove(r stat.Ratio, expected, margin float64) bool {
	worthMoving := helpful*r.Share() >= expected || r.Bad >= r.All
	return r.Share() >= expected+margin && worthMoving
}
