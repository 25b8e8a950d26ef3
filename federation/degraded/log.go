package degraded

import (
	"slices"
	"sort"
	"time"
)

type call struct {
	began, took time.Duration
	kind        Kind
	outcome     Outcome
	// pooled says that another gateway has made it, and reported that the others have been told.
	pooled, reported bool
	// idle is true while a connection has carried no byte, and unused is how long it took the client to send one.
	idle   bool
	unused time.Duration
	// excused is how much of its time may have been lost in the gateways.
	excused time.Duration
}

// at returns how long the caller has waited for the target so far, and the outcome as the rule counts it.
func (c *call) at(now time.Duration) (waited time.Duration, o Outcome) {
	if waited, o = c.took, c.outcome; o == pending {
		waited = now - c.began
	}
	waited -= c.unused
	switch waited -= min(c.excused, max(waited, 0)); {
	case c.idle:
		o = Void
	case o == Refused && waited <= minLimit: // it has gone on to the next target, and lost little
		o = Declined
	case o == Refused:
		o = Failed
	case waited >= noAnswer && (o == pending || answers.has(o)):
		o = Abandoned
	}
	return waited, o
}

// log is a sample of calls, oldest first. A call is entered when it begins, so one that never ends counts too.
// No two calls have the same time, which therefore identifies them.
type log struct {
	calls []call
	due   time.Duration // when the next call would be taken at the steady rate
}

// admits says whether a call is part of the sample.
func (l *log) admits(now time.Duration) bool {
	if l.due-now > sampleBurst*sampleEvery {
		return false
	}
	l.due = max(l.due, now) + sampleEvery
	return true
}

// add returns the call's time, which it may have put off by some nanoseconds.
func (l *log) add(c call) time.Duration {
	if len(l.calls) == maxCalls {
		l.dropBefore(l.calls[minSample].began)
	}
	i := l.index(c.began)
	for ; i < len(l.calls) && l.calls[i].began == c.began; i++ {
		c.began++
	}
	l.calls = slices.Insert(l.calls, i, c)
	return c.began
}

// find returns nil for a call that the log does not have.
func (l *log) find(began time.Duration) *call {
	if calls := l.since(began); len(calls) > 0 && calls[0].began == began {
		return &calls[0]
	}
	return nil
}

// end gives a call its outcome. An answer that breaks off a while later is entered anew, or the newest calls would always seem good.
func (l *log) end(c *call, now time.Duration, o Outcome) {
	switch age := now - c.began; {
	case !answers.has(c.outcome):
		c.took, c.outcome = age, o
	case o == Failed && age > c.took+Impatient && age < noAnswer:
		c.outcome = Void
		l.add(call{began: now - c.took, took: c.took, kind: c.kind, outcome: o})
	default:
		c.outcome = o
	}
}

func (l *log) dropBefore(at time.Duration) {
	if len(l.calls) == 0 || l.calls[0].began >= at {
		return
	}
	if l.calls = slices.Delete(l.calls, 0, l.index(at)); len(l.calls) == 0 {
		l.calls = nil
	}
}

// since are the calls that began at a time or later.
func (l *log) since(at time.Duration) []call { return l.calls[l.index(at):] }

func (l *log) index(at time.Duration) int {
	switch n := len(l.calls); { // most searches are for the newest call, and its memory is at hand
	case n == 0 || l.calls[n-1].began < at:
		return n
	case l.calls[n-1].began == at:
		return n - 1
	}
	return sort.Search(len(l.calls), func(i int) bool { return l.calls[i].began >= at })
}

func newest(calls []call, n int) []call { return calls[max(0, len(calls)-n):] }
