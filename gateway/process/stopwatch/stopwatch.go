// Package stopwatch times the steps of a request with fewer reads of the clock.
package stopwatch

import "time"

var epoch = time.Now()

// Start is time.Now for durations and deadlines. It reads only the monotonic clock, where time.Now reads the wall clock
// too. So its time of day misses each step of that since the process began, and must not be shown or sent.
func Start() time.Time { return epoch.Add(time.Since(epoch)) }
