// Package sample keeps calls for package degraded: a bounded log of the newest, tallies of them, and baselines of the older ones.
//
// It owns how a call counts at a moment, and leaves all thresholds for moving traffic to its caller. Nothing is locked.
package sample

import "time"

const (
	// MaxCalls is how many calls a Log keeps.
	MaxCalls = 512
	// Every is the time for which a Log takes one call, so that a busy target costs no more than a quiet one.
	Every = 40 * time.Millisecond
	// Burst is how many calls a Log takes at once.
	Burst = 128
	// MinCalls is the number of calls from which a Baseline counts.
	MinCalls = 20
	// BaselineCalls is the number of calls at which a Baseline is halved.
	BaselineCalls = 16384
	// MinLimit is the least time after which a call is slow. Above it, a call is slow at about three times the usual median (slowBuckets).
	MinLimit = 300 * time.Millisecond
	// DefaultLimit is the time after which any call is slow, unless MinSlow of the calls usually take that long.
	DefaultLimit = time.Second
	// NoAnswer is the time after which a call counts as abandoned.
	NoAnswer = 10 * time.Second
	// MinSlow is the least share of slow calls that matters.
	MinSlow = 0.1
	// Impatient is the least wait after which a client's departure counts.
	Impatient = 100 * time.Millisecond

	slowBuckets = 3
)

// Outcome is what a caller has got.
type Outcome uint8

// The outcomes, which package degraded describes. Pending is none yet, and Outcomes is their number.
const (
	Pending Outcome = iota
	Served
	Failed
	Refused
	Abandoned
	Canceled
	Dropped
	Declined
	Void
	Reached
	Redirected
	Unauthorized
	NotFound
	Throttled
	Rejected
	Outcomes
)

// Signals is a set of outcomes. The bit of Pending stands for calls that are slow.
type Signals uint16

// The sets that have a name.
const (
	Slowness   Signals = 1 << Pending
	Failures   Signals = 1<<Failed | 1<<Dropped
	Unanswered Signals = 1 << Abandoned
	Unserved   Signals = Failures | Unanswered
	Statuses   Signals = 1<<Redirected | 1<<Unauthorized | 1<<NotFound | 1<<Throttled | 1<<Rejected
	Answers    Signals = 1<<Served | 1<<Reached | Statuses
)

// Has says whether an outcome is in the set.
func (s Signals) Has(o Outcome) bool { return s&(1<<o) != 0 }

// Cover says whether a call has one of the signals.
func (s Signals) Cover(o Outcome, slow bool) bool {
	return o != Pending && s.Has(o) || slow && s&Slowness != 0
}

// Kind tells calls apart.
type Kind struct {
	Client, Path uint32
	Write        bool
}
