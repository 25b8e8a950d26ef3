package drill

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// coverage is what a run should have measured, and has not. A run passes only if it is complete.
type coverage struct {
	readings map[reader]federation.DrillReading
	// short are the calling clusters that have fewer readings than ports.
	short map[federation.ClusterName]portCount
	// hidden are the clusters with ports that have failed, and unfinished those with ports that have no result, among the
	// ports that only their summaries count.
	hidden, unfinished []federation.ClusterName
	// unchecked are the services for which a check that the drill asks for has no result.
	unchecked map[federation.ServiceName]bool
}

// portCount is how many ports a cluster has reported, and how many it has to.
type portCount struct{ reported, due int }

func (c change) coverage(w watch) coverage {
	out := coverage{readings: w.readings, short: map[federation.ClusterName]portCount{}, unchecked: c.unchecked(sorted(w.readings))}
	reported, failures := map[federation.ClusterName]int{}, map[federation.ClusterName]int{}
	spec, dead := c.run.DrillSpec, struck(c.run.DrillSpec, c.in.Members)
	for at, r := range w.readings {
		reported[at.cluster]++
		if len(w.summaries) > 0 && fails(spec, dead, r) {
			failures[at.cluster]++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(w.summaries)) {
		s := w.summaries[name]
		reported[name] = s.Measured
		if s.Failing > failures[name] {
			out.hidden = append(out.hidden, name)
		}
		if spec.ChecksOnly && s.Checking || !spec.ChecksOnly && s.Unfinished > 0 {
			out.unfinished = append(out.unfinished, name)
		}
	}
	for name, m := range c.in.Members {
		o, concerned := Orders(name, c.run, c.in.Members)
		if !concerned || !o.Measure {
			continue
		}
		n := reported[name]
		due, stated := w.scopes[name]
		if !stated && (n == 0 && len(m.Gateways) > 0 || n >= federation.BasicDrillPorts) { // it may import all that there is
			due = len(c.exportedPorts(o.Cuts))
		}
		if n < due {
			out.short[name] = portCount{n, due}
		}
	}
	return out
}

// exportedPorts are the drilled TCP ports that are exported at the other end of some cuts.
func (c change) exportedPorts(cuts []federation.Cut) map[federation.ServicePort]bool {
	ports := map[federation.ServicePort]bool{}
	for service, exports := range c.in.World.Inputs.Exports {
		for _, e := range exports {
			behind := func(cut federation.Cut) bool { return cut.Cluster == e.Cluster }
			if !c.run.DrillSpec.Target.Covers(service) || !slices.ContainsFunc(cuts, behind) {
				continue
			}
			for _, p := range e.Ports {
				if p.Protocol == federation.TCP {
					ports[p.Of(service)] = true
				}
			}
		}
	}
	return ports
}

// unchecked finds the services whose checks were the drill's purpose, and have not ended, were not sent, or were sent
// to only some of the standbys.
func (c change) unchecked(readings []federation.DrillReading) map[federation.ServiceName]bool {
	s, exports := c.run.DrillSpec, c.in.World.Inputs.Exports
	own, out := map[federation.ServicePort]bool{}, map[federation.ServiceName]bool{}
	for _, check := range s.Checks {
		own[federation.ServicePort{Service: check.Service, Port: checkedPort(check, exports[check.Service])}] = true
	}
	standbys := map[federation.ServicePort]int{}
	for at, result := range bestChecks(readings) {
		standbys[at.port]++
		if result.Sent == 0 && own[at.port] {
			out[at.port.Service] = true
		}
	}
	for port := range own {
		if standbys[port] == 0 {
			out[port.Service] = true
		}
	}
	for _, r := range readings {
		pending := slices.ContainsFunc(r.Checks, func(result federation.StandbyCheck) bool { return result.Pending })
		cutShort := len(r.Checks) >= federation.MaxCheckedStandbys && standbys[r.Service] < c.exportersOutside(r.Service.Service)
		if (own[r.Service] || s.ChecksOnly) && (pending || cutShort) {
			out[r.Service.Service] = true
		}
	}
	return out
}

// exportersOutside counts the clusters outside the target that export a service.
func (c change) exportersOutside(service federation.ServiceName) (n int) {
	for _, e := range c.in.World.Inputs.Exports[service] {
		if !c.run.DrillSpec.Target.Hits(c.in.Members[e.Cluster]) {
			n++
		}
	}
	return n
}

// silent lists the calling clusters that have reported nothing.
func (v coverage) silent() []federation.ClusterName {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v.short)), func(name federation.ClusterName) bool { return v.short[name].reported > 0 })
}

