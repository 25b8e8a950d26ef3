package routing

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// ReasonAccessDenied takes out an exporter whose access rules allow no caller of our cluster. It is
// found by CheckMember.
const ReasonAccessDenied Reason = "AccessDenied"

// sayAccessDenied is the step of CheckMember for a candidate with ReasonAccessDenied.
func (d *Decision) sayAccessDenied(c *Candidate) Step {
	return Step{
		Rule: "access", Origin: "the export of " + c.name(), Age: ageless,
		Value:   "the access rules of " + c.name() + " allow no caller of " + string(d.Consumer),
		Instead: "an enforced AccessPolicy in namespace " + d.Port.Service.Namespace + " of " + c.name() + " allows the cluster " + string(d.Consumer) + " or its region",
	}
}

// DeniedBy lists the exporters that the consumer may not call, by name.
func (d *Decision) DeniedBy() (exporters []federation.ClusterName) {
	for i := range d.Candidates {
		if d.Candidates[i].Reason == ReasonAccessDenied {
			exporters = append(exporters, d.Candidates[i].Cluster)
		}
	}
	slices.Sort(exporters)
	return exporters
}

// Denied says that the consumer may call no exporter of the port, and so does not import it.
func (d *Decision) Denied() bool {
	return len(d.Candidates) > 0 && len(d.DeniedBy()) == len(d.Candidates)
}

// ExplainDenied decides the chosen ports that are not imported because our cluster may call none of
// their exporters, as of the last Update; nil chooses all.
func (r *Router) ExplainDenied(only func(federation.ServicePort) bool) (decisions []Decision) {
	seen := map[federation.ServicePort]bool{}
	for service, exports := range r.in.Exports {
		for i := range exports {
			if exports[i].Audience.Admits(r.in.Self) {
				continue
			}
			for p := range exports[i].CarriedPorts() {
				port := p.Of(service)
				if _, imported := r.decisions[port]; imported || seen[port] || only != nil && !only(port) {
					continue
				}
				seen[port] = true
				if d, _, _ := r.solve(&r.w, port, course{}); d.Denied() {
					decisions = append(decisions, d)
				}
			}
		}
	}
	return decisions
}

// needsCallers says whether another cluster that we may call wants our clients identified. It ignores
// health, so that the identities are known before a failover needs them.
func needsCallers(self federation.ClusterName, exports ...federation.Export) bool {
	for i := range exports {
		if a := exports[i].Audience; a != nil && a.NeedsCallers && exports[i].Cluster != self && a.Admits(self) {
			return true
		}
	}
	return false
}
