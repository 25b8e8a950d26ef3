package routing

import (
	"cmp"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Ruling is what holds for one service.
type Ruling struct {
	// Policy decides, whole: the one of the narrowest scope, and within it the one with the
	// lowest order. Nil is none, so that RuleDefault holds.
	Policy *federation.Policy
	// Residencies bind whoever decides: those of every policy that reaches the service and
	// asks for one, by order, and then those of its exports.
	Residencies []table.BoundResidency
	// Active is the policy whose active cluster binds whoever decides; nil is none. See Binding.
	Active *federation.Policy
	// Degraded is the action that holds; empty is the default. It may be of another policy than the one that decides.
	Degraded federation.DegradedAction
}

// Rule says which of policies, which are sorted by Order, hold for a service with these
// exports, which are sorted by Order too. The first export's labels say which policy
// decides, so that all clusters read the same; a residency binds if any export has or keeps the labels
// (fail closed). A policy that asks for a residency alone decides nothing else.
func Rule(policies []*federation.Policy, svc federation.ServiceName, exports []federation.Export) Ruling {
	var out Ruling
	for _, p := range policies {
		asks := p.Residency.Asks()
		if _, kept := p.ID.KeptFence(); !kept && !(asks && p.OnlyResidency()) && (out.Policy == nil || cmp.Less(p.Scope, out.Policy.Scope)) && reaches(p, svc, exports[:min(1, len(exports))], has) {
			out.Policy = p
		}
		if p.Active.IsSet() && slices.Contains(p.Targets, svc) {
			out.Active = Binding(out.Active, p)
		}
		if asks && (reaches(p, svc, exports, mayHave) || keptFor(p, svc, exports)) {
			out.Residencies = append(out.Residencies, table.BoundResidency{Policy: p.ID, Residency: p.Residency})
		}
	}
	out.Degraded = degradedAction(out.Policy, policies, svc, exports[:min(1, len(exports))])
	for i := range exports {
		if e := &exports[i]; e.Residency.Asks() {
			out.Residencies = append(out.Residencies, table.BoundResidency{Policy: federation.ResidencyOf(e.Cluster, svc), Residency: e.Residency})
		}
	}
	return out
}

// Binding says which of two policies' active clusters counts for a target of both: that of the later promotion,
// or else the older policy's. A kept fence gives way to a policy that agrees with it. older may be nil.
func Binding(older, newer *federation.Policy) *federation.Policy {
	if older == nil || newer.Active.Supersedes(older.Active) {
		return newer
	}
	a, b := older.Active, newer.Active
	if _, kept := older.ID.KeptFence(); kept && a.Promotion == b.Promotion && a.Cluster == b.Cluster && a.Paused == b.Paused && !a.Supersedes(b) {
		return newer
	}
	return older
}

// Speaks says whether a policy has a say in a service with these exports, if nobody else had.
func Speaks(p *federation.Policy, svc federation.ServiceName, exports []federation.Export) bool {
	r := Rule([]*federation.Policy{p}, svc, exports)
	return r.Policy != nil || len(r.Residencies) > 0 && r.Residencies[0].Policy == p.ID
}

// reaches says whether a policy speaks of a service, one of whose exports has its labels.
func reaches(p *federation.Policy, svc federation.ServiceName, exports []federation.Export, has func(labels, want map[string]string) bool) bool {
	switch p.Scope {
	case federation.ScopeName:
		return slices.Contains(p.Targets, svc)
	case federation.ScopeLabels:
		return p.ID.Namespace == svc.Namespace &&
			slices.ContainsFunc(exports, func(e federation.Export) bool { return has(e.Labels, p.Labels) })
	case federation.ScopeNamespace, federation.ScopeUnknown:
		return p.ID.Namespace == svc.Namespace
	case federation.ScopeFederation:
		return true
	}
	return false
}

func has(labels, want map[string]string) bool {
	for k, v := range want {
		if got, ok := labels[k]; !ok || got != v {
			return false
		}
	}
	return true
}

// mayHave is has, fail closed: an export tells at most federation.MaxExportLabels, the first by
// name, and what would come after them it may have.
func mayHave(labels, want map[string]string) bool {
	for k, v := range want {
		if got, told := labels[k]; told && got != v || !told && !mayBeCut(labels, k) {
			return false
		}
	}
	return true
}

func mayBeCut(labels map[string]string, key string) bool {
	if len(labels) < federation.MaxExportLabels {
		return false
	}
	for k := range labels {
		if k > key {
			return false
		}
	}
	return true
}

// fence is the ruling's active cluster as a route has it.
func (r Ruling) fence(members map[federation.ClusterName]federation.Member) table.Fence {
	switch {
	case r.Active == nil:
		return table.Fence{}
	case r.Active.Replaced(members):
		return table.Fence{On: true, Policy: r.Active.ID}
	}
	return table.Fence{On: true, Policy: r.Active.ID, Active: r.Active.Active.Serving()}
}

// near are the services that the ruling keeps a service near. An active cluster leaves no choice, so it has none then.
func (r Ruling) near(service federation.ServiceName) []federation.ServiceName {
	if r.Policy == nil || r.Active != nil {
		return nil
	}
	if !slices.Contains(r.Policy.Near, service) {
		return r.Policy.Near
	}
	return slices.DeleteFunc(slices.Clone(r.Policy.Near), func(s federation.ServiceName) bool { return s == service })
}

// Rules are those of the policy that decides, with the action for degraded targets that holds.
func (r Ruling) Rules() (rules federation.Rules) {
	if r.Policy != nil {
		rules = r.Policy.Rules
	}
	rules.Degraded = r.Degraded
	return rules
}

// same says whether a decision on a service comes out the same under both rulings.
func (r Ruling) same(o Ruling) bool {
	a, b := r.Policy, o.Policy
	return table.SameResidencies(r.Residencies, o.Residencies) && r.fence(nil) == o.fence(nil) && r.Degraded == o.Degraded &&
		(r.Active == nil || r.Active.ActiveInstance == o.Active.ActiveInstance) &&
		(a == b || a != nil && b != nil && a.ID == b.ID && a.Generation == b.Generation && a.SameRules(b.Rules))
}

// Objectives are the deciding policy's.
func (r Ruling) Objectives() federation.Objectives {
	if r.Policy == nil {
		return federation.Objectives{}
	}
	return r.Policy.Objectives
}

// MovesDegraded says whether the service's traffic leaves a degraded target by itself.
func (r Ruling) MovesDegraded() bool {
	return r.Policy == nil || movesDegraded(r.Policy.Degraded, r.Policy.Mode)
}
