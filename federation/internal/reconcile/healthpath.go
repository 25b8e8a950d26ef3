package reconcile

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/routing"
	"github.com/causeway-mesh/causeway/federation/table"
)

// healthPathLabel is LabelHealthPath of the API, which this package may not import.
const healthPathLabel = "federation.causeway.dev/health-path"

func hasHealthPath(x *federation.Export) bool { return x.Labels[healthPathLabel] == "true" }

// serviceHealth decides what the health paths of our services answer. A drain yields only to a cluster
// whose own path says 200 as far as we know, so drains never take the last cluster from a load balancer.
func serviceHealth(services []federation.ServiceName, in *routing.Inputs, struck []federation.DrillTarget) map[federation.ServiceName]table.ServiceHealth {
	if len(services) == 0 {
		return nil
	}
	out := make(map[federation.ServiceName]table.ServiceHealth, len(services))
	for _, service := range services {
		own, relieved := noReadyEndpoints, false
		for i := range in.Exports[service] {
			switch x := &in.Exports[service][i]; {
			case x.Cluster == in.Self:
				own = exportHealth(x, in, struck)
			case !relieved:
				relieved = takesOver(x, in, struck)
			}
		}
		if own == drained && !relieved {
			own = lastResort
		}
		out[service] = own
	}
	return out
}

// markFailingChecks says Degraded for the services whose health check mostly fails here. The path fails only if
// the policy lets traffic move, and another cluster serves and does clearly better.
func markFailingChecks(health map[federation.ServiceName]table.ServiceHealth, in *routing.Inputs, router *routing.Router, struck []federation.DrillTarget) {
	for service := range health {
		exports := in.Exports[service]
		own := slices.IndexFunc(exports, func(x federation.Export) bool { return x.Cluster == in.Self })
		if health[service] != serving || own < 0 {
			continue
		}
		here := checkResult(&exports[own], in)
		if !routing.FailsCheck(here) {
			continue
		}
		health[service] = degradedServing
		if !router.Ruling(service).MovesDegraded() {
			continue
		}
		for i := range exports {
			x := &exports[i]
			if there := checkResult(x, in); takesOver(x, in, struck) && !routing.FailsCheck(there) && routing.ChecksBetter(there, here) {
				health[service] = degradedLeft
			}
		}
	}
}

// checkResult is the failing part of an export's endpoints. An old record counts as none: two clusters that
// do not hear each other could otherwise each yield to the other.
func checkResult(x *federation.Export, in *routing.Inputs) (failing federation.Measure) {
	for p := range x.CarriedPorts() {
		if record := in.Health[x.Cluster][p.Of(x.Service)]; x.Cluster == in.Self || in.Read[x.Cluster].Age(record) <= freshRecord {
			failing = failing.Worse(record.Failing)
		}
	}
	return failing
}

// takesOver says whether another cluster's own path says 200 as far as we know. Without an operator its answer may be stale.
func takesOver(x *federation.Export, in *routing.Inputs, struck []federation.DrillTarget) bool {
	return hasHealthPath(x) && in.Verdicts[x.Cluster].Kind == federation.Reachable && exportHealth(x, in, struck).Healthy
}

// mark says Degraded for the services that this cluster's own callers find degraded here. The status stays 200:
// other clusters do not know this evidence, so two of them could otherwise each yield to the other.
func (e *gatewayEvidence) mark(health map[federation.ServiceName]table.ServiceHealth) {
	for t := range e.degraded {
		if t.cluster == e.self && health[t.port.Service] == serving {
			health[t.port.Service] = degradedServing
		}
	}
}

var (
	serving         = table.ServiceHealth{Healthy: true, Reason: "Serving"}
	degradedServing = table.ServiceHealth{Healthy: true, Reason: string(routing.ReasonDegraded)}
	degradedLeft    = table.ServiceHealth{Reason: string(routing.ReasonDegraded)}

	noReadyEndpoints, drained = table.ServiceHealth{Reason: "NoReadyEndpoints"}, table.ServiceHealth{Reason: "Drained"}
	lastResort                = table.ServiceHealth{Healthy: true, Reason: "LastResort"}
)

// exportHealth is one cluster's answer, without regard to the others.
func exportHealth(x *federation.Export, in *routing.Inputs, struck []federation.DrillTarget) table.ServiceHealth {
	member, known := in.Members[x.Cluster]
	ready := false
	for p := range x.CarriedPorts() {
		record := in.Health[x.Cluster][p.Of(x.Service)]
		ready = ready || record.Ready > 0 && !record.Withdrawn
	}
	switch {
	case !known || !ready:
		return noReadyEndpoints
	case slices.ContainsFunc(struck, func(t federation.DrillTarget) bool {
		return t.Hits(member) && t.Zone == "" && (t.Service == federation.ServiceName{} || t.Service == x.Service)
	}):
		return table.ServiceHealth{Reason: "Drill"}
	case slices.ContainsFunc(in.Drains, func(d federation.Drain) bool { return d.Covers(member, x.Service) }):
		return drained
	}
	return serving
}
