package federation

import (
	"cmp"
	"iter"
	"slices"
	"strings"
)

// unacceptedPrefix has a capital, which no RoutingPolicy's name can have.
const unacceptedPrefix = "Unaccepted."

// UnacceptedOf names the policy that enforces the residency rule of id while the newest spec of id is not published.
// Residency rules add up, so it can only tighten what the published version allows.
func UnacceptedOf(id PolicyID) PolicyID {
	id.Name = unacceptedPrefix + id.Name
	return id
}

// Unaccepted is the inverse of UnacceptedOf. It returns any other ID as it is, and false.
func (id PolicyID) Unaccepted() (of PolicyID, is bool) {
	id.Name, is = strings.CutPrefix(id.Name, unacceptedPrefix)
	return id, is
}

// ResidencyPart returns a policy under UnacceptedOf that has p's targets and residency rule, and nothing else.
func (p *Policy) ResidencyPart() Policy {
	return Policy{
		ID: UnacceptedOf(p.ID), Observed: p.Observed,
		Generation: p.Generation, Scope: p.Scope, Targets: p.Targets, Labels: p.Labels, Residency: p.Residency,
	}
}

// orderEntry is a region or a cluster in an order or a split.
type orderEntry struct {
	region  Region
	cluster ClusterName
}

// entries are those of the top level that get calls: an entry with the weight 0 is left out.
func (r *Rules) entries() (out []orderEntry) {
	for _, region := range r.Regions {
		out = append(out, orderEntry{region: region})
	}
	for _, cluster := range r.Clusters {
		out = append(out, orderEntry{cluster: cluster})
	}
	for _, w := range r.Weights {
		if w.Weight > 0 {
			out = append(out, orderEntry{region: w.Region})
		}
	}
	for _, w := range r.ClusterWeights {
		if w.Weight > 0 {
			out = append(out, orderEntry{cluster: w.Cluster})
		}
	}
	return out
}

// OrderWaits reports whether r must not replace the published rules, which are zero for a new policy, until a member joins.
// A region or cluster without a member gets no calls, and usually holds nothing up. An order waits only if it adds
// such a name and has no other, or has it in the place of a member, as a typing error would. With UnlistedNever, an order is a
// restriction, and never waits.
func (r *Rules) OrderWaits(published *Rules, members iter.Seq[Member]) bool {
	known := map[orderEntry]bool{}
	for m := range members {
		known[orderEntry{region: m.Region}], known[orderEntry{cluster: m.Name}] = true, true
	}
	waits := func(order, before Rules) bool {
		is, was := order.entries(), before.entries()
		addsUnknown := slices.ContainsFunc(is, func(e orderEntry) bool { return !known[e] && !slices.Contains(was, e) })
		dropsMember := slices.ContainsFunc(was, func(e orderEntry) bool { return known[e] && !slices.Contains(is, e) })
		hasMember := slices.ContainsFunc(is, func(e orderEntry) bool { return known[e] })
		return addsUnknown && (dropsMember || !hasMember) && cmp.Or(order.Unlisted, r.Unlisted) != UnlistedNever
	}
	for i := range r.Callers {
		var before Rules
		if i < len(published.Callers) {
			before = published.Callers[i].Rules()
		}
		if waits(r.Callers[i].Rules(), before) {
			return true
		}
	}
	return waits(*r, *published)
}
