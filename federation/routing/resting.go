package routing

import "slices"

// resting is what the rules want while all endpoints are ready, all owners are heard and all
// paths are alive: only what people say counts.
func (w *weighing) resting(cs []Candidate) []part {
	defer func(rung Rank, floor uint16) { w.rung, w.floor = rung, floor }(w.rung, w.floor) // they are the decision's
	ins, at := make([]Candidate, 0, len(cs)), place{}
	for i := range w.exporters {
		x := &w.exporters[i]
		c := &cs[slices.IndexFunc(cs, func(c Candidate) bool { return c.Cluster == x.export.Cluster })]
		worst := max(c.Trace[CheckMember], c.Trace[CheckResidency], c.Trace[CheckDrain], c.Trace[CheckLatency])
		if worst == Out {
			continue
		}
		tier := 0
		if n := len(ins); n > 0 {
			if tier = ins[n-1].Tier; x.place != at {
				tier++
			}
		}
		at = x.place
		ins = append(ins, Candidate{Cluster: c.Cluster, Region: c.Region, In: true, Demotion: RankDrained.when(worst == LastResort), Tier: tier, Weight: max(1, c.Total), Trace: [Checks]Outcome{CheckLatency: c.Trace[CheckLatency]}})
	}
	w.spread(ins, &course{}, &course{})
	out := make([]part, 0, len(ins))
	for i := range ins {
		out = append(out, part{ins[i].Cluster, ins[i].Want})
	}
	return out
}
