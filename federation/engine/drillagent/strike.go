package drillagent

import (
	"maps"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
)

// strike is a run whose fault makes a place unreachable. Like a gateway's order, it ends without heartbeats.
type strike struct {
	run    string
	target federation.DrillTarget
	until  time.Duration
}

func (a *Agent) updateStrikes(in Inputs, alive []federation.DrillRun, now time.Duration) {
	for _, r := range alive {
		reachable := r.DrillSpec.Fault.Kind.Soft() || r.DrillSpec.Fault.Kind.Brownout()
		if t := r.DrillSpec.Target; t.ControlPlane == "" && (t.Gateway == "" || t.Zone != "") && t.From == "" && !reachable {
			a.strikes[r.Name] = strike{run: r.Run, target: t, until: now + drill.Holds}
		}
	}
	maps.DeleteFunc(a.strikes, func(name string, s strike) bool {
		return now >= s.until || in.Runs[name].Run != s.run || in.Runs[name].Phase != federation.DrillInjected
	})
}

// Struck lists the places that drills cut off now, in this cluster or others.
func (a *Agent) Struck() (out []federation.DrillTarget) {
	for _, s := range a.strikes {
		out = append(out, s.target)
	}
	return out
}
