package reconcile

import (
	"cmp"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
)

// running says whether a run is the drill's newest, and under way.
func (r *round) running(name, run string) bool {
	newest := r.stored.DrillRuns[name]
	return newest.Run == run && newest.Phase.Active()
}

// drillReports is what this cluster tells the coordinator of the runs under way.
type drillReports struct {
	// measured has each gateway's last readings. They stay when the gateway goes, so that its failures still count.
	measured map[gatewayReading]federation.DrillReading
	// stated has each run's scope, by the drill's name. It is fixed at first, as the ports that gateways measure are.
	stated map[string]federation.DrillScope
}

// gatewayReading identifies what one gateway measures of one port in a drill.
type gatewayReading struct {
	gateway, drill string
	port           federation.ServicePort
}

// readings are what our gateways have measured.
func (d *drillReports) readings(r *round) []federation.DrillReading {
	maps.DeleteFunc(d.measured, func(_ gatewayReading, one federation.DrillReading) bool {
		return !r.running(one.Drill, one.Run) || uneventful(r.stored.DrillRuns[one.Drill].DrillSpec, one)
	})
	for report := range r.Gateways.connected() {
		for _, one := range report.Drills {
			if !r.running(one.Drill, one.Run) {
				continue
			}
			if d.measured == nil {
				d.measured = map[gatewayReading]federation.DrillReading{}
			}
			d.measured[gatewayReading{report.Instance, one.Drill, one.Service}] = one
		}
	}
	return drill.Merge(slices.Collect(maps.Values(d.measured)))
}

// uneventful says whether a reading is from before the fault, and has no failure. If it outlasted its gateway, that
// gateway would seem not to have injected the fault.
func uneventful(s federation.DrillSpec, one federation.DrillReading) bool {
	return !one.Injected && !one.Lifted && one.Failed == 0 && !drill.StandbyFailed(s, one)
}

// scopes count, for each run in which this cluster measures, the ports that its gateways should probe by the table in force.
func (d *drillReports) scopes(r *round, inForce *table.Table) []federation.DrillScope {
	maps.DeleteFunc(d.stated, func(_ string, s federation.DrillScope) bool { return !r.running(s.Drill, s.Run) })
	for name, run := range r.stored.DrillRuns {
		if _, stated := d.stated[name]; stated || !run.Phase.Active() || r.Epoch == 0 || inForce.Version.Epoch != r.Epoch {
			continue
		}
		o, concerned := drill.Orders(r.self, run, r.stored.Members)
		if !concerned || !o.Measure {
			continue
		}
		scope, cuts := federation.DrillScope{Drill: name, Run: run.Run}, drill.Spare(o.Cuts, run.DrillSpec.Target, r.stored.Members, r.stored.Exports)
		for port := range inForce.Routes {
			if inForce.Probed(port, cuts) {
				scope.Ports++
			}
		}
		if d.stated == nil {
			d.stated = map[string]federation.DrillScope{}
		}
		d.stated[name] = scope
	}
	return slices.SortedFunc(maps.Values(d.stated), func(a, b federation.DrillScope) int { return cmp.Compare(a.Drill, b.Drill) })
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
