package drill

import (
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// The reasons of a run whose fault cannot be made, and of one whose fault is not in force.
const (
	ReasonFaultUnavailable = "FaultUnavailable"
	ReasonFaultFailed      = "FaultFailed"
)

// unavailable names the gateways and operators that have a part in a fault and cannot make it.
func (c change) unavailable(s federation.DrillSpec) string {
	if s.ChecksOnly {
		return ""
	}
	var who []string
	cause := ""
	for _, cluster := range slices.Sorted(maps.Keys(c.in.Presence)) {
		for _, o := range c.in.Presence[cluster].Obstacles {
			if !c.hinders(cluster, o, s) {
				continue
			}
			if who = append(who, process(cluster, o.Gateway)); len(who) == 1 {
				cause = o.Cause
			}
		}
	}
	if len(who) == 0 {
		return ""
	}
	text := fmt.Sprintf("%s cannot inject the fault %s: %s", who[0], s.Fault.Kind, cause)
	if len(who) > 1 {
		text += "; nor can " + some(who[1:])
	}
	return text
}

// hinders says whether an obstacle in a cluster stands in the way of a drill.
func (c change) hinders(cluster federation.ClusterName, o federation.FaultObstacle, s federation.DrillSpec) bool {
	run := federation.DrillRun{DrillSpec: s, Phase: federation.DrillInjected}
	if o.Kind != s.Fault.Kind {
		return false
	}
	if o.Gateway == "" {
		return o.Part == s.Target.ControlPlane && Severs(cluster, run, c.in.Members)
	}
	order, _ := Orders(cluster, run, c.in.Members)
	return s.Target.Except == "" && order.Drops(o.Gateway)
}

func process(cluster federation.ClusterName, gateway string) string {
	if gateway == "" {
		return fmt.Sprintf("the operator of %s", cluster)
	}
	return fmt.Sprintf("gateway %s of %s", gateway, cluster)
}

// statuses yields what each cluster says of this run's fault.
func (c change) statuses(yield func(federation.ClusterName, federation.FaultStatus) bool) {
	for _, cluster := range slices.Sorted(maps.Keys(c.in.Presence)) {
		for _, s := range c.in.Presence[cluster].Faults {
			if s.Drill == c.run.Name && s.Run == c.run.Run && !yield(cluster, s) {
				return
			}
		}
	}
}

// means are all by which the run's fault has been made so far.
func (c change) means() []federation.FaultMeans {
	all := slices.Clone(c.run.Means)
	for _, s := range c.statuses {
		if s.Means != "" && s.Failure == "" {
			all = append(all, s.Means)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// notInForce finds a fault that has failed, by what processes report or by what is measured.
func (c change) notInForce(r federation.DrillRun) string {
	for cluster, s := range c.statuses {
		if s.Failure != "" {
			return fmt.Sprintf("the fault is not in force at %s: %s", process(cluster, s.Gateway), s.Failure)
		}
	}
	if r.Phase != federation.DrillInjected || r.DrillSpec.Target.ControlPlane != "" {
		return ""
	}
	dead := struck(r.DrillSpec, c.in.Members)
	// One gateway of a cluster may get its order a moment before the other, but not later than this.
	ordered := c.now-c.watch.since[r.Phase] >= federation.FaultTTL
	for _, one := range sorted(c.watch.readings) {
		switch {
		case ordered && !one.Injected && one.Connections > 0:
			return fmt.Sprintf("the fault is not in force at a gateway of %s: its log says why", one.Client)
		case r.DrillSpec.Fault.Kind.Brownout(): // gateways go on trying the target
		case one.Injected && one.Steady > 0 && slices.Contains(dead, one.To):
			return fmt.Sprintf("the fault has no effect: new connections from %s to %s still go to %s", one.Client, one.Service, one.To)
		}
	}
	return ""
}

// unattested says why a run proves nothing whose fault is not made by the gateways that measure, if
// nobody has reported making it: traffic that nothing has hit looks like traffic that has recovered.
func unattested(r federation.DrillRun) string {
	target := r.DrillSpec.Target
	elsewhere := target.ControlPlane != "" || r.DrillSpec.Fault.Kind.Brownout() || target.From != "" && r.DrillSpec.Fault.Kind.Drops()
	if !elsewhere || len(r.Means) > 0 {
		return ""
	}
	return "no gateway or operator has reported that it injected the fault"
}
