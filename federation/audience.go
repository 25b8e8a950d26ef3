package federation

import "slices"

// Audience is what importers need to know of an export's access rules. It only saves them from
// calling in vain: the exporter's gateways enforce the rules whatever importers do. An export
// without rules has a nil Audience, which all methods accept.
type Audience struct {
	// Restricted says that only Clusters may call. They are sorted, and each has at least one
	// caller that is allowed. The exporter resolves regions, by the locations that it enforces.
	Restricted bool
	Clusters   []ClusterName
	// NeedsCallers asks importers to identify their clients.
	NeedsCallers bool
	// Guarded says that calls must pass gateways that know access rules.
	Guarded bool
	// HidePods has no effect. Stored exports may have it.
	HidePods bool
	// Shares says that the exporter has enforced policies, which it shares with the other exporters.
	Shares bool `json:",omitempty"`
	// RulesOf are the clusters whose policies the exporter enforces because it has none of its own.
	RulesOf []ClusterName `json:",omitempty"`
	// Isolated says that a NetworkPolicy isolates the pods, so that only the exporter's own policies admit callers.
	Isolated bool `json:",omitempty"`
}

// Admits says whether at least one caller of a cluster may call.
func (a *Audience) Admits(cluster ClusterName) bool {
	return a == nil || !a.Restricted || slices.Contains(a.Clusters, cluster)
}

// IsGuarded returns Guarded.
func (a *Audience) IsGuarded() bool { return a != nil && a.Guarded }

// SharesRules returns Shares.
func (a *Audience) SharesRules() bool { return a != nil && a.Shares }

// IsIsolated returns Isolated.
func (a *Audience) IsIsolated() bool { return a != nil && a.Isolated }

// Equal says whether two differ in nothing; nil equals only nil.
func (a *Audience) Equal(o *Audience) bool {
	if a == nil || o == nil {
		return a == o
	}
	return a.Restricted == o.Restricted && a.NeedsCallers == o.NeedsCallers && a.Guarded == o.Guarded && a.HidePods == o.HidePods &&
		a.Shares == o.Shares && a.Isolated == o.Isolated && slices.Equal(a.Clusters, o.Clusters) && slices.Equal(a.RulesOf, o.RulesOf)
}

// Callable returns the exports that a cluster may call, in their order.
func Callable(exports []Export, by ClusterName) []Export {
	closed := func(e Export) bool { return !e.Audience.Admits(by) }
	if !slices.ContainsFunc(exports, closed) {
		return exports
	}
	return slices.DeleteFunc(slices.Clone(exports), closed)
}
