package failoverbench

import (
	"slices"
	"time"
)

// stalls are the figures of what the slowest client feels: medians over runs, of the silent fault where they are worst.
func stalls(samples []Sample) (out []Figure) {
	for _, f := range []struct{ name, system string }{
		{"stall_ms", Ours}, {"kept_get_stall_ms", KeptGET}, {"kept_post_stall_ms", KeptPOST}, {"outbound_stall_ms", Outbound}, {"busy_stall_ms", Busy},
		{"haproxy_tuned_stall_ms", Tuned},
	} {
		var worst time.Duration
		for _, fault := range silent {
			worst = max(worst, medianStall(samples, fault, f.system))
		}
		if worst > 0 {
			out = append(out, Figure{f.name, millis(worst), "ms"})
		}
	}
	var ratio float64
	for _, fault := range silent {
		if theirs := medianStall(samples, fault, Tuned); theirs > 0 {
			ratio = max(ratio, float64(medianStall(samples, fault, Ours))/float64(theirs))
		}
	}
	if ratio > 0 {
		out = append(out, Figure{"stall_vs_haproxy_tuned_ratio", ratio, "ratio"})
	}
	return out
}

// medianStall is 0 without samples.
func medianStall(samples []Sample, fault, system string) time.Duration {
	var all []time.Duration
	for _, s := range Of(samples, fault, system) {
		all = append(all, s.Stall)
	}
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return all[len(all)/2]
}
