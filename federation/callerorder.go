package federation

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// MaxCallerOrders bounds Rules.Callers.
const MaxCallerOrders = 8

// Unlisted is what becomes of the clusters that an order or a split does not name.
type Unlisted string

// The choices of Unlisted.
const (
	// UnlistedLast tries them after all others. The default.
	UnlistedLast Unlisted = "Last"
	// UnlistedNever sends them no call.
	UnlistedNever Unlisted = "Never"
)

// CallerOrder replaces the order or the weights of Rules for some callers. An empty Unlisted keeps that of the Rules.
type CallerOrder struct {
	From           Wave
	Regions        []Region
	Weights        []RegionWeight
	Clusters       []ClusterName
	ClusterWeights []ClusterWeight
	Unlisted       Unlisted
}

// Rules returns Rules with only the destination order, the weights and Unlisted set, copied from o.
func (o *CallerOrder) Rules() Rules {
	return Rules{Regions: o.Regions, Weights: o.Weights, Clusters: o.Clusters, ClusterWeights: o.ClusterWeights, Unlisted: o.Unlisted}
}

// OrderFor returns a CallerOrder that applies r's destination order, weights and Unlisted to the callers in from.
func (r *Rules) OrderFor(from Wave) CallerOrder {
	return CallerOrder{Wave{orNil(from.Regions), orNil(from.Clusters)}, orNil(r.Regions), orNil(r.Weights), orNil(r.Clusters), orNil(r.ClusterWeights), r.Unlisted}
}

// Entry counts the entries of Rules.Callers from 1. Zero is the policy's top level.
type Entry uint8

// String is the entry's place in a manifest, such as "callers[0]"; "" for the top level.
func (e Entry) String() string {
	if e == 0 {
		return ""
	}
	return fmt.Sprintf("callers[%d]", e-1)
}

// EntryOf is the first entry that matches a caller.
func (r *Rules) EntryOf(caller ClusterName, region Region) (entry Entry) {
	for i := range r.Callers {
		if entry++; slices.Contains(r.Callers[i].From.Clusters, caller) || slices.Contains(r.Callers[i].From.Regions, region) {
			return entry
		}
	}
	return 0
}

// Resolve replaces r's destination order and weights with those of the given entry of r.Callers, and clears r.Callers. Entry 0 keeps r's
// own order and weights.
func (r *Rules) Resolve(entry Entry) {
	if entry > 0 {
		o := &r.Callers[entry-1]
		r.Regions, r.Weights, r.Clusters, r.ClusterWeights, r.Unlisted = o.Regions, o.Weights, o.Clusters, o.ClusterWeights, cmp.Or(o.Unlisted, r.Unlisted)
	}
	r.Callers = nil
}

// Excludes reports whether UnlistedNever forbids calls to a cluster. A cluster with weight 0 counts as listed. Call Resolve first.
func (r *Rules) Excludes(cluster ClusterName, region Region) bool {
	if r.Unlisted != UnlistedNever || r.preferences() == 0 {
		return false
	}
	byRegion := slices.Contains(r.Regions, region) || slices.ContainsFunc(r.Weights, func(w RegionWeight) bool { return w.Region == region })
	byName := slices.Contains(r.Clusters, cluster) || slices.ContainsFunc(r.ClusterWeights, func(w ClusterWeight) bool { return w.Cluster == cluster })
	return !byRegion && !byName
}

// NamedRegions are the regions to which the rules send some caller.
func (r *Rules) NamedRegions() []Region {
	out := append([]Region{}, r.Regions...)
	for _, w := range r.Weights {
		out = append(out, w.Region)
	}
	for i := range r.Callers {
		out = appendNew(out, new(r.Callers[i].Rules()).NamedRegions())
	}
	return out
}

func appendNew[T ~string](all, more []T) []T {
	return append(all, slices.DeleteFunc(more, func(one T) bool { return slices.Contains(all, one) })...)
}

// NeedsMoves reports whether r uses per-caller orders, UnlistedNever or manual failback.
func (r *Rules) NeedsMoves() bool {
	return len(r.Callers) > 0 || r.Unlisted == UnlistedNever || r.HoldAfter > 0
}

func (r *Rules) validateCallers(id PolicyID) error {
	if len(r.Callers) > MaxCallerOrders {
		return fmt.Errorf("policy with %d entries in callers, at most %d are allowed", len(r.Callers), MaxCallerOrders)
	}
	if r.Active.IsSet() && r.NeedsMoves() {
		return errors.New("policy with an active cluster beside callers, unlisted or manual failback")
	}
	for i := range r.Callers {
		if err := (PolicyVersion{Scope: ScopeNamespace, Rules: r.Callers[i].Rules()}).Validate(id); err != nil {
			return fmt.Errorf("callers[%d]: %w", i, err)
		}
	}
	return nil
}

func (o *CallerOrder) words() string {
	from := strings.Trim(list(o.From.Regions)+", "+list(o.From.Clusters), ", ")
	text := fmt.Sprintf("for callers in %s: %s", from, strings.Join(o.Rules().Words(), ", "))
	if o.Unlisted == UnlistedLast {
		text += ", unlisted places last"
	}
	return text
}
