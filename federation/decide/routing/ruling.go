package routing

import (
	"cmp"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Ruling is what holds for one service.
type Ruling struct {
	// Policies reach the service: the narrowest scope first, and within one the lowest order. Each setting comes from the first
	// that sets it. Of the copies of a policy in several clusters only the first counts, so that its rollouts and undos hold.
	Policies []*federation.Policy
	// Residencies bind whoever decides: those of every policy that reaches the service and
	// asks for one, by order, then those of its exports, and then the kept ones.
	Residencies []table.BoundResidency
	// Active is the policy whose active cluster binds whoever decides; nil is none. See Binding.
	Active *federation.Policy
}

// Rule says which of policies, which are sorted by Order, hold for a service with these
// exports, which are sorted by Order too. The first export's labels say which policies
// set its rules, so that all clusters read the same; a residency binds if any export has the labels
// (fail closed).
func Rule(policies []*federation.Policy, svc federation.ServiceName, exports []federation.Export) Ruling {
	var out Ruling
	for _, p := range policies {
		asks := p.Residency.Asks()
		if _, kept := p.ID.KeptFence(); !kept && reaches(p, svc, exports[:min(1, len(exports))], has) && !p.OnlyResidency() {
			out.Policies = append(out.Policies, p)
		}
		if p.Active.IsSet() && slices.Contains(p.Targets, svc) {
			out.Active = Binding(out.Active, p)
		}
		if asks && reaches(p, svc, exports, mayHave) {
			out.Residencies = append(out.Residencies, table.BoundResidency{Policy: p.ID, Residency: p.Residency})
		}
	}
	out.Policies = narrowestFirst(out.Policies)
	for i := range exports {
		if e := &exports[i]; e.Residency.Asks() {
			out.Residencies = append(out.Residencies, table.BoundResidency{Policy: federation.ResidencyOf(e.Cluster, svc), Residency: e.Residency})
		}
	}
	for i := 0; len(exports) > 0 && i < len(exports[0].Kept); i++ {
		if c := &exports[0].Kept[i]; !c.LabelsOnly() {
			out.Residencies = append(out.Residencies, table.BoundResidency{Policy: federation.KeptResidencyOf(c.Source.Origin, svc), Residency: c.Residency})
		}
	}
	return out
}

// Confines says whether a policy has a residency rule that binds a service with these exports.
func Confines(p *federation.Policy, svc federation.ServiceName, exports []federation.Export) bool {
	return p.Residency.Asks() && reaches(p, svc, exports, mayHave)
}

// narrowestFirst sorts policies by scope, and drops all but the first copy of each.
func narrowestFirst(policies []*federation.Policy) []*federation.Policy {
	if len(policies) < 2 {
		return policies
	}
	slices.SortStableFunc(policies, func(a, b *federation.Policy) int { return cmp.Compare(a.Scope, b.Scope) })
	seen := map[federation.PolicyID]bool{}
	return slices.DeleteFunc(policies, func(p *federation.Policy) bool {
		name := federation.PolicyID{Namespace: p.ID.Namespace, Name: p.ID.Name}
		known := seen[name]
		seen[name] = true
		return known
	})
}

func areCopies(a, b *federation.Policy) bool {
	return a.ID.Namespace == b.ID.Namespace && a.ID.Name == b.ID.Name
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
	return len(r.Policies) > 0 || len(r.Residencies) > 0 && r.Residencies[0].Policy == p.ID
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

// without returns a list near as it holds for a service, which is not its own dependency.
func without(near []federation.ServiceName, service federation.ServiceName) []federation.ServiceName {
	if !slices.Contains(near, service) {
		return near
	}
	return slices.DeleteFunc(slices.Clone(near), func(s federation.ServiceName) bool { return s == service })
}

// Rules are the settings in force. They have no residency. An active cluster leaves no choice, so it replaces the order,
// and neither failback nor near applies.
func (r Ruling) Rules() federation.Rules {
	if r.Active == nil {
		return r.merged()
	}
	rules := r.merged()
	rules.Take(federation.SettingOrder, &r.Active.Rules)
	rules.HoldAfter, rules.Near = 0, nil
	return rules
}

func (r Ruling) merged() (rules federation.Rules) {
	if n := len(r.Policies); n == 1 {
		rules = r.Policies[0].Rules
	} else if n > 1 {
		rules = *merge(r.Policies)
	}
	rules.Residency, rules.Reset = federation.Residency{}, nil
	return rules
}

func merge(policies []*federation.Policy) *federation.Rules {
	last := len(policies) - 1
	rules := new(policies[last].Rules)
	for _, p := range slices.Backward(policies[:last]) {
		rules.Override(&p.Rules)
	}
	return rules
}

// From is the policy that a setting of Rules comes from; nil is none, so that it has its default.
func (r Ruling) From(s federation.Setting) *federation.Policy {
	switch {
	case r.Active != nil && s == federation.SettingOrder:
		return r.Active
	case r.Active != nil && (s == federation.SettingFailback || s == federation.SettingNear):
		return nil
	}
	return r.source(s)
}

// source is the first of Policies that sets a setting, or nil.
func (r Ruling) source(s federation.Setting) *federation.Policy {
	if i := slices.IndexFunc(r.Policies, func(p *federation.Policy) bool { return p.Sets(s) }); i >= 0 {
		return r.Policies[i]
	}
	return nil
}

// Primary is the policy that sets the order, or else the most specific one; nil without any.
func (r Ruling) Primary() *federation.Policy {
	switch len(r.Policies) {
	case 0:
		return nil
	case 1:
		return r.Policies[0]
	}
	return cmp.Or(r.source(federation.SettingOrder), r.Policies[0])
}

// ManualFailback is the policy that gives the service manual failback, and whose releases end its holds; nil is none.
func (r Ruling) ManualFailback() *federation.Policy {
	if p := r.From(federation.SettingFailback); p != nil && p.HoldAfter > 0 {
		return p
	}
	return nil
}

// same says whether a decision on a service comes out the same under both rulings.
func (r Ruling) same(o Ruling) bool {
	return table.SameResidencies(r.Residencies, o.Residencies) && r.fence(nil) == o.fence(nil) && (r.Active == nil || r.Active.ActiveInstance == o.Active.ActiveInstance) &&
		slices.EqualFunc(r.Policies, o.Policies, func(a, b *federation.Policy) bool { return a == b || sameVersion(a, b) && a.Identical(b.Rules) })
}

func sameVersion(a, b *federation.Policy) bool {
	return a == b || a != nil && b != nil && a.ID == b.ID && a.Generation == b.Generation
}

// sameSources says whether a service takes all settings from the same versions under two lists Ruling.Policies.
// An edit of a broader policy from which it takes nothing then does not count as a person's move.
func sameSources(a, b []*federation.Policy) bool {
	if slices.EqualFunc(a, b, sameVersion) {
		return true
	}
	was, is := Ruling{Policies: a}, Ruling{Policies: b}
	for s := range federation.Settings() {
		if !sameVersion(was.source(s), is.source(s)) {
			return false
		}
	}
	return sameVersion(was.Primary(), is.Primary())
}

// MovesDegraded says whether the service's traffic leaves a degraded target by itself.
func (r Ruling) MovesDegraded() bool {
	rules := r.Rules()
	return movesDegraded(rules.Degraded, rules.Mode)
}
