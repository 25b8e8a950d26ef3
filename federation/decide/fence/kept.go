package fence

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Kept returns the fences that must stay when next replaces a policy's version old; next is nil for a deletion.
// A kept fence has old's place in the order.
func Kept(old, next *federation.Policy) (kept []federation.Policy) {
	if _, is := old.ID.KeptFence(); is || !old.Active.IsSet() {
		return nil
	}
	for _, service := range old.Targets {
		if next != nil && fences(next, service) {
			continue
		}
		p := federation.Policy{ID: federation.KeptFenceOf(old.ID.Origin, service), Observed: 1, Order: old.Order, ActiveInstance: old.ActiveInstance}
		p.Generation, p.Targets, p.Active = 1, []federation.ServiceName{service}, old.Active
		kept = append(kept, p)
	}
	return kept
}

// Needed says whether a kept fence still holds anything up. It is false for any other policy.
func Needed(kept *federation.Policy, others []*federation.Policy) bool {
	service, is := kept.ID.KeptFence()
	return is && !slices.ContainsFunc(others, func(o *federation.Policy) bool { return fences(o, service) && o.Active.Supersedes(kept.Active) })
}

// Awaited says whether a revoked policy is a kept fence that an exporter has yet to lift. The charter forgets a
// revocation with its value, and exporters lift only on the revocation, so the value must stay till then.
func Awaited(revoked federation.PolicyID, inForce []*federation.Policy, exports map[federation.ServiceName][]federation.Export) bool {
	service, is := revoked.KeptFence()
	return is && Stated(exports[service]) > 0 && !slices.ContainsFunc(inForce, func(o *federation.Policy) bool { return fences(o, service) })
}

// fences says whether a policy names an active cluster for a service.
func fences(p *federation.Policy, service federation.ServiceName) bool {
	return p.Active.IsSet() && slices.Contains(p.Targets, service)
}
