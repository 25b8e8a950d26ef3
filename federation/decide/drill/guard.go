package drill

import (
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// overlaps finds more drills under way than either side allows.
func (c change) overlaps(s federation.DrillSpec) Finding {
	var names []string
	most := max(1, s.Guards.Concurrent)
	for _, r := range c.others() {
		names = append(names, r.Name)
		most = min(most, max(1, r.DrillSpec.Guards.Concurrent))
	}
	if len(names) < most {
		return Finding{}
	}
	slices.Sort(names)
	return Finding{ReasonOverlaps, fmt.Sprintf("%s is under way, and guards.maxConcurrent allows %d at a time: run it again afterwards", some(names), most)}
}

// others are the runs of other names that are under way, or begin in this step.
func (c change) others() []federation.DrillRun {
	var out []federation.DrillRun
	add := func(r federation.DrillRun) {
		if r.Phase.Active() && r.Name != c.requests[0].Name {
			out = append(out, r)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.in.Runs)) {
		add(c.in.Runs[name])
	}
	for _, r := range c.begun {
		if !c.in.Runs[r.Name].Phase.Active() {
			add(r)
		}
	}
	return out
}

// tooWide finds more clusters failing at once than the run or one beside it allows. Those that
// only lose a part of their control plane in another run serve on.
func (c change) tooWide(s federation.DrillSpec) Finding {
	if s.Target.Gateway != "" || s.Target.From != "" {
		return Finding{}
	}
	failing, most := hit(s.Target, c.in.Members), s.Guards.BlastRadius
	for _, r := range c.others() {
		if t := r.DrillSpec.Target; t.ControlPlane == "" && t.Gateway == "" {
			failing = append(failing, hit(t, c.in.Members)...)
			most = stricter(most, r.DrillSpec.Guards.BlastRadius)
		}
	}
	slices.Sort(failing)
	failing = slices.Compact(failing)
	if most == 0 || 100*len(failing) <= most*len(c.in.Members) {
		return Finding{}
	}
	return Finding{ReasonBlastRadius, fmt.Sprintf("%d of %d clusters would fail at once, and guards.blastRadius allows %d%%", len(failing), len(c.in.Members), most)}
}

// stricter is the smaller of two bounds, of which 0 is none.
func stricter(a, b int) int {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// recovering finds what a drill that was ended early has broken, and which is not back yet.
func (c change) recovering() (name, text string) {
	for _, name := range slices.Sorted(maps.Keys(c.cut)) {
		if text := c.away(c.cut[name].target, nil); text != "" {
			return name, text
		}
	}
	return "", ""
}

// realFault finds a way that is broken, or an operator that is gone, without any drill's
// doing. Of a cluster that fails in a drill nobody expects to see the others; before the fault
// it has to be as whole as they are.
func (c change) realFault() string {
	var targets []federation.DrillTarget
	for _, r := range c.in.Runs {
		if r.Phase.Active() && r.Phase != federation.DrillBaseline {
			targets = append(targets, r.DrillSpec.Target)
		}
	}
	for _, r := range c.cut {
		targets = append(targets, r.target)
	}
	self := c.in.Members[c.in.Self]
	for _, name := range slices.Sorted(maps.Keys(c.in.Members)) {
		m := c.in.Members[name]
		broken := slices.ContainsFunc(targets, func(t federation.DrillTarget) bool { return Broken(t, self, m) })
		if v := c.in.Verdicts[name]; liveness.Faulty(v) && !broken && name != c.in.Self {
			return fmt.Sprintf("%s finds %s, which is not the target of a drill, to be %s: %s", c.in.Self, name, v.Kind, v.Cause)
		}
		absent := slices.ContainsFunc(targets, func(t federation.DrillTarget) bool { return t.ControlPlane != "" && t.Hits(m) })
		if _, there := c.in.Presence[name]; c.watch.present[name] && !there && !absent {
			return fmt.Sprintf("the operators of %s have gone silent, and no drill has done that", name)
		}
	}
	return ""
}

// deserted finds a measured service that had a home outside of what the drills break, and has none
// any more.
func (c change) deserted() string {
	for _, one := range sorted(c.watch.readings) {
		if port := one.Service; c.watch.served[port] && !c.served(port) {
			return fmt.Sprintf("%s has no ready endpoints left outside the drill's target", port)
		}
	}
	return ""
}

// served says whether a port has a home that no drill breaks. Only a cluster's own word that
// nothing is ready there counts against it: a machine that stands still says nothing.
func (c change) served(port federation.ServicePort) bool {
	broken := func(m federation.Member) bool {
		for _, r := range c.in.Runs {
			t := r.DrillSpec.Target
			if r.Phase.Active() && takesHomes(r.DrillSpec) && t.Gateway == "" && t.Hits(m) && t.Covers(port.Service) {
				return true
			}
		}
		return false
	}
	return slices.ContainsFunc(c.in.World.Inputs.Exports[port.Service], func(e federation.Export) bool {
		return !broken(c.in.Members[e.Cluster]) && c.mayServe(e.Cluster, port)
	})
}

// mayServe says whether a cluster has not said that none of its pods works.
func (c change) mayServe(name federation.ClusterName, port federation.ServicePort) bool {
	h, known := c.in.World.Inputs.Health[name][port]
	return !known || routing.RankPods(name, h.HealthRecord, c.in.World.Inputs.Drains).Works()
}

// guard ends a run that must not go on.
func (c change) guard(r federation.DrillRun) *federation.DrillRun {
	if slices.ContainsFunc(c.requests, func(d federation.Drill) bool { return d.Abort == r.Run }) {
		return c.end(r, ReasonByAuthor, "its author has ended it")
	}
	if owner := c.requests[0]; !owner.DrillSpec.SameAs(r.DrillSpec) {
		return c.end(r, ReasonChanged, "its spec has changed while it was under way")
	}
	if r.Phase == federation.DrillBaseline {
		if text := c.unavailable(r.DrillSpec); text != "" { // a gateway may have started since the pre-flight
			return c.refuse(r, ReasonFaultUnavailable, text)
		}
	}
	if r.DrillSpec.ChecksOnly { // it risks nothing
		return nil
	}
	if text := c.notInForce(r); text != "" {
		return c.end(r, ReasonFaultFailed, text)
	}
	if text := c.realFault(); text != "" {
		return c.end(r, ReasonRealFault, text)
	}
	if text := c.standbyHarms(r); text != "" {
		return c.end(r, ReasonStandbyFails, text+"; that is above guards.maxErrorRate")
	}
	if text := c.deserted(); text != "" {
		return c.end(r, ReasonRealFault, text)
	}
	if text := c.burning(r.DrillSpec.Target); text != "" {
		if r.Phase == federation.DrillBaseline { // clusters tell of a service's budget once it is measured
			return c.refuse(r, ReasonBudget, text)
		}
		return c.end(r, ReasonBudget, text)
	}
	if text := c.failing(r); text != "" {
		if flaw := standbyFlaw(sorted(c.watch.readings), minRise, clearly); flaw != "" {
			return c.end(r, ReasonStandbyFails, flaw+"; "+text)
		}
		return c.end(r, ReasonErrorBudget, text+c.takers())
	}
	return nil
}

// standbyHarms finds a standby that gives more real callers a bad or unusual answer than the guard allows.
func (c change) standbyHarms(r federation.DrillRun) string {
	most, readings := r.DrillSpec.Guards.MaxErrors, sorted(c.watch.readings)
	if !most.Known || r.Phase != federation.DrillInjected {
		return ""
	}
	for i := range readings {
		readings[i].Checks = nil // they harm nobody
	}
	return standbyFlaw(readings, max(minRise, float64(most.PerMille)/1000), surely)
}

// takers continues a message with the clusters that traffic has moved to.
func (c change) takers() string {
	var names []string
	for _, one := range c.watch.readings {
		if one.To != "" && one.To != one.From {
			names = append(names, string(one.To))
		}
	}
	if slices.Sort(names); len(names) == 0 {
		return ""
	}
	return "; traffic had moved to " + some(slices.Compact(names))
}

// failing finds callers, or connections of the measurement, of which too many fail: a service may
// have too few callers to tell.
func (c change) failing(r federation.DrillRun) string {
	most := r.DrillSpec.Guards.MaxErrors
	if !most.Known {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(c.in.Presence)) {
		for _, calls := range c.in.Presence[name].Calls {
			if calls.Errors.Known && calls.Errors.PerMille > most.PerMille && c.parts(r.DrillSpec.Target, name, calls.Service) {
				return fmt.Sprintf("%.1f%% of the calls from %s to %s fail, above guards.maxErrorRate; long-lived connections that the fault has cut count too", float64(calls.Errors.PerMille)/10, name, calls.Service)
			}
		}
	}
	for _, one := range sorted(c.watch.readings) {
		was := c.watch.mark[reader{one.Client, one.Service}]
		made, failed := one.Connections-min(was.Connections, one.Connections), one.Failed-min(was.Failed, one.Failed)
		if c.now-c.watch.marked >= window && made >= enough && uint64(failed)*1000 > uint64(most.PerMille)*uint64(made) {
			return fmt.Sprintf("%d of the last %d %s measured from %s to %s have failed, above guards.maxErrorRate", failed, made, Unit(r.DrillSpec), one.Client, one.Service)
		}
	}
	return ""
}

// parts says whether a drill stands between a service's callers and somebody who has not said that
// he cannot serve them. Among thousands of services there is always one that fails by itself.
func (c change) parts(t federation.DrillTarget, caller federation.ClusterName, svc federation.ServiceName) bool {
	return t.Covers(svc) && slices.ContainsFunc(c.in.World.Inputs.Exports[svc], func(e federation.Export) bool {
		local := c.run.DrillSpec.LocalCallers && t.Hits(c.in.Members[e.Cluster])
		return (local || between(t, c.in.Members[caller], c.in.Members[e.Cluster])) && slices.ContainsFunc(e.Ports, func(p federation.ExportedPort) bool {
			return c.mayServe(e.Cluster, p.Of(svc))
		})
	})
}

// burning finds callers who use up the errors that a service's objectives allow so fast
// that nobody should add a risk, whatever the cause.
func (c change) burning(t federation.DrillTarget) string {
	var where []string
	for name, p := range c.in.Presence {
		for _, calls := range p.Calls {
			if calls.Burning && t.Covers(calls.Service) {
				where = append(where, fmt.Sprintf("%s in %s", calls.Service, name))
			}
		}
	}
	if len(where) == 0 {
		return ""
	}
	slices.Sort(where)
	return "the error budget burns too fast for " + some(where)
}
