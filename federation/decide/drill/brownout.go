package drill

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// degradedReturn is how long gateways may take to trust a degraded cluster again after its cure.
const degradedReturn = time.Minute

// Unit names what a drill measures, in the plural.
func Unit(s federation.DrillSpec) string {
	if s.AtPods() {
		return "requests"
	}
	return "new connections"
}

// countsOnMove says whether a drill can pass only if gateways find its target degraded.
func countsOnMove(s federation.DrillSpec) bool {
	o := s.Objectives
	tooSlow := max(o.Recovery, o.Latency) > 0 && s.Fault.Delay >= cmp.Or(o.Latency, slowAfter)
	return s.Fault.Kind.Brownout() || s.AtPods() && tooSlow
}

// hopeless finds what keeps such a drill from passing, however well gateways do.
func hopeless(f routing.Fleet, s federation.DrillSpec) Finding {
	if !countsOnMove(s) {
		return Finding{}
	}
	in, fate := f.Inputs, "fail"
	if s.Fault.Kind == federation.FaultDelay {
		fate = "be slow"
	}
	for _, service := range slices.SortedFunc(maps.Keys(in.Exports), federation.ServiceName.Compare) {
		exports := in.Exports[service]
		hit := slices.ContainsFunc(exports, func(e federation.Export) bool { return s.Target.Hits(in.Members[e.Cluster]) })
		if !hit || !s.Target.Covers(service) {
			continue
		}
		rules := routing.Rule(in.Policies, service, exports).Rules()
		if why := pinned(&rules, exports); why != "" {
			return Finding{ReasonOutOfReach, fmt.Sprintf("the calls of %s would %s for the whole drill, because %s: choose another service with target.service", service, fate, why)}
		}
		if why := missingSetting(rules, s.Fault, exports[0].Ports); why != "" {
			return Finding{ReasonOutOfReach, fmt.Sprintf("the calls of %s would %s for the whole drill, because %s", service, fate, why)}
		}
	}
	if limit := s.Objectives.Errors; s.Fault.Kind.Brownout() && limit.Known && limit.PerMille == 0 {
		return Finding{ReasonOutOfReach, fmt.Sprintf("with the fault %s, traffic leaves only after requests have failed, and objectives.maxErrorRate is 0%%: raise it, for example to 25%%", s.Fault.Kind)}
	}
	return Finding{}
}

// missingSetting says what a policy lacks for a fault to move calls, or returns "".
func missingSetting(rules federation.Rules, f federation.Fault, ports []federation.ExportedPort) string {
	mayWrite := func(p federation.ExportedPort) bool {
		return !federation.IsHTTP(p.AppProtocol) || strings.EqualFold(p.AppProtocol, "grpc")
	}
	switch p99 := rules.Objectives.LatencyP99; {
	case rules.Degraded == federation.DegradedMove:
	case f.Kind == federation.FaultDelay && (p99 == 0 || p99 > f.Delay+f.Jitter):
		return fmt.Sprintf("slowness alone moves no calls: set %s below %s in its policy, or %s", federation.NeedsLatencyP99, f.Delay, federation.NeedsMove)
	case f.Kind.Brownout() && f.Part < 500 && slices.ContainsFunc(ports, mayWrite):
		return fmt.Sprintf("gRPC calls and TCP connections move only if half of them fail: raise fault.percent, or set %s in its policy", federation.NeedsMove)
	}
	return ""
}

// leavesWithCookie says whether a session cookie takes the place of ClientIP affinity on all ports of a service.
func leavesWithCookie(p *federation.Rules, exports []federation.Export) bool {
	return p.HTTP.Session.Cookie != "" &&
		!slices.ContainsFunc(exports[0].Ports, func(port federation.ExportedPort) bool { return !federation.IsHTTP(port.AppProtocol) })
}

// pinned says why gateways do not leave a degraded cluster of a service, or returns "".
func pinned(p *federation.Rules, exports []federation.Export) string {
	switch {
	case federation.HasAffinity(exports) && !leavesWithCookie(p, exports):
		return "it has session affinity"
	case p.Degraded == federation.DegradedReport:
		return "its policy has degraded: Report"
	case p.Mode == federation.ModeAdvise || p.Mode == federation.ModeManual:
		return "its policy has mode: " + string(p.Mode)
	}
	return ""
}
