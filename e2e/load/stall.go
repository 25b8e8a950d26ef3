package load

import (
	"slices"
	"time"
)

// Stall is by how much the slowest request that was due in [from, to) took longer than usual. A failed request
// counts until its retry has succeeded: the first successful one that was due after its failure, or else until the last one ended.
// results are sorted, and may go on beyond to.
func Stall(results []Result, from, to time.Time, usual time.Duration) time.Duration {
	slowest := usual
	for _, r := range Between(results, from, to) {
		end := r.Scheduled.Add(r.Latency)
		if r.Err != nil {
			retry := results[len(results)-1]
			if n := slices.IndexFunc(results, func(o Result) bool { return o.Err == nil && !o.Scheduled.Before(end) }); n >= 0 {
				retry = results[n]
			}
			end = retry.Scheduled.Add(retry.Latency)
		}
		slowest = max(slowest, r.Latency, end.Sub(r.Scheduled))
	}
	return slowest - usual
}
