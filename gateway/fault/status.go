package fault

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/sever"
)

// chooseMeans finds out how this gateway can lose traffic.
func (i *Injector) chooseMeans() {
	allowed := i.deps.Means
	if allowed == nil {
		allowed = federation.DropMeans()
	}
	means, err := sever.Choose(allowed)
	i.mu.Lock()
	i.means, i.noMeans = means, err
	i.mu.Unlock()
	if err != nil {
		i.deps.Log.Warn("drills with the faults BlackHole and Loss will be refused", "error", err)
		i.changed()
		return
	}
	i.deps.Log.Info("drills can make every fault", "means", string(means))
}

// failDrops ends the faults for which this gateway has to lose traffic.
func (i *Injector) failDrops(cause error) {
	var failed []string
	i.mu.Lock()
	for _, r := range i.book.runs {
		if r.broken() && r.Drops(i.deps.Instance) {
			r.fail(cause.Error(), max(i.deps.Now(), r.began))
			failed = append(failed, r.Drill)
		}
	}
	i.mu.Unlock()
	if len(failed) > 0 {
		i.deps.Log.Warn("a drill's fault has failed", "drills", failed, "error", cause)
		i.mend()
		i.changed()
	}
}

func (i *Injector) changed() {
	if i.deps.Changed != nil {
		i.deps.Changed()
	}
}

// Obstacles are the kinds of fault that this gateway cannot make.
func (i *Injector) Obstacles() []federation.FaultObstacle {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.noMeans == nil {
		return nil
	}
	return []federation.FaultObstacle{
		{Gateway: i.deps.Instance, Kind: federation.FaultBlackHole, Cause: i.noMeans.Error()},
		{Gateway: i.deps.Instance, Kind: federation.FaultLoss, Cause: i.noMeans.Error()},
	}
}

// Statuses are how this gateway fares, or has lately fared, with the faults that it was asked for.
func (i *Injector) Statuses() []federation.FaultStatus {
	i.mu.Lock()
	defer i.mu.Unlock()
	var out []federation.FaultStatus
	for _, r := range i.book.runs {
		if r.began == 0 || r.Fault.Kind == "" || r.ended > 0 && i.deps.Now()-r.ended > told {
			continue
		}
		status := federation.FaultStatus{Drill: r.Drill, Run: r.Run, Gateway: i.deps.Instance, Failure: r.failure}
		switch {
		case r.AtPods && r.Measure: // the target's gateways inject it
		case r.Drops(i.deps.Instance):
			status.Means = i.means
		case !r.Fault.Kind.Drops() || len(r.Cuts) > 0 && r.Cuts[0].Service != federation.ServiceName{}:
			status.Means = federation.MeansInProcess
		} // else the other end, or another replica, loses the traffic
		out = append(out, status)
	}
	return out[max(0, len(out)-federation.MaxFaultReports):]
}
