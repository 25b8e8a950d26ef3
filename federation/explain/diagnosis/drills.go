package diagnosis

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// drillState is a run that is under way, or whose fault may still show in the evidence.
type drillState struct {
	explain.RunningDrill
	run  string
	spec federation.DrillSpec
	// injected is when its fault was last in force; 0 is never.
	injected time.Duration
}

// hits says whether the drill's fault has lately struck this cluster's calls to a service in a cluster.
func (d *drillState) hits(in *Input, service federation.ServiceName, cluster federation.ClusterName) bool {
	target, there := d.spec.Target, in.Members[cluster]
	struck := drill.Broken(target, in.Members[in.Self], there) || d.spec.LocalCallers && target.Hits(there)
	return d.injected > 0 && in.Now-d.injected <= trialsWithin && struck && target.Covers(service)
}

// mayCause says whether the drill's fault looks like a cause to the gateways.
func (d *drillState) mayCause(cause explain.Cause) bool {
	switch kind := d.spec.Fault.Kind; {
	case cause == explain.CauseUndecided:
		return true
	case kind == federation.FaultCapacity:
		return cause == explain.CauseRule
	case kind == federation.FaultDelay && d.spec.AtPods():
		return cause == explain.CausePodsSlow || cause == explain.CausePodsHang
	case kind.Brownout():
		return cause == explain.CausePodsFail || cause == explain.CausePodsHang
	case d.spec.Target.ByService(): // gateways refuse or hold back its calls in the place of the pods
		return cause == explain.CausePodsFail || cause.OfLink()
	}
	return cause.OfLink()
}

func (d *drillState) nextStep() Step {
	if d.EndsAt.IsZero() {
		return Step{kind: lookAgain}
	}
	return Step{kind: abortDrill, name: d.Name}
}
