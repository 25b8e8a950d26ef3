package reconcile

import (
	"maps"
	"reflect"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// SameMaterial says whether two Views differ in nothing that a controller acts on.
func SameMaterial(a, b *View) bool {
	return sameCluster(a, b) && sameLiveness(a, b) && sameRules(a, b) && sameServices(a, b) && sameAccess(&a.Access, &b.Access) &&
		reflect.DeepEqual(a.DrillRuns, b.DrillRuns) && reflect.DeepEqual(&a.HTTPRouting, &b.HTTPRouting)
}

// SameMembership is SameMaterial without what changes far more often than the rest: services, drills,
// drains, and policies other than the federation's defaults.
func SameMembership(a, b *View) bool {
	return sameCluster(a, b) && sameLiveness(a, b) && reflect.DeepEqual(defaults(a.Policies), defaults(b.Policies))
}

// sameCluster compares this cluster's own state, and who the other members are.
func sameCluster(a, b *View) bool {
	return a.ReplicaState == b.ReplicaState && a.Store.StoreState == b.Store.StoreState && a.Gossip.GossipState == b.Gossip.GossipState &&
		reflect.DeepEqual(&a.AuthorityState, &b.AuthorityState) &&
		slices.EqualFunc(a.Members, b.Members, func(x, y MemberView) bool { return x.Self == y.Self && reflect.DeepEqual(x.Member, y.Member) }) &&
		slices.EqualFunc(a.Gateways, b.Gateways, func(x, y GatewayView) bool {
			return x.GatewayState == y.GatewayState && (x.Gone > 0) == (y.Gone > 0) && reflect.DeepEqual(x.GatewayStatus, y.GatewayStatus)
		})
}

// sameLiveness compares who reaches whom. In a large federation some of that changes all the time, and a service depends
// only on the verdicts on its own exporters.
func sameLiveness(a, b *View) bool {
	return a.Gossip.Alive == b.Gossip.Alive &&
		slices.EqualFunc(a.Members, b.Members, func(x, y MemberView) bool {
			return x.Verdict.Kind == y.Verdict.Kind && reflect.DeepEqual(x.MemberContact, y.MemberContact)
		}) &&
		slices.EqualFunc(a.Gateways, b.Gateways, func(x, y GatewayView) bool { return reflect.DeepEqual(x.Callers, y.Callers) })
}

func sameRules(a, b *View) bool {
	return reflect.DeepEqual(&a.RuleState, &b.RuleState) && reflect.DeepEqual(&a.Access.accessRules, &b.Access.accessRules)
}

func sameAccess(a, b *Access) bool {
	return len(a.editsSince(b)) == 0 && (federation.SameMap(a.shared, b.shared) || maps.EqualFunc(a.shared, b.shared, sameList))
}

func sameServices(a, b *View) bool {
	return reflect.DeepEqual(&a.ServiceState, &b.ServiceState) &&
		maps.EqualFunc(a.Checks, b.Checks, func(x, y table.CheckResult) bool { return checkState(x) == checkState(y) })
}

// defaults returns the policies that are a federation's defaults.
func defaults(policies []*HeldPolicy) (out []*HeldPolicy) {
	for _, p := range policies {
		if p.ID == federation.DefaultsOf(p.ID.Origin) {
			out = append(out, p)
		}
	}
	return out
}

// ChangedServices lists the services whose exports, access rules, health checks or exporters' verdicts differ from an earlier View's,
// and those for which a move is or was advised. all says that something has changed that may concern every service.
func (v *View) ChangedServices(since *View) (services []federation.ServiceName, all bool) {
	if !sameCluster(v, since) || !sameRules(v, since) {
		return nil, true
	}
	judgedAnew, edits := v.newVerdicts(since), v.Access.editsSince(&since.Access)
	for name, exports := range v.Exports {
		// The policy store replaces a list that changes, and never writes to it.
		was := since.Exports[name]
		if len(was) != len(exports) || len(was) > 0 && &was[0] != &exports[0] || exportedByAny(exports, judgedAnew) || edits.selects(name) {
			services = append(services, name)
		}
	}
	for name := range since.Exports {
		if _, still := v.Exports[name]; !still {
			services = append(services, name)
		}
	}
	for _, view := range []*View{since, v} {
		for name := range view.IgnoredExports {
			if len(since.IgnoredExports[name]) != len(v.IgnoredExports[name]) || edits.selects(name) {
				services = append(services, name)
			}
		}
		for name := range view.Access.shared {
			if !sameList(since.Access.shared[name], v.Access.shared[name]) || edits.selects(name) {
				services = append(services, name)
			}
		}
		for name := range view.Fences {
			if since.Fences[name] != v.Fences[name] {
				services = append(services, name)
			}
		}
		for name := range view.Checks {
			if checkState(since.Checks[name]) != checkState(v.Checks[name]) {
				services = append(services, name)
			}
		}
		for port, d := range view.Decisions {
			if d.Advised {
				services = append(services, port.Service)
			}
		}
	}
	return services, false
}

// newVerdicts are the members whose verdict or relays differ from an earlier View with the same members.
func (v *View) newVerdicts(since *View) map[federation.ClusterName]bool {
	out := map[federation.ClusterName]bool{}
	for i, m := range v.Members {
		if m.Verdict.Kind != since.Members[i].Verdict.Kind || !slices.Equal(m.Via, since.Members[i].Via) {
			out[m.Name] = true
		}
	}
	return out
}

func exportedByAny(exports []federation.Export, clusters map[federation.ClusterName]bool) bool {
	return len(clusters) > 0 && slices.ContainsFunc(exports, func(e federation.Export) bool { return clusters[e.Cluster] })
}
