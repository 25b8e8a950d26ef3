package drillagent

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
)

// errNotSevered stands in for the cause where Deps.SeverMeans gives none.
var errNotSevered = errors.New("its connections could not be cut")

// cut is a run that takes a part of the control plane from this operator, and when that ends at the latest.
type cut struct {
	federation.DrillRun
	until  time.Duration
	failed bool
}

// updateCuts ends the cuts that are over, and begins or extends those of the runs that are alive. A cut
// from the policy store is given its whole duration at once, as no heartbeat can come through it.
func (a *Agent) updateCuts(in Inputs, alive []federation.DrillRun, now time.Duration) {
	if a.deps.Sever == nil {
		return
	}
	for name, c := range a.cuts {
		if last := in.Runs[name]; last.Run != c.Run || !drill.Severs(in.Self, last, in.Members) {
			a.deps.Sever(c.DrillSpec.Target.ControlPlane, c.DrillSpec.Fault, 0)
			delete(a.cuts, name)
		}
	}
	for _, r := range alive {
		if !drill.Severs(in.Self, r, in.Members) {
			continue
		}
		c, begun := a.cuts[r.Name]
		if !begun {
			c = cut{DrillRun: r, until: now + min(r.DrillSpec.Duration, federation.MaxDrill)}
		}
		part, lasts := r.DrillSpec.Target.ControlPlane, c.until-now
		if c.failed || begun && part == federation.PartPolicyStore {
			continue
		}
		if part != federation.PartPolicyStore {
			lasts = min(lasts, drill.Holds)
		}
		if lasts > 0 { // else it has ended by itself
			c.failed = !a.deps.Sever(part, r.DrillSpec.Fault, lasts)
			a.cuts[r.Name] = c
		}
	}
}

// checkCuts records the outcome of each cut, and ends one that is not in force.
func (a *Agent) checkCuts(in Inputs) {
	for name, c := range a.cuts {
		if was := a.faults[name]; was.Failure != "" && in.running(name, was.Run) {
			continue
		}
		status, spec := federation.FaultStatus{Drill: name, Run: c.Run}, c.DrillSpec
		var err error
		if a.deps.SeverMeans != nil {
			status.Means, err = a.deps.SeverMeans(spec.Target.ControlPlane, spec.Fault.Kind)
		}
		if err != nil || c.failed {
			status.Failure, c.failed = cmp.Or(err, errNotSevered).Error(), true
			a.cuts[name] = c
			a.deps.Sever(spec.Target.ControlPlane, spec.Fault, 0)
		}
		a.faults[name] = status
	}
	maps.DeleteFunc(a.faults, func(_ string, s federation.FaultStatus) bool { return !in.running(s.Drill, s.Run) })
}

// Faults are the outcomes of this operator's cuts in the runs under way.
func (a *Agent) Faults() []federation.FaultStatus { return slices.Collect(maps.Values(a.faults)) }

// Obstacles are the cuts that this operator cannot make.
func (a *Agent) Obstacles() []federation.FaultObstacle {
	if a.deps.SeverMeans == nil {
		return nil
	}
	var out []federation.FaultObstacle
	for _, part := range []federation.ControlPlane{federation.PartPolicyStore, federation.PartAPIServer, federation.PartGossip} {
		for _, kind := range []federation.FaultKind{federation.FaultBlackHole, federation.FaultRefuse} {
			if _, err := a.deps.SeverMeans(part, kind); err != nil {
				out = append(out, federation.FaultObstacle{Part: part, Kind: kind, Cause: err.Error()})
			}
		}
	}
	return out
}
