package failoverbench

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
)

// percentOf is the share of the calls of which is holds; 0 without calls.
func percentOf(calls []load.Result, is func(load.Result) bool) float64 {
	n := 0
	for _, c := range calls {
		if is(c) {
			n++
		}
	}
	return 100 * float64(n) / float64(max(1, len(calls)))
}

// settledAfter is the time from an event to the first call of which is holds, as it does of at least percent of the
// calls that are due in the window from there on. If no whole window before end qualifies, it returns the time until end,
// and false. calls are sorted.
func settledAfter(calls []load.Result, event, end time.Time, window time.Duration, percent float64, is func(load.Result) bool) (time.Duration, bool) {
	calls = load.Between(calls, event, end)
	for i, c := range calls {
		until := c.Scheduled.Add(window)
		if until.After(end) {
			break
		}
		if is(c) && percentOf(load.Between(calls[i:], c.Scheduled, until), is) >= percent {
			return c.Scheduled.Sub(event), true
		}
	}
	return end.Sub(event), false
}

// percentsByWindow is percentOf for each whole window between two times.
func percentsByWindow(calls []load.Result, from, to time.Time, window time.Duration, is func(load.Result) bool) (percents []float64) {
	for ; !from.Add(window).After(to); from = from.Add(window) {
		percents = append(percents, percentOf(load.Between(calls, from, from.Add(window)), is))
	}
	return percents
}

// median takes the upper of two middle values. There must be a value.
func median(values []float64) float64 {
	return slices.Sorted(slices.Values(values))[len(values)/2]
}
