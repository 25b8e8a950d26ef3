package access

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// MaxSharedBytes bounds, as JSON, the policies that a cluster shares for one service, and those that it inherits for one.
const MaxSharedBytes = 48 << 10

// Shared is what one cluster tells the other exporters about access to a service. It outlasts the cluster's export.
type Shared struct {
	Cluster federation.ClusterName
	Service federation.ServiceName
	// Policies are the cluster's own enforced policies. TooLarge takes their place beyond MaxSharedBytes.
	Policies []Policy
	TooLarge bool
	// Lifted says that the cluster has deleted the last of them. Only that ends the copies of other clusters, so that
	// nothing opens when a cluster is removed or a value is missing from the store.
	Lifted bool
	// Kept is the copy of what the cluster inherits.
	Kept []Inherited
}

// Inherited are the policies of some clusters that apply to an exporter without enforced policies of its own.
type Inherited struct {
	// Owners are sorted, and all have these policies.
	Owners []federation.ClusterName
	// Policies are empty if they are too large or have not been read. They then allow nobody.
	Policies []Policy
}

func (s *Shared) owns() bool { return len(s.Policies) > 0 || s.TooLarge }

// Empty says whether the cluster has nothing to tell.
func (s *Shared) Empty() bool { return !s.owns() && !s.Lifted && len(s.Kept) == 0 }

// Equal says whether two tell the same.
func (s *Shared) Equal(o *Shared) bool {
	return s.TooLarge == o.TooLarge && s.Lifted == o.Lifted && slices.EqualFunc(s.Policies, o.Policies, Policy.Equal) &&
		slices.EqualFunc(s.Kept, o.Kept, func(a, b Inherited) bool {
			return slices.Equal(a.Owners, b.Owners) && slices.EqualFunc(a.Policies, b.Policies, Policy.Equal)
		})
}

// Service is what the policy store has about one service.
type Service struct {
	Exports []federation.Export
	// Shared is sorted by cluster.
	Shared []Shared
}

// SharedBy returns what a cluster has told, which is empty if it has told nothing.
func (s Service) SharedBy(cluster federation.ClusterName) *Shared {
	if i := slices.IndexFunc(s.Shared, func(o Shared) bool { return o.Cluster == cluster }); i >= 0 {
		return &s.Shared[i]
	}
	return &Shared{}
}

// Inherited returns the policies that apply to an exporter without its own. An owner's own word is final.
// Without it, every copy counts, so that no cluster can widen what another has kept.
func (s Service) Inherited(self federation.ClusterName) (out []Inherited) {
	add := func(owner federation.ClusterName, policies []Policy) {
		i := slices.IndexFunc(out, func(o Inherited) bool { return slices.EqualFunc(o.Policies, policies, Policy.Equal) })
		if i < 0 {
			out = append(out, Inherited{Owners: []federation.ClusterName{owner}, Policies: policies})
		} else if at, found := slices.BinarySearch(out[i].Owners, owner); !found {
			out[i].Owners = slices.Insert(out[i].Owners, at, owner)
		}
	}
	silent := func(owner federation.ClusterName) bool {
		word := s.SharedBy(owner)
		return !word.owns() && !word.Lifted
	}
	for _, shared := range s.Shared {
		if shared.owns() && shared.Cluster != self {
			add(shared.Cluster, shared.Policies)
		}
		for _, kept := range shared.Kept {
			for _, owner := range kept.Owners {
				if silent(owner) {
					add(owner, kept.Policies)
				}
			}
		}
	}
	for i := range s.Exports {
		if e := &s.Exports[i]; e.Audience.SharesRules() && e.Cluster != self && silent(e.Cluster) && !slices.Contains(Owners(out), e.Cluster) {
			add(e.Cluster, nil)
		}
	}
	if tooLarge(out) {
		return []Inherited{{Owners: Owners(out)}}
	}
	slices.SortStableFunc(out, func(a, b Inherited) int {
		return cmp.Or(slices.Compare(a.Owners, b.Owners), cmp.Compare(encoded(a.Policies), encoded(b.Policies)))
	})
	return out
}

// Next returns what a cluster has to tell from now on, given its enforced policies for the service. A cluster begins to
// share or to keep policies only while it exports the service.
func (s Service) Next(self federation.ClusterName, own []Policy, exporting bool) Shared {
	was := s.SharedBy(self)
	next := Shared{Cluster: self}
	if len(own) > 0 && (exporting || was.owns() || was.Lifted) {
		if next.TooLarge = tooLarge(own); !next.TooLarge {
			next.Policies = own
		}
		return next
	}
	announced := slices.ContainsFunc(s.Exports, func(e federation.Export) bool { return e.Cluster == self && e.Audience.SharesRules() })
	if was.owns() || was.Lifted || announced {
		// Any exporter may be about to write a copy.
		next.Lifted = len(s.Exports) > 0 || slices.ContainsFunc(s.Shared, func(o Shared) bool { return slices.Contains(Owners(o.Kept), self) })
	}
	if exporting || len(was.Kept) > 0 && len(own) == 0 {
		next.Kept = s.Inherited(self)
	}
	return next
}

// Without returns the list without the word of some clusters, and without the copies of their policies. It is the
// list itself if it has neither.
func Without(all []Shared, drop func(federation.ClusterName) bool) (out []Shared) {
	if !slices.ContainsFunc(all, func(s Shared) bool { return drop(s.Cluster) || slices.ContainsFunc(Owners(s.Kept), drop) }) {
		return all
	}
	for _, shared := range all {
		var kept []Inherited
		for _, one := range shared.Kept {
			if one.Owners = slices.DeleteFunc(slices.Clone(one.Owners), drop); len(one.Owners) > 0 {
				kept = append(kept, one)
			}
		}
		if shared.Kept = kept; !drop(shared.Cluster) {
			out = append(out, shared)
		}
	}
	return out
}

// Owners lists the clusters that policies are inherited from, by name.
func Owners(all []Inherited) (owners []federation.ClusterName) {
	for _, one := range all {
		owners = append(owners, one.Owners...)
	}
	slices.Sort(owners)
	return slices.Compact(owners)
}

func encoded[T Policy | Inherited](list []T) string {
	text, _ := json.Marshal(list) // strings and booleans always encode
	return string(text)
}

func tooLarge[T Policy | Inherited](list []T) bool {
	return len(list) > 0 && len(encoded(list)) > MaxSharedBytes
}
