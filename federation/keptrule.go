package federation

import "strings"

// The prefixes of the names of kept rules. They have a capital, which no RoutingPolicy's name can have.
const (
	keptAccessPrefix    = "Access."
	keptResidencyPrefix = "Residency."
)

// KeptAccessOf names the access rules of a service that have outlived their object in the cluster origin.
func KeptAccessOf(origin ClusterName, service ServiceName) PolicyID {
	return PolicyID{Origin: origin, Namespace: service.Namespace, Name: keptAccessPrefix + service.Name}
}

// KeptResidencyOf is KeptAccessOf for residency rules.
func KeptResidencyOf(origin ClusterName, service ServiceName) PolicyID {
	return PolicyID{Origin: origin, Namespace: service.Namespace, Name: keptResidencyPrefix + service.Name}
}

// KeptRule is the inverse of KeptAccessOf and KeptResidencyOf; false for any other ID.
func (id PolicyID) KeptRule() (ServiceName, bool) {
	name, kept := strings.CutPrefix(id.Name, keptAccessPrefix)
	if !kept {
		name, kept = strings.CutPrefix(id.Name, keptResidencyPrefix)
	}
	return ServiceName{Namespace: id.Namespace, Name: name}, kept
}

// ResidencyCopy is an exporter's copy of a residency rule that binds its service. Package decide/kept says when it applies.
type ResidencyCopy struct {
	// Source is the policy that has the rule, or ResidencyOf the export that has it, and Order is the source's.
	// Both are zero in a copy that was stored as labels only, which stands for every policy that selects by them.
	Source    PolicyID
	Order     uint64
	Residency Residency
	// Generation is that of the refused spec if Source is an UnacceptedOf, and 0 otherwise.
	Generation int64 `json:",omitempty"`
	// Labels are the policy's selector, if it has one. Labelled is the cluster whose export had those labels,
	// and LabelledOrder is that export's Order.
	Labels        map[string]string
	Labelled      ClusterName
	LabelledOrder uint64
	// Restored is Member.Restored of the source's cluster when the source last had the rule.
	Restored string
	// Retired says that the source did not go alone, so that its cluster must not lift the rule.
	Retired bool
}

// LabelsOnly says whether the copy was stored without its rule.
func (c *ResidencyCopy) LabelsOnly() bool { return c.Source == PolicyID{} }

// MaxResidencyCopies bounds the copies that one cluster has for one service.
const MaxResidencyCopies = 32
