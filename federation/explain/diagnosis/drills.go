package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/drill"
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

// observeDrills returns the runs that are under way, by name.
func (t *Tracker) observeDrills(in *Input) (running []explain.RunningDrill) {
	maps.DeleteFunc(t.drills, func(name string, d *drillState) bool {
		active := in.DrillRuns[name].Phase.Active()
		if !active {
			d.EndsAt = time.Time{}
		}
		return active && in.DrillRuns[name].Run != d.run || !active && in.Now-d.injected > trialsWithin
	})
	for _, name := range slices.Sorted(maps.Keys(in.DrillRuns)) {
		if run := in.DrillRuns[name]; run.Phase.Active() {
			running = append(running, t.observeDrill(name, &run, in))
		}
	}
	return running
}

func (t *Tracker) observeDrill(name string, run *federation.DrillRun, in *Input) explain.RunningDrill {
	d, began := t.drills[name], in.Wall
	if d == nil { // only a new leader meets a run that is past its baseline
		d, began = &drillState{run: run.Run, spec: run.DrillSpec}, run.Began
		d.Name, d.Fault = name, faultText(&run.DrillSpec)
		t.drills[name] = d
	}
	d.Phase, d.Links = string(run.Phase), nil
	if run.Phase != federation.DrillInjected {
		d.EndsAt = time.Time{}
		return d.RunningDrill
	}
	if d.injected = in.Now; d.EndsAt.IsZero() {
		d.EndsAt = began.Add(run.DrillSpec.Duration).UTC()
	}
	for _, peer := range slices.Sorted(maps.Keys(in.Members)) {
		if spec := &d.spec; !spec.AtPods() && !spec.Target.ByService() && drill.Broken(spec.Target, in.Members[in.Self], in.Members[peer]) {
			d.Links = append(d.Links, string(peer))
		}
	}
	return d.RunningDrill
}

// drillBehind returns the drill that injects a finding's kind of fault at its cluster, if there is one.
func (e *examination) drillBehind(f *finding) *drillState {
	for _, name := range slices.Sorted(maps.Keys(e.tracker.drills)) {
		if d := e.tracker.drills[name]; f.cluster != "" && d.hits(e.in, e.decision.Port.Service, f.cluster) && d.mayCause(f.cause) {
			return d
		}
	}
	return nil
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

func (d *drillState) blame() string {
	if d.EndsAt.IsZero() {
		return fmt.Sprintf("The drill `%s` has caused this, and its fault has ended.", d.Name)
	}
	return fmt.Sprintf("The drill `%s` causes this %s.", d.Name, d.Until())
}

func (d *drillState) nextStep() string {
	if d.EndsAt.IsZero() {
		return "Look again in half a minute."
	}
	return fmt.Sprintf("`causewayctl drill abort %s` ends it sooner.", d.Name)
}

// faultText is such as "the fault Delay (150ms) into region us-east".
func faultText(s *federation.DrillSpec) string {
	text := "the fault " + string(s.Fault.Kind)
	if s.Fault.Delay > 0 {
		text += fmt.Sprintf(" (%s)", s.Fault.Delay)
	}
	return text + " into " + targetText(&s.Target)
}

func targetText(t *federation.DrillTarget) string {
	place := cmp.Or(string(t.Cluster), "region "+string(t.Region))
	switch {
	case t.From != "":
		return fmt.Sprintf("the link from %s to %s", t.From, t.To)
	case t.ControlPlane != "":
		return fmt.Sprintf("the %s of %s", t.ControlPlane, place)
	case t.Service != federation.ServiceName{}:
		return fmt.Sprintf("%s in %s", t.Service, place)
	case t.Zone != "":
		return fmt.Sprintf("zone %s of %s", t.Zone, place)
	case t.Gateway != "":
		return fmt.Sprintf("gateway %s of %s", t.Gateway, place)
	}
	return place
}
