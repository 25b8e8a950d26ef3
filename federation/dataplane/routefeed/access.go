package routefeed

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func serviceToPB(s federation.ServiceName) *pb.ServiceName {
	return &pb.ServiceName{Namespace: s.Namespace, Name: s.Name}
}

func serviceFromPB(s *pb.ServiceName) federation.ServiceName {
	return federation.ServiceName{Namespace: s.GetNamespace(), Name: s.GetName()}
}

func accessToPB(service federation.ServiceName, rules *access.Rules) *pb.Access {
	out := &pb.Access{Service: serviceToPB(service), DefaultDeny: rules.DefaultDeny()}
	for _, p := range rules.Policies() {
		policy := &pb.AccessPolicy{Name: p.Name, Audit: p.Audit, CallerHeader: p.CallerHeader}
		for _, r := range p.Allow {
			rule := &pb.AccessRule{Clusters: words[string](r.Clusters), Regions: words[string](r.Regions)}
			for _, c := range r.Callers {
				rule.Callers = append(rule.Callers, &pb.AccessCaller{Namespace: c.Namespace, ServiceAccount: c.ServiceAccount})
			}
			policy.Allow = append(policy.Allow, rule)
		}
		out.Policies = append(out.Policies, policy)
	}
	return out
}

func accessFromPB(in *pb.Access) *access.Rules {
	var policies []access.Policy
	for _, p := range in.GetPolicies() {
		policy := access.Policy{Name: p.GetName(), Audit: p.GetAudit(), CallerHeader: p.GetCallerHeader()}
		for _, r := range p.GetAllow() {
			if len(r.ProtoReflect().GetUnknown()) > 0 {
				continue // a later version's condition: without it the rule would allow too much
			}
			rule := access.Rule{Clusters: words[federation.ClusterName](r.GetClusters()), Regions: words[federation.Region](r.GetRegions())}
			for _, c := range r.GetCallers() {
				rule.Callers = append(rule.Callers, access.Caller{Namespace: c.GetNamespace(), ServiceAccount: c.GetServiceAccount()})
			}
			policy.Allow = append(policy.Allow, rule)
		}
		policies = append(policies, policy)
	}
	return access.Compile(policies, in.GetDefaultDeny())
}

// fillAccess adds rules to a table whose Access is nil or the caller's own.
func fillAccess(t *table.Table, rules []*pb.Access) {
	if t.Access == nil && len(rules) > 0 {
		t.Access = make(map[federation.ServiceName]*access.Rules, len(rules))
	}
	for _, r := range rules {
		t.Access[serviceFromPB(r.GetService())] = accessFromPB(r)
	}
}

// completeTiers returns a route's tiers. Kept tables may have those of a service with access rules in a field of their own.
func completeTiers(r *pb.Route) []*pb.Tier {
	if tiers := r.GetGuardedTiers(); len(tiers) > 0 {
		return tiers
	}
	return r.GetTiers()
}
