package reconcile

import (
	"cmp"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
)

// running says whether a run is the drill's newest, and under way.
func (r *round) running(name, run string) bool {
	newest := r.stored.DrillRuns[name]
	return newest.Run == run && newest.Phase.Active()
}

// drillReadings are what our gateways measure in the runs under way.
func drillReadings(r *round) []federation.DrillReading {
	var all []federation.DrillReading
	for report := range r.Gateways.connected() {
		for _, reading := range report.Drills {
			if r.running(reading.Drill, reading.Run) {
				all = append(all, reading)
			}
		}
	}
	return drill.Merge(all)
}

// faultObstacles are the faults that this operator or one of its gateways cannot inject.
func faultObstacles(r *round) []federation.FaultObstacle {
	out := slices.Clone(r.Drills.Obstacles)
	for report := range r.Gateways.connected() {
		out = append(out, report.Obstacles...)
	}
	// In a fixed order, as a presence that differs is written again.
	slices.SortStableFunc(out, func(a, b federation.FaultObstacle) int { return cmp.Compare(a.Gateway, b.Gateway) })
	return out
}

// faultStatuses are the outcomes of the faults that this operator and its gateways inject, failures
// first. Gateways with the same outcome are reported as one.
func faultStatuses(r *round) []federation.FaultStatus {
	all := slices.Clone(r.Drills.Faults)
	for report := range r.Gateways.connected() {
		all = append(all, report.Faults...)
	}
	all = slices.DeleteFunc(all, func(s federation.FaultStatus) bool { return !r.running(s.Drill, s.Run) })
	outcome := func(a, b federation.FaultStatus) int {
		return cmp.Or(cmp.Compare(b.Failure, a.Failure), cmp.Compare(a.Drill, b.Drill), cmp.Compare(a.Means, b.Means))
	}
	slices.SortFunc(all, func(a, b federation.FaultStatus) int { return cmp.Or(outcome(a, b), cmp.Compare(a.Gateway, b.Gateway)) })
	return slices.CompactFunc(all, func(a, b federation.FaultStatus) bool { return outcome(a, b) == 0 })
}
