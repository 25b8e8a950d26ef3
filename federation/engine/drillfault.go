package engine

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// errNotSevered stands in for the cause where Deps.SeverMeans gives none.
var errNotSevered = errors.New("its connections could not be cut")

// checkCuts notes how the operator's own faults fare, and ends one that is not in force. The caller
// holds mu.
func (e *Engine) checkCuts() {
	maps.DeleteFunc(e.drills.faults, func(_ string, s federation.FaultStatus) bool { return !e.underWay(s) })
	for name, cut := range e.drills.severed {
		if e.drills.faults[name].Failure != "" {
			continue
		}
		status, spec := federation.FaultStatus{Drill: name, Run: cut.Run}, cut.DrillSpec
		var err error
		if e.deps.SeverMeans != nil {
			status.Means, err = e.deps.SeverMeans(spec.Target.ControlPlane, spec.Fault.Kind)
		}
		if err != nil || cut.whole {
			status.Failure, cut.whole = cmp.Or(err, errNotSevered).Error(), true
			e.drills.severed[name] = cut
			e.deps.Sever(spec.Target.ControlPlane, spec.Fault, 0)
		}
		if e.drills.faults == nil {
			e.drills.faults = map[string]federation.FaultStatus{}
		}
		e.drills.faults[name] = status
	}
}

func (e *Engine) underWay(s federation.FaultStatus) bool {
	run := e.state.DrillRuns[s.Drill]
	return run.Run == s.Run && run.Phase.Active()
}

// faultObstacles are the faults that this operator or one of its gateways cannot make. The caller
// holds mu.
func (e *Engine) faultObstacles() []federation.FaultObstacle {
	var out []federation.FaultObstacle
	if e.deps.SeverMeans != nil {
		for _, part := range []federation.ControlPlane{federation.PartPolicyStore, federation.PartAPIServer, federation.PartGossip} {
			for _, kind := range []federation.FaultKind{federation.FaultBlackHole, federation.FaultRefuse} {
				if _, err := e.deps.SeverMeans(part, kind); err != nil {
					out = append(out, federation.FaultObstacle{Part: part, Kind: kind, Cause: err.Error()})
				}
			}
		}
	}
	for _, g := range e.gateways {
		if g.connected {
			out = append(out, g.report.Obstacles...)
		}
	}
	// In a fixed order, as a presence that differs is written again.
	slices.SortStableFunc(out, func(a, b federation.FaultObstacle) int { return cmp.Compare(a.Gateway, b.Gateway) })
	return out
}

// faultStatuses are how this operator and its gateways fare with the faults of the runs under way,
// failures first. Gateways that fare alike are told as one. The caller holds mu.
func (e *Engine) faultStatuses() []federation.FaultStatus {
	all := slices.Collect(maps.Values(e.drills.faults))
	for _, g := range e.gateways {
		if g.connected {
			all = append(all, g.report.Faults...)
		}
	}
	all = slices.DeleteFunc(all, func(s federation.FaultStatus) bool { return !e.underWay(s) })
	outcome := func(a, b federation.FaultStatus) int {
		return cmp.Or(cmp.Compare(b.Failure, a.Failure), cmp.Compare(a.Drill, b.Drill), cmp.Compare(a.Means, b.Means))
	}
	slices.SortFunc(all, func(a, b federation.FaultStatus) int { return cmp.Or(outcome(a, b), cmp.Compare(a.Gateway, b.Gateway)) })
	return slices.CompactFunc(all, func(a, b federation.FaultStatus) bool { return outcome(a, b) == 0 })
}
