package policyadopt

import (
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// Fences returns the values that name an active cluster for a service. The first binds, and each of the others
// would if those before it were gone.
func Fences(now explain.Authority, service federation.ServiceName) (out []explain.AuthoredValue) {
	var left []*federation.Policy
	values := map[*federation.Policy]explain.AuthoredValue{}
	for _, v := range now.Values { // by order
		if v.Active != "" && v.Namespace == service.Namespace && slices.Contains(v.Targets, service.Name) {
			p := &federation.Policy{ID: v.Revocation().ID()}
			p.Active = activeOf(v)
			left, values[p] = append(left, p), v
		}
	}
	for len(left) > 0 {
		var binds *federation.Policy
		for _, p := range left {
			binds = routing.Binding(binds, p)
		}
		out, left = append(out, values[binds]), slices.DeleteFunc(left, func(p *federation.Policy) bool { return p == binds })
	}
	return out
}

func activeOf(v explain.AuthoredValue) federation.Active {
	return federation.Active{Cluster: federation.ClusterName(v.Active), Paused: v.Paused, Promotion: v.Promotion, Halted: v.Halted, Unnumbered: v.Unnumbered}
}

// successors returns, for each service whose active cluster v decides, the value that would without v. Its Active
// is empty if there is none.
func successors(now explain.Authority, v explain.AuthoredValue) (out []explain.AuthoredValue) {
	for _, name := range v.Targets {
		fences := append(Fences(now, federation.ServiceName{Namespace: v.Namespace, Name: name}), explain.AuthoredValue{})
		if fences[0].Revocation() == v.Revocation() {
			out = append(out, fences[1])
		}
	}
	return out
}

// promotedSince says whether a value, as it was read earlier, has another active cluster or promotion now.
func promotedSince(now explain.Authority, was explain.AuthoredValue) bool {
	return slices.ContainsFunc(now.Values, func(v explain.AuthoredValue) bool {
		return v.Revocation() == was.Revocation() && activeOf(v) != activeOf(was)
	})
}

func refuseDeletion(now explain.Authority, v explain.AuthoredValue) error {
	if v.KeptFence {
		return fmt.Errorf("nothing was deleted: this is a fence that has outlived its policy; lift it with `causewayctl unfence %s/%s`", v.Namespace, v.Targets[0])
	}
	for _, next := range successors(now, v) {
		if activeOf(next) != activeOf(v) {
			return fmt.Errorf("nothing was deleted: no other policy has its promotion %d; run `causewayctl policy adopt %s`, and delete it with kubectl, which keeps the fence", v.Promotion, v.Title())
		}
	}
	return nil
}
