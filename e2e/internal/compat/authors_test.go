//go:build compat

package compat_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// authorsData is what e2e/mesh/record_authors_test.go records. The member is an author, and the heir of eu-west.
func authorsData() []stored {
	state := []string{
		".Charter.Authors[1]", ".Charter.Anchors[0].Bundle", ".Charter.Placements[1]", ".Charter.Voters[0]", ".Charter.Revoked[0].Order",
		".Inherited[1].Heir", ".InheritedRules[0].Heir", ".Exports[shop/checkout][1].Fence.Term", ".Exports[shop/orders][1].Fence.Term",
	}
	store := append([]string{".Directory.Credentials[us-west].Authority"}, state...)
	return []stored{
		{"store", openBuiltinStore, store},
		{"backup", openBuiltinBackup, store},
		{"founder", openFounder, []string{".Enrolled[", ".Admitted.Admissions["}},
		{"member", openMember, append([]string{".Root.Chain[1]"}, state...)},
		{"table", tableOf(recordedMember, ownDomain(recordedMember)), []string{".Served[shop/checkout/80].Fence.Lease", ".Routes[shop/checkout/80].Fence.Active", ".ServiceHealth["}},
		{"bindings", openBindings, []string{".Bound[checkout].", ".Bound[checkout-global].", ".Bound[orders].", ".Unbound.Selectors[checkout][app]"}},
	}
}

// A fence that is not understood is read as none, without an error. The facts would then still name all its fields.
func TestStoredDataHasEveryStateOfAFence(t *testing.T) {
	for _, name := range []string{"store", "backup", "member"} {
		f := stored{name: name}.expected(t, "testdata/77b1f22/authors")
		maps.DeleteFunc(f, func(name, value string) bool { return !strings.HasSuffix(name, ".Fence.State") || value == "" })
		if got := slices.Compact(slices.Sorted(maps.Values(f))); !slices.Equal(got, []string{"Claimed", "Closed", "Held"}) {
			t.Errorf("the recorded %s has fences in the states %v", name, got)
		}
	}
}
