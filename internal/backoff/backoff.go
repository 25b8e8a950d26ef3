// Package backoff is the wait between attempts to reach a peer: it doubles after each failure
// up to a limit, and is jittered so that clients that failed together do not return together.
package backoff

import (
	"math/rand/v2"
	"time"
)

// Backoff counts the failures in a row of one retry loop. It is not safe for concurrent use.
type Backoff struct {
	// Min is the wait after the first failure and Max the longest, both before jitter.
	Min, Max time.Duration

	failures int
}

// Next counts a failure and returns how long to wait.
func (b *Backoff) Next() time.Duration {
	b.failures++
	return b.Delay(b.failures - 1)
}

// Reset forgets the failures.
func (b *Backoff) Reset() { b.failures = 0 }

// Delay is the jittered wait after Min has been doubled so many times. It changes nothing,
// and serves callers that count failures themselves.
func (b Backoff) Delay(doublings int) time.Duration {
	if doublings = min(doublings, 62); b.Min > b.Max>>doublings {
		return Jitter(b.Max)
	}
	return Jitter(b.Min << doublings)
}

// Jitter returns a random duration from d/2 to d.
func Jitter(d time.Duration) time.Duration { return d/2 + rand.N(d/2+1) }