// covers says whether nothing is missing for a port. Only then may the run pass the port's standbys.
func (v coverage) covers(port federation.ServicePort) bool {
	omits := func(name federation.ClusterName) bool { return v.omits(name, port) }
	for name := range v.short {
		if omits(name) {
			return false
		}
	}
	return !v.unchecked[port.Service] && !v.mayHaveFailed(port) && !slices.ContainsFunc(v.unfinished, omits)
}

// mayHaveFailed says whether a port may be among the failures that a cluster has only counted. No earlier pass of it stands then.
func (v coverage) mayHaveFailed(port federation.ServicePort) bool {
	return slices.ContainsFunc(v.hidden, func(name federation.ClusterName) bool { return v.omits(name, port) })
}

func (v coverage) omits(name federation.ClusterName, port federation.ServicePort) bool {
	_, reported := v.readings[reader{name, port}]
	return !reported
}

// tooManyPorts names a cluster that imports more ports than it can measure, or returns "".
func (w watch) tooManyPorts() string {
	for _, name := range slices.Sorted(maps.Keys(w.scopes)) {
		if n := w.scopes[name]; n > federation.MaxDrillPorts {
			return fmt.Sprintf("%s imports %d TCP ports from the target, and a drill measures %d at most: narrow it with target.service or "+
				"target.except, or drill one cluster at a time; no fault was injected", name, n, federation.MaxDrillPorts)
		}
	}
	return ""
}

// gaps describes what is missing, with the remedies. It is "" if the coverage is complete.
func (v coverage) gaps() string {
	var parts, partial, unchecked []string
	if names := v.silent(); len(names) > 0 {
		parts = append(parts, federation.Abridge(names, ", ", 5)+" reported no measurements: run `causewayctl check` there")
	}
	for _, name := range slices.Sorted(maps.Keys(v.short)) {
		if n := v.short[name]; n.reported > 0 {
			partial = append(partial, fmt.Sprintf("%d of %d ports in %s", n.reported, n.due, name))
		}
	}
	if len(partial) > 0 {
		parts = append(parts, fmt.Sprintf("only %s were measured: run `causewayctl check` there, and upgrade operators and gateways "+
			"of release 0.10, which measure %d ports at most", some(partial), federation.BasicDrillPorts))
	}
	for service := range v.unchecked {
		unchecked = append(unchecked, service.String())
	}
	if slices.Sort(unchecked); len(unchecked) > 0 {
		parts = append(parts, "the checks of "+some(unchecked)+" have no result for some standby: see `causewayctl drill report`")
	}
	return strings.Join(parts, "; ")
}

// qualify adds the gaps to the verdict of a run that has ended. A missed objective remains the reason; a pass does not.
func (v coverage) qualify(r federation.DrillRun) federation.DrillRun {
	if names := slices.Concat(v.hidden, v.unfinished); len(names) > 0 && r.Phase == federation.DrillPassed {
		r.Phase, r.Reason = federation.DrillFailed, ReasonNotMeasured
		r.Message = fmt.Sprintf("%s has ports that failed or have no result, and could not report them: run the drill again", names[0])
	}
	gaps := v.gaps()
	if gaps == "" {
		return r
	}
	r.Total.Partial = r.Reason != ReasonNotMeasured
	if r.Phase == federation.DrillPassed {
		r.Phase, r.Reason, r.Message = federation.DrillFailed, ReasonNotMeasured, gaps+"; in what was measured: "+r.Message
	} else {
		r.Message += "; " + gaps
	}
	return r
}
