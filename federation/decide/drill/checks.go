package drill

import (
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// ReasonInvalidCheck is that of a run with a check that could not be sent.
const ReasonInvalidCheck = "InvalidCheck"

// Unknown finds what a drill names and the federation lacks: its target, a service, a port, or an export's consent to a check.
func Unknown(s federation.DrillSpec, all map[federation.ClusterName]federation.Member, exports map[federation.ServiceName][]federation.Export) Finding {
	if text := unknown(s.Target, all); text != "" {
		return Finding{ReasonUnknownTarget, text}
	}
	if service := s.Target.Service; service != (federation.ServiceName{}) && !serves(s.Target, all, exports[service]) {
		return Finding{ReasonUnknownTarget, fmt.Sprintf("the target does not export %s: `causewayctl status` lists the services", service)}
	}
	if why := badExceptions(s.Target, all, exports); why != "" {
		return Finding{ReasonUnknownTarget, why}
	}
	for i, check := range s.Checks {
		if why := unsendable(check, s.Target, all, exports[check.Service]); why != "" {
			return Finding{ReasonInvalidCheck, fmt.Sprintf("spec.checks[%d]: %s", i, why)}
		}
	}
	return Finding{}
}

// serves says whether one of a service's exports is in the target, or at an end of its link.
func serves(t federation.DrillTarget, all members, exports []federation.Export) bool {
	return slices.ContainsFunc(exports, func(e federation.Export) bool {
		return t.Hits(all[e.Cluster]) || e.Cluster == t.From || e.Cluster == t.To
	})
}

func unsendable(check federation.DrillCheck, t federation.DrillTarget, all members, exports []federation.Export) string {
	err := check.Validate()
	switch check.Port = checkedPort(check, exports); {
	case err != nil:
		return err.Error()
	case !t.Covers(check.Service) || !serves(t, all, exports):
		return fmt.Sprintf("%s is no service of the drill's target: correct the name, or remove the check", check.Service)
	case exports[0].Headless:
		return fmt.Sprintf("%s is headless, so it has no standby: remove the check", check.Service)
	case check.Port == 0:
		return fmt.Sprintf("set port to one of the TCP ports of %s, which are %v", check.Service, tcpPorts(exports))
	}
	var refusing []string
	for _, e := range exports {
		if !t.Hits(all[e.Cluster]) && !e.Consents(check) {
			refusing = append(refusing, string(e.Cluster))
		}
	}
	if len(refusing) > 0 {
		return fmt.Sprintf("the export of %s in %s does not allow the path %s: add it to the ServiceExport's annotation federation.causeway.dev/drill-paths", check.Service, some(refusing), check.Path)
	}
	return ""
}

func tcpPorts(exports []federation.Export) (ports []uint16) {
	for _, e := range exports {
		for _, p := range e.Ports {
			ports = append(ports, p.Port)
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

// checkedPort is 0 if the service lacks the check's port, or if the check would have to name one.
func checkedPort(check federation.DrillCheck, exports []federation.Export) uint16 {
	switch ports := tcpPorts(exports); {
	case slices.Contains(ports, check.Port):
		return check.Port
	case check.Port == 0 && len(ports) == 1:
		return ports[0]
	}
	return 0
}

// checksStandbys says whether a drill counts on other clusters, or asks for their checks.
func checksStandbys(s federation.DrillSpec) bool {
	return s.ChecksOnly || len(s.Checks) > 0 || takesHomes(s) && s.Target.Gateway == ""
}

// Checks are those that gateways send in a run: the drill's own, and for the target's other services the exports' health checks.
// Each names only the clusters that consent, whatever the coordinator has accepted.
func Checks(s federation.DrillSpec, all map[federation.ClusterName]federation.Member, exports map[federation.ServiceName][]federation.Export) (out []federation.OrderedCheck) {
	if !checksStandbys(s) {
		return nil
	}
	own := map[federation.ServiceName]bool{}
	for _, check := range s.Checks[:min(len(s.Checks), federation.MaxDrillChecks)] {
		check.Port, own[check.Service] = checkedPort(check, exports[check.Service]), true
		ordered := federation.OrderedCheck{Port: federation.ServicePort{Service: check.Service, Port: check.Port}, Request: check}
		for _, e := range exports[check.Service] {
			if e.Consents(check) {
				ordered.Clusters = append(ordered.Clusters, e.Cluster)
			}
		}
		if check.Port != 0 && check.Validate() == nil {
			out = append(out, ordered)
		}
	}
	for _, service := range slices.SortedFunc(maps.Keys(exports), federation.ServiceName.Compare) {
		if !own[service] && s.Target.Covers(service) && serves(s.Target, all, exports[service]) {
			out = append(out, healthChecks(exports[service])...)
		}
	}
	return out[:min(len(out), federation.MaxDrillOrderChecks)]
}

// healthChecks has each distinct health check of a service's exports once.
func healthChecks(exports []federation.Export) (out []federation.OrderedCheck) {
	for _, e := range exports {
		p := e.Properties
		if p == nil || p.CheckPort == 0 || p.Check.PodPort != 0 || p.Check.Validate() != nil { // other clusters reach only the Service's ports
			continue
		}
		i := slices.IndexFunc(out, func(c federation.OrderedCheck) bool { return c.Port.Port == p.CheckPort && c.Health == p.Check })
		if i < 0 {
			i, out = len(out), append(out, federation.OrderedCheck{Port: federation.ServicePort{Service: e.Service, Port: p.CheckPort}, Health: p.Check})
		}
		out[i].Clusters = append(out[i].Clusters, e.Cluster)
	}
	return out
}

// checking says whether some gateway still waits for the first results of its checks.
func checking(readings map[reader]federation.DrillReading) bool {
	for _, r := range readings {
		if slices.ContainsFunc(r.Checks, func(c federation.StandbyCheck) bool { return c.Pending }) {
			return true
		}
	}
	return false
}

// failedCheck describes a standby that fails a check of the reading, or returns "".
func failedCheck(r federation.DrillReading) string {
	for _, c := range r.Checks {
		if c.Fails() {
			return fmt.Sprintf("the standby %s has failed %s, %d of %d times: %s", c.Cluster, c.Check, c.Failed, c.Sent, c.Finding)
		}
	}
	return ""
}

// judgeChecks is the verdict of a run that injects no fault.
func judgeChecks(s federation.DrillSpec, readings []federation.DrillReading) (phase federation.DrillPhase, reason, message string) {
	answered := func(r federation.DrillReading) bool {
		return slices.ContainsFunc(r.Checks, func(c federation.StandbyCheck) bool { return c.Sent > 0 })
	}
	if !slices.ContainsFunc(readings, answered) {
		return federation.DrillFailed, ReasonNotMeasured, "no standby could be checked; that needs a standby, and a check, a health check or an HTTP port" + notChecked(s, readings)
	}
	return federation.DrillPassed, ReasonChecksPassed, "no standby has failed a check, and no fault was injected" + evidenceText(s, readings)
}
