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
	// unchecked are the services for which a check that the drill asks for has no result.
	unchecked map[federation.ServiceName]bool
}

// portCount is how many ports a cluster has reported, and how many it has to.
type portCount struct{ reported, due int }

func (c change) coverage(w watch) coverage {
	out := coverage{readings: w.readings, short: map[federation.ClusterName]portCount{}, unchecked: c.unchecked(sorted(w.readings))}
	reported := map[federation.ClusterName]int{}
	for at := range w.readings {
		reported[at.cluster]++
	}
	for name, m := range c.in.Members {
		o, concerned := Orders(name, c.run, c.in.Members)
		if !concerned || !o.Measure {
			continue
		}
		n := reported[name]
		due, stated := w.scopes[name]
		if !stated && (n == 0 && len(m.Gateways) > 0 || n >= federation.MaxDrillPorts) { // it may import all that there is
			due = c.exportedPorts(o.Cuts)
		}
		if n < due {
			out.short[name] = portCount{n, due}
		}
	}
	return out
}

// exportedPorts counts the drilled TCP ports that are exported at the other end of some cuts.
func (c change) exportedPorts(cuts []federation.Cut) int {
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
	return len(ports)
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
	for name := range v.short {
		if _, reported := v.readings[reader{name, port}]; !reported {
			return false
		}
	}
	return !v.unchecked[port.Service]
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
		parts = append(parts, fmt.Sprintf("only %s were measured: a drill measures %d ports at most, so narrow it with target.service or target.except",
			some(partial), federation.MaxDrillPorts))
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
