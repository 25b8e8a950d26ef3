package gatewayneed

import (
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// needs may name one several times.
func needs(view *reconcile.View, service federation.ServiceName) (out []boundservice.Need) {
	ruling := routing.Rule(restrictions(view, service.Namespace), service, view.Exports[service])
	if ruling.Active != nil {
		out = append(out, boundservice.NeedFence)
	}
	if len(ruling.Residencies) > 0 {
		out = append(out, boundservice.NeedResidency)
	}
	if view.Access.Rules(service, nil).Guarded() {
		out = append(out, boundservice.NeedAccess)
	}
	for parent := range view.HTTPRouting.Rules {
		if parent.Service == service {
			out = append(out, boundservice.NeedRoute)
		}
	}
	return out
}

// restrictions are the policies that may fence or confine a service of a namespace. During a rollout both the newest
// version and the one that holds here count.
func restrictions(view *reconcile.View, namespace string) (out []*federation.Policy) {
	out = append(out, view.Unpublished...)
	for _, held := range view.Policies {
		for _, v := range []*federation.PolicyVersion{&held.PolicyVersion, &held.Version} {
			if (held.ID.Namespace == namespace || v.Scope == federation.ScopeFederation) && (v.Active.IsSet() || v.Residency.Asks()) {
				p := held.Policy
				p.PolicyVersion = *v
				out = append(out, &p)
			}
		}
	}
	return out
}
