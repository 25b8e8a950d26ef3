package reconcile

import (
	"cmp"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// HoldStatus lists the holds, by service. It leaves out a cluster while that has no export, which it may never have again.
func (v *View) HoldStatus() (out []explain.Hold) {
	if len(v.Holds) == 0 {
		return nil
	}
	faults, policies := map[exporterOf]string{}, v.InForce()
	for port := range v.Decisions {
		for _, c := range v.Decisions[port].Candidates {
			if c.Held && c.Impaired() && !c.Rank().Works() {
				faults[exporterOf{port.Service, c.Cluster}] = cmp.Or(podFault(&c), "it cannot be reached")
			}
		}
	}
	for _, service := range slices.SortedFunc(maps.Keys(v.Holds), federation.ServiceName.Compare) {
		policy := cmp.Or(routing.Rule(policies, service, v.Exports[service]).Policy, &federation.Policy{}).ID
		for _, h := range v.Holds[service] {
			if exportedBy(v.Exports[service], h.Cluster) {
				out = append(out, explain.Hold{
					Service: service.String(), Cluster: string(h.Cluster), Since: h.Since, Cause: h.Cause, Release: h.Release,
					Policy: policy.String(), Fault: faults[exporterOf{service, h.Cluster}],
				})
			}
		}
	}
	return out
}

// HasManualFailback says whether the policy that decides for a service has manual failback.
func (v *View) HasManualFailback(service federation.ServiceName) bool {
	ruling := routing.Rule(v.InForce(), service, v.Exports[service])
	return ruling.Policy != nil && ruling.Policy.HoldAfter > 0 && ruling.Active == nil
}

// Follows says whether the policy that decides for a service keeps it near another.
func (v *View) Follows(service federation.ServiceName) bool {
	ruling := routing.Rule(v.InForce(), service, v.Exports[service])
	return ruling.Policy != nil && ruling.Active == nil && slices.ContainsFunc(ruling.Policy.Near, func(s federation.ServiceName) bool { return s != service })
}
