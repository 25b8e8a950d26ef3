package sample

import (
	"slices"
	"sort"
	"time"
)

// Call is an entry of a Log.
type Call struct {
	Began, Took time.Duration
	Kind        Kind
	Outcome     Outcome
	// Pooled says that another gateway has made it, and Reported that the others have been told.
	Pooled, Reported bool
	// Idle is true while a connection has carried no byte, and Unused is how long it took the client to send one.
	Idle   bool
	Unused time.Duration
	// Excused is how much of its time may have been lost in the gateways.
	Excused time.Duration
}

// At returns how long the caller has waited for the target so far, and the outcome as the rule counts it.
func (c *Call) At(now time.Duration) (waited time.Duration, o Outcome) {
	if waited, o = c.Took, c.Outcome; o == Pending {
		waited = now - c.Began
	}
	waited -= c.Unused
	switch waited -= min(c.Excused, max(waited, 0)); {
	case c.Idle:
		o = Void
	case o == Refused && waited <= MinLimit: // it has gone on to the next target, and lost little
		o = Declined
	case o == Refused:
		o = Failed
	case waited >= NoAnswer && (o == Pending || Answers.Has(o)):
		o = Abandoned
	}
	return waited, o
}

// Log is a sample of calls, oldest first. A call is entered when it begins, so one that never ends counts too.
// No two calls have the same time, which therefore identifies them.
type Log struct {
	Calls []Call
	due   time.Duration // when the next call would be taken at the steady rate
}

// Admits says whether a call is part of the sample.
func (l *Log) Admits(now time.Duration) bool {
	if l.due-now > Burst*Every {
		return false
	}
	l.due = max(l.due, now) + Every
	return true
}

// Add returns the call's time, which it may have put off by some nanoseconds.
func (l *Log) Add(c Call) time.Duration {
	if len(l.Calls) == MaxCalls {
		l.DropBefore(l.Calls[MinCalls].Began)
	}
	i := l.index(c.Began)
	for ; i < len(l.Calls) && l.Calls[i].Began == c.Began; i++ {
		c.Began++
	}
	l.Calls = slices.Insert(l.Calls, i, c)
	return c.Began
}

// Find returns nil for a call that the log does not have.
func (l *Log) Find(began time.Duration) *Call {
	if calls := l.Since(began); len(calls) > 0 && calls[0].Began == began {
		return &calls[0]
	}
	return nil
}

// End gives a call its outcome. An answer that breaks off a while later is entered anew, or the newest calls would always seem good.
func (l *Log) End(c *Call, now time.Duration, o Outcome) {
	switch age := now - c.Began; {
	case !Answers.Has(c.Outcome):
		c.Took, c.Outcome = age, o
	case o == Failed && age > c.Took+Impatient && age < NoAnswer:
		c.Outcome = Void
		l.Add(Call{Began: now - c.Took, Took: c.Took, Kind: c.Kind, Outcome: o})
	default:
		c.Outcome = o
	}
}

// DropBefore forgets the calls that began before a time.
func (l *Log) DropBefore(at time.Duration) {
	if len(l.Calls) == 0 || l.Calls[0].Began >= at {
		return
	}
	if l.Calls = slices.Delete(l.Calls, 0, l.index(at)); len(l.Calls) == 0 {
		l.Calls = nil
	}
}

// Since are the calls that began at a time or later.
func (l *Log) Since(at time.Duration) []Call { return l.Calls[l.index(at):] }

// Between are the calls that began from one time until before another.
func (l *Log) Between(from, until time.Duration) []Call { return l.Calls[l.index(from):l.index(until)] }

func (l *Log) index(at time.Duration) int {
	switch n := len(l.Calls); { // most searches are for the newest call, and its memory is at hand
	case n == 0 || l.Calls[n-1].Began < at:
		return n
	case l.Calls[n-1].Began == at:
		return n - 1
	}
	return sort.Search(len(l.Calls), func(i int) bool { return l.Calls[i].Began >= at })
}

// Newest returns the last n calls.
func Newest(calls []Call, n int) []Call { return calls[max(0, len(calls)-n):] }
