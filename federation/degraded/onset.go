package degraded

import "time"

// findOnset returns the time since which one of the given signals is significantly more frequent than in the baseline.
// A call counts as slow after limit.
func (c *class) findOnset(now, limit time.Duration, among signals) (onset time.Duration, found bool) {
	search := c.newOnsetSearch(now, limit, among)
	calls := c.log.since(c.learned)
	for i := len(calls) - 1; i >= 0; i-- {
		search.add(&calls[i])
	}
	return search.onset, search.found
}

// onsetSearch takes calls from the newest to the oldest, and tests each bad one as the start of a degradation.
type onsetSearch struct {
	now, limit time.Duration
	among      signals
	expected   expectation
	// A degradation must last for minDuration, unless minBurst calls have had the same bad outcome.
	minDuration time.Duration
	minBurst    float64
	// slowMargin is how far the share of slow calls must exceed the baseline.
	slowMargin float64

	// bad counts the bad calls by outcome, and the slow ones under pending.
	bad [outcomes]float64
	// outcomeSample and latencySample count the calls among which bad outcomes and slow calls are a share.
	outcomeSample, latencySample float64

	// minStatistic is the G statistic that an onset must reach: first the threshold, then that of the best onset so far.
	minStatistic float64
	onset        time.Duration
	found        bool
}

func (c *class) newOnsetSearch(now, limit time.Duration, among signals) onsetSearch {
	s := onsetSearch{
		now: now, limit: limit, among: among, expected: c.expectation(limit),
		minDuration: minSpan, minBurst: minBad, slowMargin: minSlow, minStatistic: conclusive,
	}
	switch {
	case c.backoff.tolerated != nil:
		s.expected = c.backoff.tolerated.expectation(limit, minBad)
	case !c.baseline.known():
		s.among &^= statuses
		s.minStatistic = certain
	}
	if c.group.Replicas { // a bad pod must be ejected before calls leave its whole cluster
		s.minDuration, s.minBurst, s.minStatistic = minSpan/2, few, certain
	}
	if limit == c.group.policy.Objectives.LatencyP99 {
		s.slowMargin = minWrong
	}
	return s
}

// add counts the next older call.
func (s *onsetSearch) add(c *call) {
	waited, o := c.at(s.now)
	if o == Void {
		return
	}
	overdue := o == pending && waited > min(s.limit, defaultLimit)
	if !overdue {
		s.outcomeSample++
	}
	if o != pending && s.among.has(o) {
		s.addBad(o, c.began, s.outcomeSample, minWrong)
	}
	// A call younger than the limit cannot be slow yet, so counting it would bias the sample.
	if s.among&slowness != 0 && s.now-c.began > s.limit {
		s.latencySample++
		if waited > s.limit {
			s.addBad(pending, c.began, s.latencySample, s.slowMargin)
		}
	}
}

// addBad counts a bad call, and makes it the onset if no newer call has stronger evidence.
func (s *onsetSearch) addBad(o Outcome, began time.Duration, sample, margin float64) {
	s.bad[o]++
	r, expected := ratio{s.bad[o], sample}, s.expected.of[o]
	if !s.enoughBad(o, began) || !risenAbove(r, expected.share(), margin) {
		return
	}
	statistic := r.exceeds(expected)
	outage := r.bad >= minSample/2 && r.share() >= nearlyAll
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
	burst := o != pending && s.bad[o] >= s.minBurst
	return s.bad[o] >= few && (lasted || burst)
}

// risenAbove is true if r exceeds the expected share by margin, and by enough for a move to help.
func risenAbove(r ratio, expected, margin float64) bool {
	worthMoving := helpful*r.share() >= expected || r.bad >= r.all
	return r.share() >= expected+margin && worthMoving
}
