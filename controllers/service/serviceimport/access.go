package serviceimport

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// mergeCallable merges the exports that a cluster may call. The type and the properties still come from
// the oldest of all exports, as they do for routing and in every other cluster.
func mergeCallable(exports []federation.Export, by federation.ClusterName) merged {
	m := merge(federation.Callable(exports, by))
	m.headless, m.properties = federation.HeadlessService(exports), federation.PropertiesOf(exports)
	m.fenced = slices.ContainsFunc(exports, func(x federation.Export) bool { return x.Fence.IsSet() })
	return m
}
