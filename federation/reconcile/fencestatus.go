package reconcile

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/fence"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// fenceStatus describes every service that has an active cluster.
func (v Fencing) fenceStatus() (out []explain.Fence) {
	naming := map[federation.ServiceName][]*federation.Policy{}
	for _, p := range v.InForce() {
		for i := 0; p.Active.IsSet() && i < len(p.Targets); i++ {
			naming[p.Targets[i]] = append(naming[p.Targets[i]], p)
		}
	}
	if len(naming) == 0 {
		return nil
	}
	world := v.fenceWorld()
	for service, policies := range naming {
		out = append(out, v.describeFence(world, service, policies))
	}
	slices.SortFunc(out, func(a, b explain.Fence) int { return cmp.Compare(a.Service, b.Service) })
	return out
}

func (v Fencing) describeFence(world *fence.World, service federation.ServiceName, policies []*federation.Policy) explain.Fence {
	var binds *federation.Policy
	for _, p := range policies {
		binds = routing.Binding(binds, p)
	}
	active, exports := binds.Active, v.Exports[service]
	out := explain.Fence{
		Service: service.String(), Policy: binds.ID.String(), Active: string(active.Cluster), Promotion: active.Promotion, Paused: active.Paused,
		Closing: v.FencePending(service, active.Cluster),
	}
	_, out.Kept = binds.ID.KeptFence()
	for _, p := range policies {
		if _, kept := p.ID.KeptFence(); !kept && (p.Active.Cluster != active.Cluster || active.Supersedes(p.Active)) {
			out.StaleCopies = append(out.StaleCopies, p.ID.String())
		}
	}
	switch {
	case binds.Replaced(world.Members):
		out.Fault, out.NeedsPromotion = fmt.Sprintf("%s was replaced, and may lack the data", active.Cluster), true
	case fence.Outdated(active, exports):
		out.Fault, out.NeedsPromotion = "its exporters have read a later promotion than any policy has", true
	case !active.Paused:
		out.Fault = cmp.Or(v.leaseFault(active), world.Unavailable(service, binds),
			fence.AwaitsPrimary(active.Cluster, exports), fence.LostPrimary(service, active.Cluster, exports))
		if v.Store.Connected && world.Away(active.Cluster) {
			out.Lapsing = fmt.Sprintf("%s does not reach the policy store, and calls fail once its lease of %s has ended", active.Cluster, active.Lease)
		}
	}
	return out
}

// leaseFault says why the active cluster has no lease; "" if nothing is known.
func (v Fencing) leaseFault(active federation.Active) string {
	at := slices.IndexFunc(v.Members, func(m MemberView) bool { return m.Name == active.Cluster })
	switch lost := v.Store.Age > active.Lease; {
	case v.Store.Withheld != "" && v.Self == active.Cluster:
		return v.Store.WhyWithheld
	case lost && v.Self == active.Cluster:
		return fmt.Sprintf("%s has been without the policy store for longer than its lease of %s", active.Cluster, active.Lease)
	case lost:
		return fmt.Sprintf("the policy store has not answered for longer than the lease of %s, so %s has stopped unless it still reaches the store", active.Lease, active.Cluster)
	case at < 0:
		return fmt.Sprintf("%s is no member", active.Cluster)
	case !v.Members[at].Present && v.Members[at].Verdict.Kind == federation.ClusterDown:
		return fmt.Sprintf("%s is down", active.Cluster)
	}
	return ""
}
