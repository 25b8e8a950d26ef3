package engine

import "time"

const (
	// settlePerService keeps the rounds of a long burst of changes to a few percent of a core. A round copies
	// what is known of every service, so with a fixed pause the work for n new exports would grow with n².
	settlePerService = 100 * time.Microsecond
	// longestSettle bounds how much later a burst makes a failover's table.
	longestSettle = 200 * time.Millisecond
)

// settleFor is the pause between the rounds of a burst.
func settleFor(least time.Duration, services int) time.Duration {
	return max(least, min(time.Duration(services)*settlePerService, longestSettle))
}
