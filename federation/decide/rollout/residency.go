package rollout

import "github.com/causeway-mesh/causeway/federation"

// TightensResidency is Tightens without regard to the active cluster.
func TightensResidency(before, after federation.PolicyVersion) bool {
	before.Active, after.Active = federation.Active{}, federation.Active{}
	return Tightens(before, after)
}
