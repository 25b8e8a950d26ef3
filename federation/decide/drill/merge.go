package drill

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Merge puts together what the gateways of one cluster have measured: the sum of their
// connections and the slowest of their times; what one has not seen yet has not happened.
// A gateway that has measured no connection has no word.
func Merge(readings []federation.DrillReading) []federation.DrillReading {
	readings = slices.Clone(readings)
	order := func(a, b federation.DrillReading) int {
		return cmp.Or(cmp.Compare(a.Drill, b.Drill), cmp.Compare(a.Run, b.Run), a.Service.Compare(b.Service))
	}
	slices.SortStableFunc(readings, order)
	var out []federation.DrillReading
	for _, r := range readings {
		if n := len(out) - 1; n >= 0 && order(out[n], r) == 0 {
			out[n] = join(out[n], r)
			continue
		}
		out = append(out, r)
	}
	return slices.DeleteFunc(out, func(r federation.DrillReading) bool { return r.From == "" && r.Connections+r.Failed == 0 })
}

func join(a, b federation.DrillReading) federation.DrillReading {
	empty := func(r federation.DrillReading) bool { return r.From == "" && r.Connections+r.Failed == 0 }
	switch {
	case empty(b):
		return a
	case empty(a):
		return b
	}
	for _, t := range []struct{ a, b *time.Duration }{
		{&a.Detected, &b.Detected}, {&a.Decided, &b.Decided}, {&a.Active, &b.Active}, {&a.FirstSuccess, &b.FirstSuccess},
		{&a.Steady, &b.Steady}, {&a.Failback, &b.Failback},
	} {
		if *t.a == 0 || *t.b == 0 {
			*t.a = 0
			continue
		}
		*t.a = max(*t.a, *t.b)
	}
	if b.From == a.From && b.To == b.From { // a gateway that has not left is the worse one
		a.To = b.To
	}
	a.Latency, a.Stall = max(a.Latency, b.Latency), max(a.Stall, b.Stall)
	a.Connections, a.Failed, a.Slow = a.Connections+b.Connections, a.Failed+b.Failed, a.Slow+b.Slow
	a.FailbackFailed += b.FailbackFailed
	a.Injected, a.Lifted = a.Injected && b.Injected, a.Lifted && b.Lifted
	a.Before, a.During = add(a.Before, b.Before), add(a.During, b.During)
	a.Answers, a.Checks = joinAnswers(a.Answers, b.Answers), joinChecks(a.Checks, b.Checks)
	return a
}

func joinAnswers(all, more []federation.DrillAnswers) []federation.DrillAnswers {
	all = slices.Clone(all)
	for _, b := range more {
		i := slices.IndexFunc(all, func(a federation.DrillAnswers) bool { return a.Cluster == b.Cluster && a.Phase == b.Phase })
		if i < 0 {
			all = append(all, b)
			continue
		}
		a := &all[i]
		a.Writes = a.Writes.Plus(b.Writes)
		a.Counts, a.Late, a.Hung, a.P50, a.P99 = a.Counts.Plus(b.Counts), a.Late+b.Late, a.Hung || b.Hung, max(a.P50, b.P50), max(a.P99, b.P99)
	}
	return all[:min(len(all), federation.MaxDrillAnswers)]
}

func joinChecks(all, more []federation.StandbyCheck) []federation.StandbyCheck {
	all = slices.Clone(all)
	for _, b := range more {
		if i := slices.IndexFunc(all, func(a federation.StandbyCheck) bool { return a.Cluster == b.Cluster }); i < 0 {
			all = append(all, b)
		} else {
			all[i] = all[i].Worse(b)
		}
	}
	return all[:min(len(all), federation.MaxCheckedStandbys)]
}

func add(a, b []uint32) []uint32 {
	out := make([]uint32, max(len(a), len(b)))
	copy(out, a)
	for i, n := range b {
		out[i] += n
	}
	return out
}
