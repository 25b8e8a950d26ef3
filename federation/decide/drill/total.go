package drill

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// unnamedCluster stands for the clusters that did not recover in a stored run that does not name them.
const unnamedCluster = "a calling cluster"

// Total sums up a run. No figure in it is better than that of any reading.
func Total(r federation.DrillRun) federation.DrillTotal {
	t := r.Total
	if !hasTotal(r) {
		r.Total = federation.DrillTotal{Partial: len(r.Readings) >= federation.MaxDrillReadings} // the worst may have been left out
		t = total(r, nil, r.Readings, nil)
	}
	t.Phase, t.Reason = r.Phase, r.Reason
	if void(r) {
		t = federation.DrillTotal{DrillResult: t.DrillResult}
		t.Recovery, t.NotRecovered = 0, ""
	}
	t.DrillResult = provenResult(t.DrillResult)
	return t
}

// hasTotal says whether a stored run has a total of its own. It may have none, or still that of an earlier run.
func hasTotal(r federation.DrillRun) bool {
	return r.Total.Run != "" && r.Total.Run == r.Run && r.Total.Began.Equal(r.Began)
}

// total sums up all readings of a run. dead is as in Judge.
func total(r federation.DrillRun, dead []federation.ClusterName, readings []federation.DrillReading, more summaries) federation.DrillTotal {
	t := federation.DrillTotal{DrillResult: more.sum(readings), Partial: r.Total.Partial}
	t.Run, t.Began, t.Phase, t.Reason = r.Run, r.Began, r.Phase, r.Reason
	t.Latency = slowest(readings, func(one federation.DrillReading) time.Duration { return one.Latency })
	t.Failback = slowest(readings, func(one federation.DrillReading) time.Duration { return one.Failback })
	var clients []federation.ClusterName
	for _, one := range readings {
		if !one.Injected {
			continue
		}
		if !recovered(r.DrillSpec, dead, one) {
			clients = append(clients, cmp.Or(one.Client, unnamedCluster))
		}
		if r.Phase == federation.DrillFailed {
			t.Missed = append(t.Missed, missedObjectives(r.DrillSpec, dead, one)...)
		}
	}
	for name, s := range more {
		t.Latency, t.Failback = slower(t.Latency, s.Latency), slower(t.Failback, s.Failback)
		if s.NotRecovered {
			clients = append(clients, name)
		}
		if r.Phase == federation.DrillFailed {
			t.Missed = append(t.Missed, s.Missed...)
		}
	}
	t.Missed = slices.Compact(slices.Sorted(slices.Values(t.Missed)))
	if t.Partial || len(clients) > 0 {
		t.Recovery, t.Latency = 0, 0
	}
	if t.Partial {
		t.Failback = 0
	}
	if r.Phase != federation.DrillInjected { // until the fault ends, they still may recover
		t.NotRecovered = federation.Abridge(slices.Compact(slices.Sorted(slices.Values(clients))), ", ", 3)
	}
	return t
}

// Sum has the recovery time and the counts of some readings. Those that a run has stored may be only a part: use Total.
func Sum(readings []federation.DrillReading) federation.DrillResult {
	out := federation.DrillResult{Recovery: slowest(readings, func(r federation.DrillReading) time.Duration { return r.Steady })}
	for _, r := range readings {
		out.Connections += r.Connections
		out.Failed += r.Failed + r.FailbackFailed
	}
	return out
}

// slowest is the longest of the readings' times, or 0 if one of them has none.
func slowest(readings []federation.DrillReading, timeOf func(federation.DrillReading) time.Duration) (longest time.Duration) {
	for _, r := range readings {
		if !r.Injected || timeOf(r) == 0 {
			return 0
		}
		longest = max(longest, timeOf(r))
	}
	return longest
}

// void says whether no fault is known to stand behind a run's times.
func void(r federation.DrillRun) bool {
	return r.Reason == ReasonFaultFailed || r.Reason == ReasonNotMeasured && (!hasTotal(r) || !r.Total.Partial)
}

// provenResult drops a recovery time that the result's reason contradicts.
func provenResult(r federation.DrillResult) federation.DrillResult {
	switch r.Reason {
	case ReasonFaultFailed, ReasonNotMeasured:
		r.Recovery = 0
	case ReasonNotSteady:
		r.Recovery, r.NotRecovered = 0, cmp.Or(r.NotRecovered, unnamedCluster)
	}
	return r
}

// Proven is a run without the times that no fault stands behind: those of a gateway that did not
// have the fault, and all of a run, or an earlier one, whose fault failed or was not measured. The
// coordinator stores nothing else; readers apply it to stored runs, which may still have such times.
func Proven(r federation.DrillRun) federation.DrillRun {
	r.Total, r.Readings, r.History = Total(r), slices.Clone(r.Readings), slices.Clone(r.History)
	for n, one := range r.Readings {
		if void(r) || !one.Injected {
			r.Readings[n] = one.WithoutTimes()
		}
	}
	for n, earlier := range r.History {
		r.History[n] = provenResult(earlier)
	}
	return r
}
