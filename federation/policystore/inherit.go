package policystore

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Estate is what counts only by one author's signature, and has to outlive that author.
type Estate struct {
	// Policies have one version each, and no rollout plan.
	Policies    []federation.Policy
	ExportRules []federation.ExportRules
	Admissions  []federation.Admission
}

// Empty reports whether there is nothing to inherit.
func (e Estate) Empty() bool { return len(e.Policies)+len(e.ExportRules)+len(e.Admissions) == 0 }

// byKey returns the values in the order of their keys; last if they have not changed.
func byKey[V any](last []V, s *shelf[V]) (out []V) {
	if gone, fresh := s.changes(); len(gone)+len(fresh) == 0 {
		return last
	}
	for _, key := range slices.Sorted(maps.Keys(s.values)) {
		out = append(out, s.values[key])
	}
	return out
}
