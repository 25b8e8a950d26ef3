package access

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// MaxSharedBytes bounds, as JSON, the policies that a cluster shares for one service, and those that it inherits for one.
const MaxSharedBytes = 48 << 10

// Shared is what one cluster tells the others about the restrictions of a service. It outlasts the cluster's export.
// Package decide/kept reads and makes it.
type Shared struct {
	Cluster federation.ClusterName
	Service federation.ServiceName
	// Export is the UID of the last ServiceExport that the cluster has had for the service; empty is none or unknown.
	Export string
	// Unpublished says that this ServiceExport exists, and is not in the store, as while it has no Service.
	Unpublished bool

	// Policies are the cluster's own enforced policies. TooLarge takes their place beyond MaxSharedBytes.
	Policies []Policy
	TooLarge bool
	// Version rises above that of every copy when the cluster changes or lifts its policies.
	Version uint64
	// Lifting says that the policies have been deleted while the export stays. They bind only the other exporters.
	// Retired says that they have gone with the export. They bind every exporter until somebody ends them.
	Lifting, Retired bool
	// Lifted says that the cluster has ended its policies. Only that ends the copies of other clusters, so that
	// nothing opens when a cluster is removed or a value is missing from the store.
	Lifted bool
	// Kept is the copy of what the cluster inherits.
	Kept []Inherited

	// Residencies are copies of the residency rules that bind the service.
	Residencies []federation.ResidencyCopy
	// Deletions are about the cluster's own RoutingPolicies that have gone, and of which copies remain.
	Deletions []Deletion

	// Compact has the policy store keep large lists of policies once for the namespace.
	Compact bool
}

// Deletion says what becomes of the residency rule of a RoutingPolicy that has been deleted.
type Deletion struct {
	// Name and Order are the policy's.
	Name  string `json:"name"`
	Order uint64 `json:"order"`
	// Lifted ends the rule. Otherwise it is kept.
	Lifted bool `json:"lifted,omitempty"`
}

// Inherited are the policies of some clusters that apply to an exporter without enforced policies of its own.
type Inherited struct {
	// Owners are sorted, and all have these policies.
	Owners []federation.ClusterName
	// Policies are empty if they are too large or have not been read. They then allow nobody.
	Policies []Policy
	// Versions has each owner's Shared.Version, unless that is 0.
	Versions map[federation.ClusterName]uint64 `json:",omitempty"`
}

// Owns says whether the cluster states policies of its own.
func (s *Shared) Owns() bool { return len(s.Policies) > 0 || s.TooLarge }

// Empty says whether the cluster has nothing to tell.
func (s *Shared) Empty() bool {
	return !s.Owns() && !s.Lifted && len(s.Kept)+len(s.Residencies)+len(s.Deletions) == 0
}

// Equal says whether two tell the same.
func (s *Shared) Equal(o *Shared) bool {
	if s.Empty() || o.Empty() {
		return s.Empty() == o.Empty()
	}
	return s.Export == o.Export && s.Unpublished == o.Unpublished && s.Version == o.Version && s.Compact == o.Compact &&
		s.TooLarge == o.TooLarge && s.Lifting == o.Lifting && s.Retired == o.Retired && s.Lifted == o.Lifted &&
		SamePolicies(s.Policies, o.Policies) && slices.Equal(s.Deletions, o.Deletions) &&
		slices.EqualFunc(s.Residencies, o.Residencies, func(a, b federation.ResidencyCopy) bool { return reflect.DeepEqual(a, b) }) &&
		slices.EqualFunc(s.Kept, o.Kept, func(a, b Inherited) bool {
			return slices.Equal(a.Owners, b.Owners) && maps.Equal(a.Versions, b.Versions) && SamePolicies(a.Policies, b.Policies)
		})
}

// SamePolicies says whether two lists have equal policies in the same order.
func SamePolicies(a, b []Policy) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0] || slices.EqualFunc(a, b, Policy.Equal))
}

// Owners lists the clusters that policies are inherited from, by name.
func Owners(all []Inherited) (owners []federation.ClusterName) {
	for _, one := range all {
		owners = append(owners, one.Owners...)
	}
	slices.Sort(owners)
	return slices.Compact(owners)
}

// Encoded returns a list as the JSON that MaxSharedBytes measures; an empty list is nil.
func Encoded[T Policy | Inherited](list []T) []byte {
	if len(list) == 0 {
		return nil
	}
	text, _ := json.Marshal(list) // strings, numbers and booleans always encode
	return text
}
