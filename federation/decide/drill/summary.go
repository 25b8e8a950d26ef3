package drill

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// reportedPorts is how many readings of a run a cluster reports beside its summary. They share one value in the store.
const reportedPorts = 32

// Report turns all readings of a cluster into what it publishes. For a run with many ports that is a summary in the run's scope,
// and the worst readings. The store drops the last readings if space is short, so those of small runs come first, and then the worst of each run.
func Report(all []federation.DrillReading, scopes []federation.DrillScope, runs map[string]federation.DrillRun,
	members map[federation.ClusterName]federation.Member,
) ([]federation.DrillReading, []federation.DrillScope) {
	if len(all) <= federation.BasicDrillPorts {
		return all, scopes
	}
	out, scopes := slices.Clone(all), slices.Clone(scopes)
	var lists [][]federation.DrillReading
	for i, scope := range scopes {
		run := runs[scope.Drill]
		ofRun := func(r federation.DrillReading) bool { return r.Drill == scope.Drill && r.Run == scope.Run }
		own := slices.DeleteFunc(slices.Clone(all), func(r federation.DrillReading) bool { return !ofRun(r) })
		if len(own) <= federation.BasicDrillPorts || !hasTotal(run) {
			continue
		}
		dead := struck(run.DrillSpec, members)
		scopes[i].Summary = new(summarize(run.DrillSpec, dead, own))
		out, lists = slices.DeleteFunc(out, ofRun), append(lists, worst(run, dead, own))
	}
	for n := range reportedPorts {
		for _, list := range lists {
			if n < len(list) {
				out = append(out, list[n])
			}
		}
	}
	return out, scopes
}

func summarize(s federation.DrillSpec, dead []federation.ClusterName, all []federation.DrillReading) federation.DrillSummary {
	sum := Sum(all)
	out := federation.DrillSummary{
		Measured: len(all), Connections: sum.Connections, Failed: sum.Failed, Recovery: sum.Recovery, Checking: slices.ContainsFunc(all, pending),
		Latency:  slowest(all, func(r federation.DrillReading) time.Duration { return r.Latency }),
		Failback: slowest(all, func(r federation.DrillReading) time.Duration { return r.Failback }),
	}
	for _, r := range all {
		if fails(s, dead, r) {
			out.Failing++
		}
		if unfinished(s, dead, r) {
			out.Unfinished++
		}
		if r.Injected {
			out.NotRecovered = out.NotRecovered || !recovered(s, dead, r)
			out.Missed = append(out.Missed, missedObjectives(s, dead, r)...)
		}
	}
	out.Missed = slices.Compact(slices.Sorted(slices.Values(out.Missed)))
	return out
}

// fails says whether a reading would fail its run if the fault ended now.
func fails(s federation.DrillSpec, dead []federation.ClusterName, r federation.DrillReading) bool {
	r.Lifted = true
	reason, _ := miss(s, dead, r)
	return reason != "" && reason != ReasonNotMeasured
}

func unfinished(s federation.DrillSpec, dead []federation.ClusterName, r federation.DrillReading) bool {
	reason, _ := miss(s, dead, r)
	return reason == ReasonNotMeasured
}

func pending(r federation.DrillReading) bool {
	return slices.ContainsFunc(r.Checks, func(c federation.StandbyCheck) bool { return c.Pending })
}

