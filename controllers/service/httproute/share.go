package httproute

import (
	"maps"
	"slices"
)

// namespaceShare is the largest size that each namespace may have of maxTotalSize, given what all ask for.
// The shares are max-min fair: only the largest namespaces get less than they ask for.
func namespaceShare(wanted map[string]int) int {
	left, sizes := maxTotalSize, slices.Sorted(maps.Values(wanted))
	for i, size := range sizes {
		if equal := left / (len(sizes) - i); size > equal {
			return equal
		}
		left -= size
	}
	return maxTotalSize
}