// worst picks the readings to report. One example of each thing that a guard or the verdict looks for comes first. Then come
// the failures, the ports with checks of the drill's own, and those that failed in an earlier run, which only a reading can clear.
func worst(run federation.DrillRun, dead []federation.ClusterName, all []federation.DrillReading) (out []federation.DrillReading) {
	type reading = federation.DrillReading
	s, taken := run.DrillSpec, map[federation.ServicePort]bool{}
	take := func(limit int, wanted func(reading) bool) {
		for i := 0; i < len(all) && limit > 0 && len(out) < reportedPorts; i++ {
			if !wanted(all[i]) {
				continue
			}
			if limit--; !taken[all[i].Service] {
				out, taken[all[i].Service] = append(out, all[i]), true
			}
		}
	}
	last := slices.MaxFunc(all, func(a, b reading) int { return cmp.Compare(a.Steady, b.Steady) })
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b reading) int { return cmp.Compare(b.Failed+b.FailbackFailed, a.Failed+a.FailbackFailed) })
	standbyFails, failure := func(r reading) bool { return StandbyFailed(s, r) }, func(r reading) bool { return fails(s, dead, r) }
	for _, example := range []func(reading) bool{
		func(r reading) bool { return failedCheck(r) != "" },
		func(r reading) bool {
			return worseAnswers(r, max(minRise, float64(s.Guards.MaxErrors.PerMille)/1000), surely) != ""
		},
		failure,
		func(r reading) bool { return r.Failed+r.FailbackFailed > 0 },
		func(r reading) bool { return r.Service == last.Service },
		func(r reading) bool { return r.Steady > 0 && slices.Contains(dead, r.To) },
		func(r reading) bool { return unfinished(s, dead, r) },
		func(r reading) bool { return r.Failback == 0 },
		func(r reading) bool { return len(r.Checks) >= federation.MaxCheckedStandbys },
		func(r reading) bool {
			return slices.ContainsFunc(r.Checks, func(c federation.StandbyCheck) bool { return c.Sent > 0 })
		},
	} {
		take(1, example)
	}
	take(len(all), standbyFails)
	take(len(all), failure)
	take(len(all), func(r reading) bool {
		return slices.ContainsFunc(s.Checks, func(c federation.DrillCheck) bool {
			return c.Service == r.Service.Service && (c.Port == 0 || c.Port == r.Service.Port)
		})
	})
	take(len(all), func(r reading) bool { return failedBefore(run, r.Service) })
	take(len(all), func(reading) bool { return true })
	return out
}

func failedBefore(run federation.DrillRun, port federation.ServicePort) bool {
	return slices.ContainsFunc(run.Proofs, func(p federation.DrillProof) bool { return p.Service == port && !p.Passed }) ||
		slices.ContainsFunc(run.Findings, func(f federation.Finding) bool { return f.Service == port && f.Failure != "" })
}

// summaries are those of a run's calling clusters. A cluster with few ports has none.
type summaries map[federation.ClusterName]federation.DrillSummary

// sum is Sum of all ports, of which readings may have only some.
func (m summaries) sum(readings []federation.DrillReading) federation.DrillResult {
	out := Sum(slices.DeleteFunc(slices.Clone(readings), func(r federation.DrillReading) bool { _, summed := m[r.Client]; return summed }))
	out.Recovery = Sum(readings).Recovery
	for _, s := range m {
		out.Connections, out.Failed, out.Recovery = out.Connections+s.Connections, out.Failed+s.Failed, slower(out.Recovery, s.Recovery)
	}
	return out
}

// slower is the longer of two times, or 0 if one is missing.
func slower(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return 0
	}
	return max(a, b)
}

// ports is the most that one cluster measures.
func (m summaries) ports() (n int) {
	for _, s := range m {
		n = max(n, s.Measured)
	}
	return n
}

// interval is the longest time between two probes of a port. It is 0 without summaries.
func (m summaries) interval() time.Duration { return federation.ProbeInterval(m.ports()) }

// checkTime is how long the first checks may take at the gateways' rate, or 0 once they have ended.
func (m summaries) checkTime() (longest time.Duration) {
	const perPort = 8 * (federation.MaxCheckedStandbys + 1) * time.Second / federation.DrillRate // 8 times to each standby and the target
	for _, s := range m {
		if s.Checking {
			longest = max(longest, time.Duration(s.Measured)*perPort)
		}
	}
	return longest
}

// note continues a verdict with what follows from the number of ports.
func (m summaries) note() string {
	if m.ports() <= reportedPorts {
		return ""
	}
	return fmt.Sprintf("; up to %d ports were measured in a cluster, each every %s, so a time can be that much too long; "+
		"the evidence is that of the ports that the clusters have reported, %d each at most", m.ports(), m.interval(), reportedPorts)
}
